"""Decides which of the requests that lack disk space tries next. Each attempt scans its scene, so they do not all try."""

from __future__ import annotations

import trio

from mesh.model.ids import JobId
from mesh.services.jobs.pending_shelf import PendingStore


class RoomQueue:
    def __init__(self, store: PendingStore, retry_seconds: float) -> None:
        self._store, self._retry_seconds = store, retry_seconds
        self._waiting: dict[JobId, trio.CancelScope] = {}
        """In the order of their last attempts. One that is trying is not here, because its share may hang."""
        self._members: set[JobId] = set()
        self._timer = trio.Lock()

    async def wait(self, job: JobId) -> None:
        """The first request tries regularly. After each of its failures one other tries, because that may be smaller."""
        self._members.add(job)
        if self._waiting and self._place(job) < min(map(self._place, self._waiting)):
            self._waiting.pop(next(iter(self._waiting))).cancel()
        with self._waiting.setdefault(job, trio.CancelScope()):
            async with self._timer:
                while True:
                    await trio.sleep(self._retry_seconds)
                    self._wake_first()

    def leave(self, job: JobId) -> None:
        """If this request has found room, the next tries at once."""
        if job in self._members:
            self._members.remove(job)
            self._wake_first()

    def _wake_first(self) -> None:
        if self._waiting:
            self._waiting.pop(min(self._waiting, key=self._place)).cancel()

    def _place(self, job: JobId) -> tuple[()] | tuple[int, int, JobId]:
        """A cancelled request goes first, so that it leaves."""
        if not self._store.waits(job):
            return ()
        record = self._store.records[job]
        return -record.request.terms.priority, record.submitted_ms, job
