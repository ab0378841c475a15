"""What is stored of jobs that wait for their files."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import trio

from mesh.api.bodies.core import PendingRequest
from mesh.api.bodies.plans import ShotPlan, UpdateAction
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId
from mesh.model.status import JobState
from mesh.node.errors import HomeUnwritable
from mesh.node.journal.writer import unix_ms
from mesh.services.shelf import Shelf

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class PendingRecord:
    """What is on disk of one. It waits while it has not ended; once `started`, it is that job."""

    job: JobId
    submitted_ms: int
    request: PendingRequest
    started: JobId | None = None
    ended_ms: int = 0
    submitted: JobId | None = None
    """The job that it becomes, while that job's movie is being submitted."""
    outcome: ShotPlan | None = None
    """For an update or a request of the inbox, what it has done so far."""
    awaited: tuple[str, ...] = ()
    """Those of its jobs that others wait for. A job that was cancelled before only writes the frames that it has."""
    as_of_ns: int = 0
    """For a request of the inbox, when it was made. Its files must not have changed since."""
    blender: str = ""
    """The Blender in which it was made."""
    notes: tuple[str, ...] = ()

    @property
    def is_from_inbox(self) -> bool:
        return bool(self.as_of_ns)

    @property
    def is_update(self) -> bool:
        """Whether it is an update that has had to wait."""
        return bool(self.request.spec and self.request.spec.get("update")) and not self.is_from_inbox

    def reads(self, folder: Path) -> bool:
        """Whether its scene or its snapshot is in this folder of the inbox."""
        paths = (self.request.scene, (self.request.spec or {}).get("snapshot") or "")
        return folder.name in (self.job.hex(), *(Path(path).parent.name for path in paths))

    @property
    def has_failed(self) -> bool:
        return self.outcome is not None and self.outcome.action is UpdateAction.FAILED

    @property
    def state(self) -> JobState:
        """As long as it has not become a job."""
        if self.has_failed:
            return JobState.FAILED
        return JobState.CANCELLED if self.ended_ms else JobState.WAITING

    @property
    def is_carried_out(self) -> bool:
        """Whether it has submitted its jobs, or needed none."""
        return self.outcome is not None and not (self.outcome.deferred or self.has_failed)


class PendingShelf(Shelf[PendingRecord]):
    def __init__(self, folder: Path, warn: Callable[[str], None]) -> None:
        """`warn` gets a message for each job that is lost."""
        super().__init__(
            PendingRecord, folder, warn, "a job that was waiting for its files is lost; submit it again"
        )


class PendingStore:
    """`folder` has a file for each record. Those that have ended are forgotten after `keep_days`."""

    def __init__(
        self, folder: Path, keep_days: float, warn: Callable[[str], None], touch: Callable[[], None]
    ) -> None:
        self._touch = touch
        self._shelf = PendingShelf(folder, warn)
        self._deleted_shelf = PendingShelf(folder / "deleted", logger.warning)
        self._keep_ms = round(keep_days * 86_400_000)
        self.records = {record.job: record for record in self._shelf.stored()}
        self.deleted = {record.job: record for record in self._deleted_shelf.stored()}
        """Kept so that a deleted job's name does not pass to a job whose id begins with it."""
        self.reasons: dict[JobId, str] = {}
        """Why each job is still waiting."""
        self.changing = trio.Lock()
        """Held while an existing record is read, changed and written."""

    def become(self, job: JobId) -> JobId:
        """The job that `job` stands for by now; itself where it has not begun, or is none of these."""
        record = self.records.get(job)
        return job if record is None or record.started is None else record.started

    def waits(self, job: JobId) -> bool:
        """Whether the job has neither started nor been cancelled or deleted."""
        return job in self.records and not self.records[job].ended_ms

    def explain(self, job: JobId, reason: str) -> None:
        if self.waits(job) and self.reasons.get(job) != reason:
            self.reasons[job] = reason
            self._touch()

    def awaited(self, after: Iterable[str]) -> Iterator[str]:
        """Replace the requests that were carried out with the jobs that they have submitted."""
        for text in after:
            record = self.records.get(JobId(bytes.fromhex(text)))
            yield from self.awaited(record.awaited) if record and record.is_carried_out else [text]

    async def delete(self, record: PendingRecord) -> None:
        if record.started is None:
            deleted = replace(record, ended_ms=unix_ms())
            with suppress(HomeUnwritable):  # a full disk must not prevent deleting
                await trio.to_thread.run_sync(self._deleted_shelf.keep, deleted)
            self.deleted[record.job] = deleted
        self._shelf.forget(record.job)
        self.records.pop(record.job, None)
        self.reasons.pop(record.job, None)
        self._touch()

    def forget_old(self) -> None:
        for shelf, records in ((self._shelf, self.records), (self._deleted_shelf, self.deleted)):
            for job, record in list(records.items()):
                if 0 < record.ended_ms < unix_ms() - self._keep_ms:
                    shelf.forget(job)
                    del records[job]

    async def keep_now(self, record: PendingRecord) -> None:
        """For a job that was submitted, which must be recorded even if this service is stopping."""
        with trio.CancelScope(shield=True):
            await self.keep(record)

    async def keep(self, record: PendingRecord) -> None:
        await trio.to_thread.run_sync(self._shelf.keep, record)
        self.records[record.job] = record
        if record.ended_ms:
            self.reasons.pop(record.job, None)
        self._touch()
