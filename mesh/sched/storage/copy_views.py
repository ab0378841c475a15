"""Answers the node's questions about the copies of a job's results. It changes nothing."""

from __future__ import annotations

from mesh.model.frames import FrameSet
from mesh.model.ids import NodeId
from mesh.sched.ledger.intervals import IntervalSet
from mesh.sched.notifications import JobResult
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.wire.jobs import EditName
from mesh.wire.ledger import ResultFact


def delivered_results(job: Job, frame: int) -> list[ResultFact]:
    """On the submitter, the current results that make up a frame's files, or none. They need not have any holder."""
    facts, layout, copies = job.facts, job.layout, job.stored.copies
    found = [
        fact
        for author, fact in map(facts.results.__getitem__, facts.results_of(layout.place(frame)))
        if fact.pixels in copies and copies[fact.pixels].is_delivered
        if facts.is_trusted(author, fact) and not facts.is_replaced(fact)
    ]
    covered = IntervalSet(layout.covered_by(*layout.span(fact.unit)) for fact in found)
    return found if covered.covers(*layout.bounds(layout.place(frame))) else []


def unconfirmed_frames(job: Job, after: int) -> set[int]:
    """Return the frames that are not delivered and have a result from index `after` on that is not delivered either."""
    copies, facts = job.stored.copies, (fact for _, fact in job.facts.results[after:])
    frames = {
        fact.unit.frame for fact in facts if not (fact.pixels in copies and copies[fact.pixels].is_delivered)
    }
    return {frame for frame in frames if not delivered_results(job, frame)}


def final_results(job: Job, frame: int) -> list[JobResult]:
    """Return the valid results that go into a frame's files. If the job has post-processing, the pieces are left out."""
    facts, layout = job.facts, job.layout
    indices = filter(facts.counts, facts.results_of(layout.place(frame)))
    return [
        facts.result(index)
        for index in indices
        if not layout.has_post_processing or facts.results[index][1].unit.stop == layout.buckets
    ]


def single_copies(core: Core, job: Job) -> FrameSet:
    """Return the finished, undelivered frames that depend on a single machine.

    An offline machine may never return, so a result with only one online holder is unsafe. A pool's worker
    does not count, because its disk leaves with it.
    """
    facts, layout, delivered = job.facts, job.layout, job.delivered()
    finished, unsafe = layout.whole_frames(facts.done), {*core.removed, *job.logs.workers}

    def has_spare(holders: tuple[NodeId, ...]) -> bool:
        """Return whether a result has a second holder. If all of several holders are offline, the job reports
        that instead."""
        lasting = {*holders} - unsafe
        return len(lasting) > 1 and sum(map(core.is_online, lasting)) != 1

    def is_safe(frame: int) -> bool:
        place = layout.place(frame)
        results = (facts.results[index] for index in facts.results_of(place) if facts.counts(index))
        copied = (fact for author, fact in results if has_spare(facts.holders.of(author, fact)))
        safe = (layout.covered_by(*layout.span(fact.unit)) for fact in copied)
        return IntervalSet(safe).covers(*layout.bounds(place))

    if job.is_fully_delivered or not (core.knows_others or delivered.summary().frames):
        return FrameSet(()) if job.is_fully_delivered else finished
    doubtful = {
        fact.unit.frame
        for author, fact in facts.results
        if fact.pixels in facts.holders.ever_lost or not has_spare((author, *fact.holders))
    }
    return FrameSet.of(
        frame
        for frame in sorted(doubtful)
        if frame not in delivered and frame in finished and not is_safe(frame)
    )


def is_restoring(job: Job | None) -> bool:
    """Whether a delivered job is rendering again because a reader has asked for frames that are gone."""
    if job is None or job.ended:
        return False
    wanted = job.edits.get(EditName.WANTED)
    return wanted is not None and wanted.counter > job.facts.rerenders.newest
