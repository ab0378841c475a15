"""Disks that are full or lose files, as people meet them: a sentence that says what to do, and no frame lost."""

from __future__ import annotations

import resource
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

from mesh.api.bodies.core import JobAction
from mesh.api.terms import JobChange
from tests.journeys.computers import Computer, computers
from tests.support.real_nodes import is_done, wait_for
from tests.support.renderers import renderers_suspended


@pytest.fixture
def ada(tmp_path: Path) -> Iterator[Computer]:
    with computers(tmp_path, "ada", forking=True) as (ada,):
        yield ada


def limit_disk(computer: Computer, size: int) -> None:
    """So many bytes may a file have that the computer's node, or what it started, writes from now on."""
    with computer.client() as client:
        node = psutil.Process(client.program().pid)
    for process in (node, *node.children(recursive=True)):
        with suppress(ProcessLookupError):  # a probe for renderers may have just ended
            resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))


def test_a_job_on_a_full_disk_waits_and_goes_on_once_there_is_room(ada: Computer) -> None:
    ada.joins()
    # given a job that renders, left to the node
    ada.does("mesh submit scene.glb --frames 1-16 --resolution 96x64 --paused --detach")
    with ada.client() as client:
        client.change("scene", JobChange(frames="1"))  # or it could end before the disk is full
        client.act("scene", JobAction.RESUME)
        wait_for(client, lambda status: status.jobs[0].frames_done >= 1)
        # when the disk is full
        with renderers_suspended(client):
            client.change("scene", JobChange(frames=""))
            limit_disk(ada, 0)
        wait_for(
            client, lambda status: "no room" in status.nodes[0].preparing and bool(status.jobs[0].waiting)
        )
    # then the node says so to whoever looks, and what its job waits for
    assert "no room on its disk" in ada.does("mesh nodes")
    assert "ada has no disk space for more frames" in ada.does("mesh show scene")
    # and once there is room the job ends by itself, with every frame
    limit_disk(ada, resource.RLIM_INFINITY)
    ada.does("mesh collect scene -o frames")
    assert len(ada.files("frames")) == 2 * 16


def test_pixels_that_somebody_deletes_are_rendered_again_for_who_collects_them(ada: Computer) -> None:
    ada.joins()
    # given a job that is done, and whose results are nowhere else
    ada.does("mesh submit scene.glb --frames 1-4 --resolution 96x64 --detach")
    with ada.client() as client:
        wait_for(client, is_done(client.status().jobs[0].job))
    # when somebody tidies up
    blocks = [file for file in ada.folder.rglob("blocks/*/*") if file.is_file()]
    assert blocks
    for file in blocks:
        file.unlink()
    # then whoever collects the frames waits a moment longer
    ada.does("mesh collect scene -o frames")
    assert len(ada.files("frames")) == 2 * 4
