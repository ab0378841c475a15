"""Restarts the scheduler from its stored records after an internal error, without the records that crash it.

The exception may have left any state half changed, so nothing is repaired. A new scheduler starts from what
is on disk, as it would after a kill (Candea and Fox, "Crash-only software", HotOS 2003), and learns the rest
again.

If that fails too, a record is the cause. A scheduler has no side effects, so each job is replayed on a
throwaway one. Another node's log that crashes it is excluded from the job. The whole job is set aside only if
it crashes even without the other nodes' logs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import field, replace

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId, NodeId
from mesh.sched.events import RestoredRecord
from mesh.sched.ledger.logs import LogName
from mesh.sched.state.job import Job
from mesh.sched.storage.copies import Copies
from mesh.wire.jobs import EditName
from mesh.wire.ledger import LogRun
from mesh.wire.records import EditsRecord, EndedRecord

CrashTest = Callable[[Sequence[RestoredRecord]], bool]
"""Returns whether a scheduler crashes when it starts from these records."""


def records_of(job: Job, copies: Copies) -> Iterator[RestoredRecord]:
    """Rebuild from memory the job's records that are on disk or are being written."""
    records: list[object] = [
        job.record(),
        EditsRecord(job.edits.all(), job.edits.replaced),
        *(copy.record(pixels) for pixels, copy in job.stored.copies.items()),
        *job.stored.unpublished,
        *copies.unpublished(job),
    ]
    if job.end.unix_ms is not None:
        records.append(EndedRecord(job.end.unix_ms, job.end.forgotten))
    for height in job.logs.heights():
        records += job.logs.runs_from((height.author, height.boot), 1)
    return (RestoredRecord(job.id, (), record) for record in records)


@dataclass(slots=True)
class UsableRecords:
    """The records that a scheduler can start from without crashing, and what had to be excluded."""

    records: list[RestoredRecord] = field(default_factory=list)
    excluded_logs: dict[tuple[JobId, LogName], None] = field(default_factory=dict)
    """Other nodes' logs that crash the scheduler when they are replayed."""
    excluded_jobs: list[JobId] = field(default_factory=list)
    """Jobs that crash the scheduler even without other nodes' logs."""


def usable_records(me: NodeId, records: Iterable[RestoredRecord], fails: CrashTest) -> UsableRecords:
    """Replay the records job by job, and return those that do not crash the scheduler."""
    found = UsableRecords()
    by_job: dict[JobId, list[RestoredRecord]] = {}
    for record in records:
        by_job.setdefault(record.job, []).append(record)
    for job, job_records in by_job.items():
        if fails(job_records):
            _isolate_crash(me, job, job_records, fails, found)
        else:
            found.records += job_records
    return found


def _isolate_crash(
    me: NodeId, job: JobId, job_records: list[RestoredRecord], fails: CrashTest, found: UsableRecords
) -> None:
    """Find the records of a job that crash the scheduler, and add the outcome to `found`.

    The job is first tried without other nodes' logs, and set aside if it still fails. Otherwise those logs
    are added one at a time, and each that causes a crash is excluded.
    """
    kept: list[RestoredRecord] = []
    by_log: dict[LogName, list[RestoredRecord]] = {}
    for record in job_records:
        content = record.record
        if isinstance(content, LogRun) and content.author != me:
            by_log.setdefault((content.author, content.boot), []).append(record)
        elif isinstance(content, EditsRecord):
            # Any member may have written the list of keepers, so it is dropped. They are appointed again.
            edits = tuple(edit for edit in content.edits if edit.name is not EditName.KEEPERS)
            kept.append(replace(record, record=EditsRecord(edits)))
        else:
            kept.append(record)
    if fails(kept):
        found.excluded_jobs.append(job)
        return
    for log, runs in by_log.items():
        if fails([*kept, *runs]):
            found.excluded_logs[job, log] = None
        else:
            kept += runs
    found.records += kept
