"""Real nodes render one frame that has a last step: one of them is killed in the middle, and people are told of that step."""

from __future__ import annotations

from pathlib import Path

from mesh.api.bodies.core import SceneFile, SubmitRequest
from mesh.api.terms import JobChange
from mesh.control.client import Client
from mesh.engines.contract import Build, Files, Scene
from mesh.engines.payloads.finished import unpack
from mesh.engines.protocol import Existing
from mesh.engines.sleep import PLANES, SLOWNESS, Options, Sleep
from mesh.model.status import MeshStatus
from mesh.model.traits import Picture
from mesh.model.units import Unit
from mesh.ui.progress_view import render_progress
from tests.integration.test_commands import mesh_command
from tests.support.real_nodes import is_done, wait_for
from tests.support.terminal_text import text
from tools.harness.jobs import Patient, engine_parts
from tools.harness.processes import running_mesh

PICTURE = Picture(128, 128, 16, PLANES, ("*.txt", "*.pieces.txt"), has_last_step=True)
"""64 buckets."""


def submit_still(client: Client, folder: Path, options: Options) -> str:
    nothing = folder / "nothing"
    nothing.write_bytes(b"nothing to see")
    stored = client.put_blob(nothing, "nothing")
    request = SubmitRequest(
        name="still",
        submitter="tester@here",
        files=(SceneFile("nothing", stored.blob, stored.size),),
        entry="nothing",
        frames=(1,),
        **engine_parts(Sleep(), PICTURE, options),
    )
    return client.submit(request).job.hex()


def rendered_alone(folder: Path) -> bytes:
    """What one session makes of the whole frame."""
    scene = Scene(folder, "nothing", (1,), PICTURE, Options(0), Build("here"), 1, folder, folder)
    files = Sleep().open(scene).render(Unit(1, 0, PICTURE.positions), Patient())
    assert isinstance(files, Files)
    (content,) = (file.content for file in files.files if file.name == "*.txt")
    assert isinstance(content, bytes)
    return content


def at_work(status: MeshStatus) -> set[str]:
    return {node.name for node in status.nodes if node.activities}


def test_a_still_is_finished_of_pieces_though_a_node_dies_over_it(tmp_path: Path) -> None:
    names = ("ada", "grace", "linus")
    with running_mesh(tmp_path, names) as nodes, nodes["ada"].connect() as client:
        # given a still that three nodes are at
        job = submit_still(client, tmp_path, Options(12_000, last_step=500))
        wait_for(client, lambda status: at_work(status) == set(names))
        # when one is killed
        nodes["linus"].kill()
        # then the frame is there, made of pieces, and as one node alone renders it
        wait_for(client, is_done(job))
        page = client.results(job, 0)
        (finished,) = (entry for entry in page.entries if entry.finished)
        (tmp_path / "payload").write_bytes(b"".join(client.get_blob(finished.pixels, job)))
        frame, pieces = unpack([tmp_path / "payload"], tmp_path / "still", Existing.OVERWRITE)
        assert frame.read_bytes() == rendered_alone(tmp_path)
        assert len(pieces.read_text().split()) > 1
        assert {entry.node for entry in page.entries} >= {"ada", "grace"}


def at_last_step(status: MeshStatus) -> list[str]:
    return [node.name for node in status.nodes for one in node.activities if one.buckets == (64, 65)]


def test_progress_and_show_tell_who_is_at_the_last_step(tmp_path: Path) -> None:
    slow = {"ada": {SLOWNESS: "50"}}  # a frame that ada renders alone is not cut into pieces
    with (
        running_mesh(tmp_path, ("ada", "grace"), environments=slow) as nodes,
        nodes["ada"].connect() as client,
    ):
        # given a still whose pieces are rendered, and whose last step outlasts the test
        job = submit_still(client, tmp_path, Options(1000, last_step=3_600_000))
        wait_for(client, lambda status: status.jobs[0].buckets_done > 0)
        # (If a node is slow to confirm that it has the last step, any other eligible node starts it too.)
        name = "grace"
        client.change(job, JobChange(on=(name,)))
        status = wait_for(client, lambda status: at_last_step(status) == [name])
        # then it is not called done, and everybody who looks is told why
        assert status.jobs[0].fraction < 1
        progress = text(render_progress(status.jobs[0], status, (), 0, "still.txt", 120), 120)
        assert any(name in line and "frame 1, post-processing" in line for line in progress)
        home = nodes["ada"].home
        assert f"{name} is working on frame 1, post-processing" in mesh_command(home, "show", job).stdout
        assert "last step" in mesh_command(home, "show", job, "--frames").stdout
        assert mesh_command(home, "cancel", job).returncode == 0
