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
from tools.harness.processes import LOOPBACK, running_mesh, start_node, wait_for_members
from tools.releases.farm import wait

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root may mount a small disk")

FRAMES = 60
CHECKSUM = """[engines.command.sum]\nrun = ["sh", "-c", 'cksum <"$0" >"$1"', "{scene}", "{output}"]\noutput = ".txt"\n"""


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
    (home / "mesh.toml").write_text(CHECKSUM)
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


def start_with_template(stack, home, *options, code=None):
    home.mkdir()
    (home / "mesh.toml").write_text(CHECKSUM)
    node = start_node(home.name, home, *LOOPBACK, *options, code=code)
    stack.callback(node.end)
    return node, stack.enter_context(node.connect())


def update_shots(node, shots, size, *options):
    """Give each shot new content, and update them."""
    for shot in shots:
        shot.write_bytes(os.urandom(size))
    output = f"--output={shots[0].parent}/out/"
    return does(
        node, "submit", *map(str, shots), "--template=sum", "--resolution=8x8", output, "--update", *options
    )


def are_current(shots):
    frames = sorted(shots[0].parent.glob("out/*.txt"))
    return [frame.read_bytes() for frame in frames] == [
        subprocess.check_output("cksum", input=shot.read_bytes()) for shot in shots
    ]


@pytest.mark.parametrize("small", ["submitter", "worker"])
def test_a_film_whose_scenes_do_not_fit_together_is_finished(small_disk, tmp_path, small):
    shots = [tmp_path / f"sh{number}.dat" for number in range(5)]
    with ExitStack() as stack:
        if small == "submitter":
            node, client = start_with_template(stack, small_disk / "ada", "--create")
        else:
            node, client = start_with_template(stack, tmp_path / "ada", "--create", "--no-render")
            start_with_template(stack, small_disk / "grace", code=client.invite(1, 1.0))
            wait_for_members(node, 2)

        # given scenes that pile up, because no job can start
        does(node, "machine", "drain", "ada" if small == "submitter" else "grace")
        report = update_shots(node, shots, 11_000_000, "--deliver")
        assert ("sh4: waits for disk space" in report) == (small == "submitter")

        does(node, "machine", "resume", "ada" if small == "submitter" else "grace")

        wait("the frames", lambda: are_current(shots))


def test_an_idle_renderer_gives_up_the_last_version_of_a_large_scene(small_disk, tmp_path):
    shots = [tmp_path / "shot.dat"]
    with ExitStack() as stack:
        node, _ = start_with_template(stack, small_disk / "ada", "--create")
        for _ in range(2):
            update_shots(node, shots, 21_000_000)
            assert are_current(shots)
