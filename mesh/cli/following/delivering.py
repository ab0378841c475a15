"""What commands say to the node about a job's destination, and what they print about it."""

from __future__ import annotations

import os
import time
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from mesh.api.bodies.delivery import DeliveryDetail, WrittenFrames
from mesh.api.errors import NodeGone, RefusedByNode
from mesh.control.client import Client
from mesh.jobs.results.outputs import OutputPattern
from mesh.model.delivery import UNDER_WAY, Destination
from mesh.model.frames import format_frames, parse_frames
from mesh.model.status import JobStatus

_REPORT_SECONDS = 2.0
"""The minimum time between two reports of a command that is still writing."""


class WrittenReporter:
    """Reports the frames that a command has written, so that they count as delivered on every node."""

    def __init__(self, client: Client, destination: Destination, present: Iterable[int] = ()) -> None:
        """`present` are the frames that were on the disk before the command started."""
        self._client = client
        self._destination = destination
        self._present = tuple(present)
        self._reported: str | None = None
        self._next_at = 0.0

    @property
    def is_due(self) -> bool:
        return time.monotonic() >= self._next_at

    def report(self, job: str, written: Iterable[int]) -> None:
        """The frames are on the disk whether or not the node hears of it, so this never fails the command."""
        frames = format_frames((*self._present, *written))
        if frames == self._reported and not self._present:  # present frames count only once they are rendered
            return
        self._next_at = time.monotonic() + _REPORT_SECONDS
        with suppress(RefusedByNode, NodeGone):
            self._client.report_written(job, WrittenFrames(self._destination, frames))
            self._reported = frames


def remembered(client: Client, job: str) -> DeliveryDetail:
    """The job's destination on this machine. A node that still runs an older release has none."""
    try:
        return client.delivery(job)
    except RefusedByNode:
        return DeliveryDetail()


def deleted_frames(detail: DeliveryDetail) -> list[int]:
    """The frames that were delivered, and whose files are no longer there."""
    pattern = OutputPattern(Path(detail.folder), detail.stem, detail.extensions)
    written = parse_frames(detail.written) if detail.written else ()
    return [frame for frame in written if not all(map(os.path.exists, pattern.files(frame)))]


def where_frames_go(job: JobStatus, collect: str) -> str:
    """A sentence for a job that was just submitted or changed. `collect` fetches the frames if the node does not."""
    if job.destination and job.delivery in UNDER_WAY:
        return f"This machine's node writes its frames to {job.destination}."
    if job.delivery in UNDER_WAY:
        return "The machine that submitted it writes its frames to their destination."
    return f"Fetch its frames with: {collect}"
