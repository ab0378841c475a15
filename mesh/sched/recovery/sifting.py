"""Beginning anew in the middle of a life, after a mistake of ours: what is certain, and what a scheduler cannot bear.

Whatever raised may have left any part half changed. So nothing is mended: a new scheduler begins with what is on disk, as
it would after a kill (Candea and Fox, "Crash-only software", HotOS 2003), and finds out the rest again.

Where it fails at that as well, the cause is in what was written. A scheduler touches nothing but itself, so each job is
tried on one that is then thrown away. Whose words make it fail is left out of the job; a job is set aside only where what
its submitter wrote is enough to fail.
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

Fails = Callable[[Sequence[RestoredRecord]], bool]


def written(job: Job, copies: Copies) -> Iterator[RestoredRecord]:
    """What is on disk of a job, or is on its way there."""
    things: list[object] = [
        job.record(),
        EditsRecord(job.edits.all(), job.edits.replaced),
        *(copy.record(pixels) for pixels, copy in job.stored.copies.items()),
        *job.stored.unpublished,
        *copies.unpublished(job),
    ]
    if job.end.unix_ms is not None:
        things.append(EndedRecord(job.end.unix_ms, job.end.forgotten))
    for height in job.logs.heights():
        things += job.logs.run((height.author, height.boot), 1)
    return (RestoredRecord(job.id, (), thing) for thing in things)


@dataclass(slots=True)
class Bearable:
    """What a scheduler can begin with."""

    records: list[RestoredRecord] = field(default_factory=list)
    left_out: dict[tuple[JobId, LogName], None] = field(default_factory=dict)
    """Logs of others that it fails at."""
    aside: list[JobId] = field(default_factory=list)
    """Jobs that it fails at for what their submitters wrote."""


def bearable(me: NodeId, records: Iterable[RestoredRecord], fails: Fails) -> Bearable:
    """What of `records` is left where nothing `fails`."""
    found = Bearable()
    by_job: dict[JobId, list[RestoredRecord]] = {}
    for record in records:
        by_job.setdefault(record.job, []).append(record)
    for job, every in by_job.items():
        if fails(every):
            _sift(me, job, every, fails, found)
        else:
            found.records += every
    return found


def _sift(me: NodeId, job: JobId, every: list[RestoredRecord], fails: Fails, found: Bearable) -> None:
    """Finds out whose words of a job are too much."""
    kept: list[RestoredRecord] = []
    by_log: dict[LogName, list[RestoredRecord]] = {}
    for record in every:
        thing = record.record
        if isinstance(thing, LogRun) and thing.author != me:
            by_log.setdefault((thing.author, thing.boot), []).append(record)
        elif isinstance(thing, EditsRecord):
            # Any member may name the keepers; they are appointed anew.
            edits = tuple(edit for edit in thing.edits if edit.name is not EditName.KEEPERS)
            kept.append(replace(record, record=EditsRecord(edits)))
        else:
            kept.append(record)
    if fails(kept):
        found.aside.append(job)
        return
    for log, runs in by_log.items():
        if fails([*kept, *runs]):
            found.left_out[job, log] = None
        else:
            kept += runs
    found.records += kept
