"""Estimates how long a queue takes, and chooses the jobs that get a test frame."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import accumulate, zip_longest
from statistics import fmean

from mesh.model.controls import QueueStatus
from mesh.model.ids import JobId
from mesh.sched.fairness.queues import Queues
from mesh.sched.state.job import Job

TEST_SHARE = 0.1
"""The largest part of a queue's time that its test frames take."""
SOON_SECONDS = 600.0
"""A job that starts within this time needs no test frame."""


def frame_seconds(queue: Sequence[Job]) -> list[float]:
    """One machine's time for a frame of each job, or the mean of the others if it has no result. Empty if none has."""
    measured = [(job.facts.effort.pace or job.work.latest_pace) * job.layout.buckets for job in queue]
    shots = [seconds for job, seconds in zip(queue, measured, strict=True) if seconds and not _is_bake(job)]
    if not shots:
        return []
    usual = fmean(shots)
    return [
        seconds or (0.0 if _is_bake(job) else usual) for job, seconds in zip(queue, measured, strict=True)
    ]


def _is_bake(job: Job) -> bool:
    return job.manifest.traits.chained


def frames_left(job: Job) -> float:
    return max(0, min(job.open_work().size, job.layout.total - job.replica.summary_done)) / job.layout.buckets


def queue_statuses(queues: Queues) -> Iterator[tuple[JobId, QueueStatus]]:
    """The estimates assume that the queue keeps the machines that it has now. A bake has the place of its shot."""
    for queue in queues.queues:
        shots = [job for job in queue if not _is_bake(job)]
        if len(shots) < 2:
            continue
        lanes = sum(map(_lanes_at_work, queue))
        work = (seconds * frames_left(job) for job, seconds in zip(queue, frame_seconds(queue), strict=False))
        ends = [seconds / lanes for seconds in accumulate(work)] if lanes else []
        place = 1
        for job, end in zip_longest(queue, ends):
            is_waiting = place > 1 and queues.place(job) > 1 and not job.nodes_at_work()
            yield (
                job.id,
                QueueStatus(
                    min(place, len(shots)),
                    len(shots),
                    is_waiting,
                    shots[0].id.hex(),
                    end,
                    ends[-1] if ends else None,
                ),
            )
            place += not _is_bake(job)


def _lanes_at_work(job: Job) -> int:
    return len(job.work.begun()) + sum(
        claim.lanes for claim in job.replica.claims.values() if claim.activities
    )


def worth_testing(queue: Sequence[Job], nodes: int) -> Iterator[Job]:
    """The jobs that start late, and whose test frames fit into the budget.

    Each is paid for by its job and those behind it, so the choice stays the same while the queue advances.
    """
    timed = list(zip(queue, frame_seconds(queue), strict=False))
    start = sum(seconds * frames_left(job) for job, seconds in timed) / nodes
    load, budget = max(job.work.load_seconds for job in queue), 0.0
    for job, seconds in reversed(timed):
        start -= seconds * frames_left(job) / nodes
        if start <= SOON_SECONDS:
            return
        frames = len(job.manifest.frames)
        budget += TEST_SHARE * seconds * frames
        cost = seconds + 2 * load  # the node may have to load the first job again
        if cost <= budget and frames > 1 and not (job.manifest.traits.in_order or job.layout.has_inputs):
            budget -= cost
            yield job


def is_untried(job: Job) -> bool:
    facts = job.facts
    return not (facts.results or facts.failures.all or job.replica.summary_done or job.is_in_progress)
