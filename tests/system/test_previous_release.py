"""A real node of release 0.3.0, which has no receipts or queues, works with this one's nodes and commands."""

import base64
import io
import json
from contextlib import ExitStack

import pytest
from PIL import Image

from mesh.api.terms import JobTerms
from tests.integration.test_processes import check_every_pixel, submit_naps
from tests.security.people import does
from tests.support.real_nodes import is_done, wait_for
from tests.system.test_lowest_versions import run
from tools.harness.fork_server import run_mesh
from tools.harness.processes import LOOPBACK, start_node, wait_for_members
from tools.releases.install import BEFORE_BATCHES, has_history, install_previous

pytestmark = pytest.mark.skipif(not has_history(BEFORE_BATCHES), reason="run `git fetch --unshallow`")

TEMPLATE = '[engines.command.paint]\nrun = ["sh", "{scene}", "{output}"]\noutput = ".png"\n'
PAINT = ("--engine", "command", "--template", "paint", "--resolution", "8x8", "--frames", "1")
RED, BLUE = (255, 0, 0), (0, 0, 255)


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    folder = tmp_path_factory.mktemp("mixed")
    for name in ("old", "new"):
        (folder / name).mkdir()
        (folder / name / "mesh.toml").write_text(("frames_at_once = 2\n" if name == "new" else "") + TEMPLATE)
    with ExitStack() as stack:
        old = start_node(
            "old", folder / "old", "--create", *LOOPBACK, python=install_previous(BEFORE_BATCHES)
        )
        stack.callback(old.end)
        old.connect().close()
        new = start_node("new", folder / "new", *LOOPBACK, "--threads=2", code=does(old, "invite").strip())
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


def save_scene(file, colour):
    picture = io.BytesIO()
    Image.new("RGB", (8, 8), colour).save(picture, "png")
    file.write_text(f'echo {base64.b64encode(picture.getvalue()).decode()} | base64 -d > "$1"\n')


def colour_of(file):
    with Image.open(file) as image:
        return image.convert("RGB").getpixel((0, 0))


def on_old(nodes, *words):
    return run(install_previous(BEFORE_BATCHES), nodes["old"], *words)


def test_the_old_node_renders_an_update_and_shows_the_comp_of_the_replaced_plate_as_outdated(nodes, tmp_path):
    def submit(name, *flags):
        words = (tmp_path / f"{name}.sh", *PAINT, "-o", tmp_path / name, "--on", "old", *flags)
        return does(nodes["new"], "submit", *words)

    def outdated_on_old():
        return {job["name"]: job["outdated"] for job in json.loads(on_old(nodes, "jobs", "--json"))}["comp"]

    # given a comp that has read a plate, without --after
    save_scene(tmp_path / "plate.sh", RED)
    (tmp_path / "comp.sh").write_text('cp "$(dirname "$0")/plate/plate.0001.png" "$1"\n')
    submit("plate", "--update")
    submit("comp", "--with", "plate")
    assert (colour_of(tmp_path / "comp/comp.0001.png"), outdated_on_old()) == (RED, "")

    # when the plate is updated
    save_scene(tmp_path / "plate.sh", BLUE)
    assert "plate: plate.sh changed" in submit("plate", "--update")

    # then the old node has rendered it, and both releases know about the comp
    assert colour_of(tmp_path / "plate/plate.0001.png") == BLUE
    with nodes["new"].connect() as client:
        assert [share.name for share in client.job("plate").status.shares] == ["old"]
        wait_for(client, lambda _: client.job("comp").status.verdict == "outdated")
    with nodes["old"].connect() as client:
        wait_for(client, lambda _: client.job("comp").status.outdated)
    assert "plate was rendered again" in outdated_on_old()


def test_this_command_notices_a_deleted_frame_of_the_old_node(nodes, tmp_path):
    save_scene(tmp_path / "gone.sh", RED)
    on_old(nodes, "submit", tmp_path / "gone.sh", *PAINT, "-o", tmp_path / "out/#.png")
    assert "✓" in does(nodes["old"], "show", "gone")
    (tmp_path / "out/1.png").unlink()
    assert "frame 1 can no longer be found" in does(nodes["old"], "show", "gone")


@pytest.mark.parametrize(("node", "is_ignored"), [("old", True), ("new", False)])
def test_this_command_warns_if_its_node_ignores_the_order(nodes, tmp_path, node, is_ignored):
    save_scene(scene := tmp_path / "late.sh", RED)
    words = ("submit", str(scene), *PAINT, "--in-order", "-o", str(tmp_path / "out"))

    done = run_mesh(nodes[node].environment, *words)

    assert (done.returncode, "is not queued behind your others" in done.stderr) == (0, is_ignored)


def test_the_old_node_shares_a_queue_with_one_that_renders_two_frames_at_once(nodes, tmp_path):
    scenes = [tmp_path / f"{name}.sh" for name in ("sh010", "sh020")]
    for scene, colour in zip(scenes, (RED, BLUE), strict=True):
        save_scene(scene, colour)
        scene.write_text(f"sleep 1\n{scene.read_text()}")

    does(
        nodes["new"],
        "submit",
        *scenes,
        "--template=paint",
        "--resolution=8x8",
        "--frames=1-8",
        "--in-order",
        "-o",
        tmp_path / "out",
    )

    assert [colour_of(file) for file in sorted((tmp_path / "out").iterdir())] == [RED] * 8 + [BLUE] * 8
    with nodes["old"].connect() as client:
        wait_for(client, lambda _: all(client.job(scene.stem).status.frames_done == 8 for scene in scenes))
        assert {share.name for scene in scenes for share in client.job(scene.stem).status.shares} == {
            "old",
            "new",
        }


def test_a_job_that_was_overwritten_before_the_upgrade_is_replaced(nodes, tmp_path):
    """This test comes last, because it upgrades the old node."""
    for name, colour in (("first", RED), ("second", BLUE)):
        save_scene(scene := tmp_path / f"{name}.sh", colour)
        on_old(nodes, "submit", scene, *PAINT, "-o", tmp_path / "out/#.png", "--overwrite")
    with nodes["old"].connect() as client:
        wait_for(client, lambda _: client.job("first").status.overwritten)

    nodes["old"].end()
    upgraded = start_node("old", nodes["old"].home, *LOOPBACK)

    with ExitStack() as stack:
        stack.callback(upgraded.end)
        client = stack.enter_context(upgraded.connect())
        assert [client.job(name).status.verdict for name in ("first", "second")] == ["replaced", "current"]
    assert colour_of(tmp_path / "out/1.png") == BLUE
