"""Taking up, after a restart, what Persist wrote in earlier lives of this node.

A life writes only its own log, named by its boot; earlier logs of this node are read-only now. What a torn
write lost of them is with the others, or was never told to anybody. Jobs of another mesh are left to `migration.py`.
"""

from __future__ import annotations

from collections.abc import Callable

from mesh.model.ids import JobId
from mesh.sched.events import Record
from mesh.sched.notifications import JobUnreadable
from mesh.sched.recovery.migration import Migration
from mesh.sched.state.alarm import Alarm
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.storage.copies import Copies
from mesh.sched.sync.recorder import Recorder
from mesh.sched.trust.blocked import reconsider_blocked
from mesh.sched.trust.convictions import ConvictionBook
from mesh.wire.ledger import LogRun
from mesh.wire.records import ConvictionsRecord, CopyRecord, EditsRecord, EndedRecord, JobRecord, StoredRecord


class Recovery:
    def __init__(
        self,
        core: Core,
        recorder: Recorder,
        copies: Copies,
        convictions: ConvictionBook,
        migration: Migration,
    ) -> None:
        self._core = core
        self._recorder = recorder
        self._copies = copies
        self._convictions = convictions
        self._migration = migration
        self._records: dict[JobId, list[object]] = {}
        self.sift: Callable[[JobId, list[object]], list[object]] | None = None
        """What of a job's records a scheduler can go on with, where it fails at them all; without it, it fails."""

    @property
    def collected(self) -> tuple[Record, ...]:
        """What is not in use yet."""
        return tuple(Record(job, (), record) for job, every in self._records.items() for record in every)

    def collect(self, records: tuple[Record, ...]) -> None:
        """Parts come in any order; nothing is used before `finish`."""
        for record in records:
            if isinstance(record.record, ConvictionsRecord):
                self._convictions.restore(record.record)
            else:
                self._records.setdefault(record.job, []).append(record.record)

    def finish(self) -> None:
        """Opens every job whose own record is there; records of others are left-overs and are deleted. One whose records
        make no sense would keep this node from all the others at every start: it begins with those that do."""
        for job_id, records in self._records.items():
            try:
                self._open(job_id, records)
            except Exception as error:
                if self.sift is None:
                    raise
                self._core.jobs.pop(job_id, None)
                kept = self.sift(job_id, records)
                if kept:
                    self._open(job_id, kept)
                else:
                    self._core.notify(JobUnreadable(job_id, f"{type(error).__name__}: {error}"))
        self._records.clear()

    def _open(self, job_id: JobId, records: list[object]) -> None:
        own = next((record for record in records if isinstance(record, JobRecord)), None)
        if own is None:
            match records:
                case [EndedRecord() as ended]:
                    self._core.dropped[job_id] = ended.unix_ms
                case _:
                    self._core.persist(job_id, (), None)
        elif not self._migration.is_of_this_mesh(job_id, own):
            self._migration.take_along(job_id, own, records)
        else:
            written = (record for record in records if isinstance(record, EditsRecord))
            edits = [edit for record in written for edit in (*record.replaced, *record.edits)]
            self._restore(self._recorder.open(own, job_id, edits), records)

    def _restore(self, job: Job, records: list[object]) -> None:
        job.restored()
        for record in records:
            if isinstance(record, EndedRecord):
                job.end.restore(record.unix_ms, forgotten=record.forgotten)
        runs = [record for record in records if isinstance(record, LogRun)]
        for run in sorted(runs, key=lambda run: (run.author, run.boot, run.first)):
            self._recorder.restore(job, run)
        reconsider_blocked(self._core, job)
        for record in records:
            if isinstance(record, CopyRecord):
                others = job.facts.holders.believed(record.pixels, record.holders)
                job.stored.restore(record.pixels, record.size, others)
        for index in range(len(job.facts.results)):
            self._copies.recall(job, job.facts.result(index))
        for record in records:
            if isinstance(record, StoredRecord):
                self._take_up(job, record)

    def _take_up(self, job: Job, record: StoredRecord) -> None:
        """A unit that was rendered but not published when the last life ended."""
        job.work.restore(job.layout.span(record.unit))
        self._core.wake((Alarm.PUBLISH, job.id), self._core.now + self._core.config.settle_seconds)
        job.stored.take_up(record)
