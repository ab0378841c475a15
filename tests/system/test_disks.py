"""Nodes on disks of their own, which are small: real ones say that they are full in more ways than a limit does."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from mesh.api.bodies.core import JobAction
from mesh.api.terms import JobChange, JobTerms
from tests.integration.test_processes import check_every_pixel, submit_naps
from tests.support.real_nodes import is_done, job_in, wait_for
from tests.support.renderers import renderers_suspended
from tools.harness.processes import running_mesh

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root may mount a small disk")

FRAMES = 60


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[Path]:
    """48 MB, all of which may be written."""
    disk = tmp_path / "disk"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=48m", "tmpfs", disk], check=True)
    yield disk
    subprocess.run(["umount", disk], check=True)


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
