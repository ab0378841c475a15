"""Estimates of render speed, remaining time and stealable work, from what has been measured so far.

A pace is in seconds per bucket, and a speed is in buckets per second. For both, 0 means unknown.
"""

from __future__ import annotations

import math
from collections.abc import Iterator

from mesh.model.ids import NodeId
from mesh.model.units import Unit
from mesh.sched.ledger.intervals import Interval
from mesh.sched.state.job import Job
from mesh.sched.state.replica import WorkClaim
from mesh.sched.state.work import Run
from mesh.wire.ledger import Upload

_MAX_INVERSE = 1e9


def inverse(rate: float) -> float:
    """Convert a speed to a pace, or a pace to a speed. 0, which means unknown, stays 0.

    The result is capped, because another node may report a value that is arbitrarily close to 0.
    """
    return min(1.0 / rate, _MAX_INVERSE) if rate > 0 else 0.0


def pace_of(job: Job, node: NodeId, now: float) -> float:
    """Estimate the seconds per bucket of this node, whose ID is `node`. Return 0 if nothing is known.

    The node's results in the ledger are preferred, then its running units, and then `_unpublished_pace`. A running
    unit that has reported no progress still gives a lower bound, because it takes at least as long as it has run.
    """
    share = job.facts.effort.shares.get(node)
    if share is not None and share.buckets:
        return share.seconds / share.buckets
    fallback = _unpublished_pace(job)
    for run in job.work.runs.values():
        if job.layout.is_post_processing(run.start):
            continue
        size = run.original_stop - run.start
        elapsed = now - run.started_at
        if run.fraction > 0:
            return elapsed / (run.fraction * size)
        if elapsed > 0:
            return max(fallback, elapsed / size)
    return fallback


def _unpublished_pace(job: Job) -> float:
    """The best estimate for this node while the ledger has no result of it."""
    return job.work.latest_pace or job.stealing.overtaken_pace or _pace_of_others(job)


def _pace_of_others(job: Job) -> float:
    return job.facts.effort.pace or job.stealing.peer_pace


def speed_of(job: Job, node: NodeId, now: float) -> float:
    """Return `pace_of` as buckets per second, or 0 if it is unknown."""
    return inverse(pace_of(job, node, now))


def delivery_speed(claim: WorkClaim, lanes: int = 1) -> float:
    """The buckets per second that a node renders, or that it can send if those are fewer."""
    return min(claim.speed * lanes, inverse(claim.sending_pace) or math.inf)


def seconds_to_end(job: Job, missing: int, node: NodeId, now: float) -> float | None:
    """Estimate the seconds that the nodes now working on the job need for `missing` buckets. `node` is this node.

    Return None if the job has ended or no working node has a known speed.
    """
    working = [claim for claim in job.replica.claims.values() if claim.activities or claim.uploads]
    speed = sum(delivery_speed(claim, claim.lanes) for claim in working)
    if job.work.runs:
        speed += speed_of(job, node, now) * max(1, len(job.work.active_runs()))
    if speed <= 0 or job.ended:
        return None
    arrivals = {
        upload.unit: left
        for claim in working
        for upload, left in pending_uploads(claim, now)
        if job.facts.missing.overlaps(*job.layout.span(upload.unit))
    }
    # If all that is missing is already being uploaded, the job ends no later than the last upload.
    is_rendered = 0 < missing <= sum(unit.size for unit in arrivals)
    return min(missing * inverse(speed), max(arrivals.values()) if is_rendered else math.inf)


def estimate_rendered(job: Job, run: Run, node: NodeId, now: float) -> float:
    """Estimate how many buckets of a running unit the engine has rendered.

    The estimate is the reported progress, plus the buckets that fit into the time since that report. If the engine
    has reported progress, the estimate is at most twice that. Nothing is added while the pace is unknown.
    """
    size = run.original_stop - run.start
    reported = run.fraction * size
    share = job.facts.effort.shares.get(node)
    if share is not None and share.buckets:
        pace = share.seconds / share.buckets
    else:
        pace = (run.progress_at - run.started_at) / reported if reported else _unpublished_pace(job)
    if run.queued or pace <= 0:
        return reported
    extrapolated = (now - run.progress_at) / pace
    return min(size, reported + (min(extrapolated, reported) if reported else extrapolated))


