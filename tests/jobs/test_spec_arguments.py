"""A request in the node's inbox means what its arguments mean to `mesh submit`."""

import pytest

from mesh.cli.options.spec import typed_spec
from mesh.cli.rendering.submit import submit
from mesh.jobs.spec.arguments import spec_from_arguments
from mesh.jobs.spec.job_spec import BadSpec


@pytest.mark.parametrize(
    "options",
    [
        "--scene Scene --priority 7 --on ada,grace --tags fast --device optix --frames -3-9x2 --overwrite",
        "--allow-scripts --addon /a.py --addon /b@1.2 --view-layer=Back --no-reuse --name=a=b --new-version",
        "--reuse --scout=2 --frame-timeout=30m --max-nodes=3 --mix-builds --imf /p --update --output /out/##",
        "--snapshot /copy.blend --no-scripts --allow-missing --allow-outside --scene-output --skip-existing",
    ],
)
def test_the_add_on_s_arguments_give_the_spec_of_the_command(options):
    arguments = ["/shot.blend", *options.split()]
    with submit.make_context("submit", arguments[:]) as context:
        assert spec_from_arguments(arguments) == typed_spec(*context.params["scene"])


@pytest.mark.parametrize(
    ("option", "message"), [("--newer", "no option --newer"), ("--scout", "value for --scout")]
)
def test_an_invalid_option_is_named(option, message):
    with pytest.raises(BadSpec, match=message):
        spec_from_arguments(["/shot.blend", option])
