"""Reads the encoded frames of a job in order, while the job is still running. Only one unit is on this disk at a time."""

from __future__ import annotations

import time
from array import array
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

from mesh.api.bodies.core import ResultEntry, ResultPage
from mesh.api.client import ApiClient
from mesh.api.errors import DownloadBroken, RefusedByNode
from mesh.engines.jpeg2000_options import Jpeg2000Options
from mesh.engines.payloads.finished import BadFiles, read_table
from mesh.errors import ExitCode, MeshError
from mesh.jobs.kinds.movie.sources import FrameSource
from mesh.jobs.results.collection import PayloadsLost
from mesh.jobs.results.download import downloaded
from mesh.jobs.results.outstanding import Outstanding
from mesh.model.frames import parse_frames
from mesh.model.rerenders import Rerenders
from mesh.model.status import ENDED, JobState, JobStatus
from mesh.packages.reading.codestreams import MAX_FRAME_BYTES

_POLL_SECONDS = 0.2
_PATIENCE_SECONDS = 60.0
"""How long to wait for a result that no node has, once the job has ended."""


class PackageFramesFailed(MeshError):
    """The package was not made, because the job {name} ({short}) {problem}. {remedy}"""

    kind = "PackageFramesFailed"
    exit_code = ExitCode.FRAMES_FAILED


class FramesReplaced(Exception):
    """A frame that was already read is being rendered again."""


class OrderedFrames:
    def __init__(
        self,
        client: ApiClient,
        job: str,
        source: FrameSource,
        options: Jpeg2000Options,
        work: Path,
        report: Callable[[JobStatus, int, str], None],
    ) -> None:
        """`report` gets the job, the frames read, and what is awaited."""
        self._client, self._job, self._source = client, job, source
        self._options, self._work, self._report = options, work, report
        self._cursor = 0
        self._rerenders = Rerenders()
        self._ahead: dict[int, list[ResultEntry]] = {}
        """The results of units that have not been read yet."""
        self._epochs = array("q")
        """Of the units that have been read."""

    def __iter__(self) -> Iterator[bytes]:
        """Raises FramesReplaced, PackageFramesFailed, PayloadsLost and the node's errors."""
        for unit in self._options.units:
            with ExitStack() as stack:
                payload = stack.enter_context(self._fetch(unit, stack).open("rb"))
                table = read_table(payload)
                if len(table) != len(self._options.indices_of(unit)) or any(
                    one.size > MAX_FRAME_BYTES for one in table
                ):
                    raise BadFiles(reason=f"unit {unit} does not have the expected frames")
                for frame in table:
                    payload.seek(frame.start)
                    yield payload.read(frame.size)

    def check_current(self) -> JobStatus:
        """Raise FramesReplaced if any frame that was read is out of date."""
        return self._poll().status

    def _fetch(self, unit: int, stack: ExitStack) -> Path:
        outstanding, unavailable_since = Outstanding(), time.monotonic()
        while True:
            page = self._poll(until=unit)
            waiting = outstanding.words(None) or page.status.waiting
            self._report(page.status, self._options.indices_of(unit).start, waiting)
            current = [one for one in self._ahead.get(unit, ()) if one.epoch >= self._rerenders.epoch(unit)]
            if current and page.picture:
                entry = min(current, key=lambda one: one.pixels in page.lost)
                try:
                    (path,) = stack.enter_context(
                        downloaded(self._client, self._job, page.picture, [entry], self._work)
                    )
                except (DownloadBroken, RefusedByNode) as error:
                    outstanding.note(unit, error)
                else:
                    del self._ahead[unit]
                    self._epochs.append(entry.epoch)
                    return path
            self._check_progress(page.status)
            if not outstanding.held or page.status.state not in ENDED:
                unavailable_since = time.monotonic()
            elif time.monotonic() - unavailable_since > _PATIENCE_SECONDS:
                reason = f"{outstanding.held[unit]} Run the command again when that node is back."
                raise PayloadsLost(
                    count="A frame", name=page.status.name, seconds=_PATIENCE_SECONDS, reason=reason
                )
            time.sleep(_POLL_SECONDS)

    def _poll(self, until: int = 0) -> ResultPage:
        """Read one page of new results, and more while the unit `until` has none."""
        while True:
            page = self._client.results(self._job, self._cursor)
            self._cursor = page.cursor
            for entry in page.entries:
                if entry.frame > len(self._epochs):
                    self._ahead.setdefault(entry.frame, []).append(entry)
            if (rerenders := Rerenders(page.rerenders)).stamp != self._rerenders.stamp:
                self._rerenders = rerenders
                if any(epoch < rerenders.epoch(unit) for unit, epoch in enumerate(self._epochs, 1)):
                    raise FramesReplaced
            if not page.entries or not until or until in self._ahead:
                return page

    def _check_progress(self, job: JobStatus) -> None:
        """Raise PackageFramesFailed if waiting is pointless."""
        if job.state is JobState.CANCELLED:
            raise _failed(job, "was cancelled", "Run the command again to restart it.")
        if job.frames_failed:
            raise _failed(
                job, "has failed", " ".join((*job.failures[:1], "Run the command again to retry it."))
            )
        if self._source.job is not None and job.state is not JobState.DONE:
            detail = self._client.job(self._source.job.hex())
            source = detail.status
            if source.state is JobState.FAILED and set(self._source.frames).difference(
                parse_frames(detail.done) if detail.done else ()
            ):
                raise _failed(
                    source, "has failed", f"Run `mesh retry {source.short}`, and then this command again."
                )


def _failed(job: JobStatus, problem: str, remedy: str) -> PackageFramesFailed:
    return PackageFramesFailed(name=job.name, short=job.short, problem=problem, remedy=remedy)