def unstarted_tail(job: Job, run: Run, node: NodeId, threads: int, now: float) -> Interval:
    """Return the tail of a running unit that the engine has not started, without the frame's post-processing.

    The engine renders buckets in ascending order, `threads` at a time. The tail of a progressive still's unit is
    always empty, because a sum that overlapped the thief's would be wasted as a whole.
    """
    if job.layout.is_progressive:
        return run.stop, run.stop
    begun = math.ceil(estimate_rendered(job, run, node, now)) + threads
    start, stop = job.layout.without_post_processing(run.start, run.stop)
    return min(stop, start + begun), stop


def seconds_for(job: Job, buckets: int, node: NodeId) -> float:
    """Estimate the seconds that this node (`node`) needs for `buckets`, from what it has rendered of the job. The
    estimate is infinite if it has rendered nothing."""
    share = job.facts.effort.shares.get(node, job.work.rendered)
    return share.seconds / share.buckets * buckets if share.buckets else math.inf


def seconds_left(job: Job, run: Run, node: NodeId, now: float) -> float:
    """Estimate the render time that a unit on this node (`node`) still needs, which is all of it for a queued unit.

    The estimate is infinite if the unit is overdue or nothing has been measured.
    """
    if run.is_overdue:
        return math.inf
    size = run.stop - run.start
    if job.layout.is_post_processing(run.start):
        total_seconds = job.facts.effort.post_processing_seconds or math.inf
    elif run.fraction > 0:
        total_seconds = (
            (run.progress_at - run.started_at) / (run.fraction * (run.original_stop - run.start)) * size
        )
    else:
        total_seconds = seconds_for(job, size, node)
    return total_seconds if run.queued else max(0.0, run.started_at + total_seconds - now)


def usual_pace(job: Job, node: NodeId) -> float:
    """Return the seconds per bucket from finished units only: the node's own if it has any, or else those of other
    nodes. Return 0 if there are none."""
    share = job.facts.effort.shares.get(node)
    return share.seconds / share.buckets if share is not None and share.buckets else _unpublished_pace(job)


def time_left(size: int, done: float, moved: float, age: float, pace: float) -> float:
    """Estimate the remaining seconds of a unit of `size` buckets that started `age` seconds ago.

    One estimate comes from the usual `pace`, and one from the unit's own progress: it had finished `done` buckets
    `moved` seconds after its start. The longer one is returned. A late unit is assumed to need as long again as it
    is late, which is why both take the absolute value.
    """
    by_usual = abs(pace * size - age)
    return max(by_usual, abs(moved / done * size - age)) if done > 0 else by_usual


def running_units(job: Job, claim: WorkClaim, now: float) -> Iterator[tuple[Unit, float]]:
    """Yield each unit that a claim reports as running, with the estimated seconds until it is rendered."""
    pace = inverse(claim.speed) or job.facts.effort.pace
    for activity in claim.activities:
        size, age = activity.unit.size, activity.age + now - claim.at
        yield activity.unit, time_left(size, activity.fraction * size, activity.age, age, pace)


def pending_uploads(claim: WorkClaim, now: float) -> Iterator[tuple[Upload, float]]:
    """The results that a node is sending over a slow link, and the seconds until each has arrived."""
    for upload in claim.uploads:
        yield upload, abs(upload.seconds_left - (now - claim.at))


def spare_positions(job: Job, node: NodeId, threads: int, now: float) -> int:
    """Count the positions that this node could give to a thief: unstarted work, and the tails of running units."""
    tails = (unstarted_tail(job, run, node, threads, now) for run in job.splittable_runs())
    return job.grantable().size + sum(stop - start for start, stop in tails)
