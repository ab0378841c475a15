"""Nodes on disks of their own, which are small: real ones say that they are full in more ways than a limit does."""

from __future__ import annotations

import os
import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from mesh.api.bodies.core import JobAction
from mesh.api.terms import JobChange, JobTerms
from tests.integration.test_processes import check_every_pixel, submit_naps
from tests.security.people import does, types
from tests.support.real_nodes import is_done, job_in, wait_for
from tests.support.renderers import renderers_suspended
from tools.harness.processes import LOOPBACK, running_mesh, start_node
from tools.releases.farm import wait

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root may mount a small disk")

FRAMES = 60


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[Path]:
    """48 MB, all of which may be written."""
    disk = tmp_path / "disk"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=48m", "tmpfs", disk], check=True)
    yield disk
    subprocess.run(["umount", "--lazy", disk], check=True)


def test_a_disk_that_something_else_fills_is_waited_for(small_disk: Path, tmp_path: Path) -> None:
    with running_mesh(small_disk, ("ada",)) as nodes, nodes["ada"].connect() as client:
        job = submit_naps(client, tmp_path, frames=FRAMES, milliseconds=50, terms=JobTerms(paused=True))
        client.change(job, JobChange(frames="1-4"))  # or it could end before the disk is full
        client.act(job, JobAction.RESUME)
        wait_for(client, lambda status: (one := job_in(status, job)) is not None and one.frames_done > 3)
        # when somebody's film takes all that is left
        film = small_disk / "film.mov"
        with renderers_suspended(client):
            client.change(job, JobChange(frames=""))
            with film.open("wb", buffering=0) as file, suppress(OSError):
                while file.write(bytes(1 << 20)):
                    pass
        wait_for(client, lambda status: "no room" in status.nodes[0].preparing)
        # then the job goes on once that is gone, and nothing of it was lost
        film.unlink()
        done = job_in(wait_for(client, is_done(job)), job)
        assert done is not None
        assert done.failures == ()
        check_every_pixel(client, job, FRAMES)


def test_a_finished_scene_gives_way_and_an_update_brings_it_back(small_disk, tmp_path):
    # given a delivered job whose scene takes half of the disk, and is no longer open in a renderer
    home, plate, frame = small_disk / "ada", tmp_path / "plate.dat", tmp_path / "out" / "1.txt"
    home.mkdir()
    (home / "mesh.toml").write_text(
        """[engines.command.sum]\nrun = ["sh", "-c", 'cksum <"$0" >"$1"', "{scene}", "{output}"]\noutput = ".txt"\n"""
    )
    plate.write_bytes(os.urandom(24_000_000))
    os.utime(plate, (0, time.time() + 3600))  # it counts as just saved, so its recipe has only a digest
    update = (
        "submit",
        str(plate),
        "--template=sum",
        "--resolution=8x8",
        f"--output={frame.parent}/#",
        "--update",
    )
    with running_mesh(small_disk, ("ada",)) as nodes:
        does(nodes["ada"], *update)
    first = frame.read_text()
    with ExitStack() as stack:
        node = start_node("ada", home, *LOOPBACK)
        stack.callback(node.end)
        client = stack.enter_context(node.connect())
        wait("the unpacked copy to go", lambda: shutil.disk_usage(home).free > 20_000_000)

        # when the disk fills up, then the scene makes room
        with (small_disk / "film.mov").open("wb", buffering=0) as other:
            while other.tell() < 28_000_000:
                other.write(bytes(shutil.disk_usage(home).free - 3_000_000))
                wait("room", lambda: other.tell() >= 28_000_000 or shutil.disk_usage(home).free > 5_000_000)

        # and a retake names the command that lets it continue
        frame.unlink()
        does(node, "rerender", "plate", "--frames", "1")
        wait_for(client, lambda status: "again with --update" in status.jobs[0].waiting)

        # which reports a disk that is still full, and succeeds once there is room
        refused = types(node, *update, "--deliver")
        assert refused.returncode != 0
        assert "to a larger disk" in refused.stderr
        (small_disk / "film.mov").unlink()
        does(node, *update)
        assert (frame.read_text(), len(client.jobs())) == (first, 1)
