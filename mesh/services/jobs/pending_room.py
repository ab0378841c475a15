"""Decides which of the requests that lack disk space tries next. Each attempt scans its scene, so they do not all try."""

from __future__ import annotations

import trio

from mesh.model.ids import JobId
from mesh.services.jobs.pending_shelf import PendingStore


class RoomQueue:
    def __init__(self, store: PendingStore, retry_seconds: float) -> None:
        self._store, self._retry_seconds = store, retry_seconds
        self._turns: dict[JobId, trio.Event] = {}
        """In the order of their last attempts."""

    async def wait(self, job: JobId) -> None:
        """The first request tries regularly. After each of its failures one other tries, because that may be smaller."""
        self._turns.pop(job, None)
        other = next(iter(self._turns.values()), None)
        turn = self._turns[job] = trio.Event()
        if other is not None and job == self._first():
            other.set()
        while self._store.waits(job):
            with trio.move_on_after(self._retry_seconds):
                await turn.wait()
            if turn.is_set() or job == self._first():
                return

    def leave(self, job: JobId) -> None:
        """If this request has found room, the next tries at once."""
        if self._turns.pop(job, None) is not None and (first := self._first()):
            self._turns[first].set()

    def _first(self) -> JobId | None:
        records = (self._store.records[job] for job in self._turns if self._store.waits(job))
        first = min(records, key=lambda one: (-one.request.terms.priority, one.submitted_ms), default=None)
        return first.job if first else None
