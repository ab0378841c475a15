"""Progressive stills on real nodes, through the command line."""

from __future__ import annotations

import io
import json
import struct
import subprocess
import sys
from collections.abc import Iterator

import pytest
from PIL import Image, ImageStat

from mesh.api.errors import RefusedByNode
from mesh.model.delivery import DeliveryState
from mesh.model.progressive import StopReason
from tests.support.gltf_builder import little_room
from tests.support.real_nodes import job_in, wait_for
from tools.harness.processes import NodeProcess, running_mesh

NAMES = ("ada", "grace")
SIZE = (96, 64)


@pytest.fixture(scope="module")
def ada(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    options = dict.fromkeys(NAMES, ("--threads", "1"))
    with running_mesh(tmp_path_factory.mktemp("mesh"), NAMES, options) as nodes:
        yield nodes["ada"]


def mesh(node: NodeProcess, *arguments: object) -> str:
    command = [sys.executable, "-m", "mesh.cli", *map(str, arguments)]
    return subprocess.run(
        command, env=dict(node.environment), stdout=subprocess.PIPE, text=True, check=True
    ).stdout


def test_a_still_that_is_finished_and_continued_equals_a_plain_render_to_the_bit(ada, tmp_path) -> None:
    (scene := tmp_path / "still.glb").write_bytes(little_room().glb())
    flags = ("submit", scene, "--resolution", "{}x{}".format(*SIZE), "--samples", 200, "--environment", "sky")
    submitted = mesh(
        ada, *flags, "--progressive", "--paused", "--deliver", "-o", f"{tmp_path}/refined/", "--json"
    )
    job = json.loads(submitted.splitlines()[-1])["job"]
    with ada.connect() as client:

        def delivered_after(unix_ms):
            status = wait_for(client, lambda mesh: job_in(mesh, job).delivered_ms > unix_ms)
            return job_in(status, job)

        # A still that is finished before its first sample stops as soon as it has a picture.
        with pytest.raises(RefusedByNode, match="no picture"):
            client.still_image(job)
        assert "Finishing still" in mesh(ada, "finish", job)
        first = delivered_after(0)
        assert first.progressive.stopped_by is StopReason.USER
        assert 0 < first.progressive.samples < 200
        pixels = client.still_pixels(job)
        assert (struct.unpack_from("<4I", pixels), len(pixels)) == (
            (0, 0, *SIZE),
            16 + 16 * SIZE[0] * SIZE[1],
        )
        sampled, finished = (
            Image.open(io.BytesIO(one)) for one in (client.still_image(job), client.frame_image(job, 1))
        )
        assert ImageStat.Stat(sampled).mean == pytest.approx(ImageStat.Stat(finished).mean, abs=1)
        assert f"mesh continue {first.short}" in mesh(ada, "show", job)

        assert "Continuing still" in mesh(ada, "continue", first.short)
        last = delivered_after(first.delivered_ms)
        assert (last.progressive.samples, last.delivery) == (200, DeliveryState.DELIVERED)
        with pytest.raises(RefusedByNode, match="all of its 200 samples"):
            client.continue_still(job)
        plain = json.loads(mesh(ada, *flags, "-o", f"{tmp_path}/plain/", "--json").splitlines()[-1])["job"]
        with pytest.raises(RefusedByNode, match="not a progressive still"):
            client.finish(plain)
    files = [
        {file.name: file.read_bytes() for file in (tmp_path / name).glob("still*")}
        for name in ("refined", "plain")
    ]
    assert files[0] == files[1] != {}


def test_a_waiting_command_ends_at_the_limit_and_reports_the_figures(ada, tmp_path) -> None:
    (scene := tmp_path / "scene.txt").write_text("nothing")
    flags = (
        "submit",
        scene,
        "--engine",
        "sleep",
        "--milliseconds",
        200_000,
        "--progressive",
        "--sync-interval",
        0.2,
    )
    printed = mesh(ada, *flags, "--last-step", 10, "--time-limit", "2s", "-o", f"{tmp_path}/timed/")
    assert "of 4096 samples" in printed
    assert "stopped at the time limit. Add more with: mesh continue" in printed
    assert list((tmp_path / "timed").glob("*.txt"))
    closed = json.loads(
        mesh(ada, *flags, "--noise-limit", 0.9, "-o", f"{tmp_path}/clean/", "--json").splitlines()[-1]
    )
    still = closed["progressive"]
    assert (still["stopped_by"], closed["written"]) == ("noise", 1)
    assert sum(share["samples"] for share in still["shares"]) == still["samples"] < 4096

    def frames_in_history() -> list[float]:
        jobs = json.loads(mesh(ada, "history", "--json"))["jobs"]
        return [one["frames"] for job in jobs if job["job"] == closed["job"] for one in job["machines"]]

    with ada.connect() as client:
        wait_for(client, lambda _status: frames_in_history())
    assert sum(frames_in_history()) == pytest.approx(1, abs=0.01)
