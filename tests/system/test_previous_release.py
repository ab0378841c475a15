"""A real node of the previous release works with this one's nodes and commands."""

from contextlib import ExitStack

import pytest

from mesh.api.terms import JobTerms
from tests.integration.test_processes import check_every_pixel, submit_naps
from tests.security.people import does
from tests.support.real_nodes import is_done, wait_for
from tools.harness.processes import LOOPBACK, start_node, wait_for_members
from tools.releases.install import PREVIOUS, has_history, install_previous

pytestmark = pytest.mark.skipif(not has_history(PREVIOUS), reason="run `git fetch --unshallow`")


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    folder = tmp_path_factory.mktemp("mixed")
    with ExitStack() as stack:
        old = start_node("old", folder / "old", "--create", *LOOPBACK, python=install_previous())
        stack.callback(old.end)
        old.connect().close()
        new = start_node("new", folder / "new", *LOOPBACK, code=does(old, "invite").strip())
        stack.callback(new.end)
        for node in (old, new):
            wait_for_members(node, 2)
        yield {"old": old, "new": new}


@pytest.mark.parametrize(("submitter", "renderer"), [("old", "new"), ("new", "old")])
def test_each_renders_for_the_other(nodes, tmp_path, submitter, renderer):
    """This release's client also asks the old node for a control, which that node has."""
    with nodes[submitter].connect() as client:
        assert len({node.release for node in client.nodes()}) == 2
        job = submit_naps(
            client, tmp_path, frames=3, milliseconds=10, terms=JobTerms(on=(renderer,), max_nodes=1)
        )
        wait_for(client, is_done(job))
        check_every_pixel(client, job, 3)
        assert client.job(job).status.max_nodes == 1
