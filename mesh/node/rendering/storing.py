"""Stores the results and logs of attempts, and reports the outcome."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

import trio

from mesh.blocks.disk import disk_fault
from mesh.blocks.errors import DiskFault
from mesh.engines.hosting.events import EngineDone, EngineFailed
from mesh.engines.hosting.renderer import discard
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest
from mesh.model.previews import UnitPhases
from mesh.node.rendering.attempt import RunningAttempt
from mesh.node.rendering.whole_logs import WholeLogs
from mesh.node.storage.blob_writer import BlobNotStored, Outcome
from mesh.node.storage.disk import NodeDisk
from mesh.node.storage.free_space import FreeSpaceMonitor
from mesh.wire.effects import Attempt, RenderDone, RenderEnded, RenderFailed

_OUTPUT_SECONDS = 1.0
"""How long the report of a failure waits for the end of its output."""


@dataclass(frozen=True, slots=True)
class ResultStorer:
    disk: NodeDisk
    room: FreeSpaceMonitor
    logs: WholeLogs
    pixels: Path
    """The folder of the renderers' files."""
    answer: Callable[[object], None]
    rendered: Callable[[int, int], None]
    forget: Callable[[Attempt], bool]
    """Ends an attempt, and returns whether its result is still wanted."""

    def put(self, news: EngineDone, payload: bytes, running: RunningAttempt) -> None:
        self.disk.blob_writer.put(running.job, payload, partial(self._stored, news, running))

    async def put_after_log(self, news: EngineDone, payload: bytes, running: RunningAttempt) -> None:
        running.log = await self.put_log(news.log)
        self.put(news, payload, running)

    async def put_log(self, log: bytes) -> Digest | None:
        """An attempt is reported even if its log cannot be stored."""
        try:
            return (await self.disk.put_bytes(log))[0] if log else None
        except DiskFault:
            return None

    def _stored(
        self, news: EngineDone, running: RunningAttempt, outcome: Outcome
    ) -> RenderDone | RenderFailed:
        """Return the event for a small payload's outcome. The scheduler ignores it if the unit was
        stopped."""
        self.forget(news.attempt)
        if isinstance(outcome, BlobNotStored):
            return running.failed(outcome.reason, unstored=True)
        assert isinstance(news.payload, bytes)
        return self._done(news, running, outcome.root, len(news.payload), outcome.block)

    async def put_file(self, news: EngineDone, payload: Path, running: RunningAttempt) -> None:
        try:
            running.log = await self.put_log(news.log)
            pixels, size = await self.disk.put_result(payload)
        except (DiskFault, OSError) as error:
            self.room.refused(disk_fault(self.pixels, error) if isinstance(error, OSError) else error)
            answer: RenderDone | RenderFailed = running.failed(str(error), unstored=True)
        else:
            answer = self._done(news, running, pixels, size)
        finally:
            discard(payload)
        if self.forget(news.attempt):
            self.answer(answer)

    def _done(
        self, news: EngineDone, running: RunningAttempt, pixels: Digest, size: int, block: bytes = b""
    ) -> RenderDone:
        if running.log is not None:
            self.logs.keep(running.job, news.unit, running.log, news.output, has_failed=False)
        if running.of_frame:
            self.rendered(news.unit.size, running.of_frame)
        return RenderDone(
            running.job,
            news.unit,
            news.attempt,
            pixels,
            size,
            news.seconds,
            block,
            running.log,
            _phases(news, running),
            news.lineage,
            running.build,
            news.reuse,
        )


async def failure_log(news: EngineFailed) -> str:
    """Return the end of a failed attempt's output. It comes through another pipe than the failure, and may arrive later."""
    if news.output is not None:
        with trio.move_on_after(_OUTPUT_SECONDS):
            await news.output.complete.wait()
            return news.output.tail()
    return news.log


def _phases(news: EngineDone, running: RunningAttempt) -> UnitPhases:
    # All units that waited for the scene have the same unpacking time, so only the first one counts it.
    load = news.load_seconds and news.load_seconds + running.unpack_seconds
    return replace(news.phases, loading=load)


def ended(news: EngineDone, running: RunningAttempt) -> RenderEnded:
    size = _size_of(news.payload) if isinstance(news.payload, Path) else len(news.payload)
    phases = _phases(news, running)
    return RenderEnded(
        running.job, news.unit, news.attempt, size, news.seconds, phases.loading, phases.preparing
    )


def _size_of(payload: Path) -> int:
    try:
        return payload.stat().st_size
    except OSError:
        return 0  # storing the payload will report the error
