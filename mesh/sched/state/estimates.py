"""How fast work goes and what is still untouched: estimates from what was measured so far."""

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

_FASTEST = 1e9


def inverse(rate: float) -> float:
    """Seconds a bucket of buckets a second, and the reverse; 0, which is unknown, of 0. Others may say that a node does next
    to nothing, or takes next to no time."""
    return min(1.0 / rate, _FASTEST) if rate > 0 else 0.0


def pace_of(job: Job, node: NodeId, now: float) -> float:
    """Seconds a bucket takes on `node`, which is this node where runs matter; 0 while nobody knows.

    Measured results of the node come first, then its running units, then what others need. A unit that shows
    no progress still says that it takes at least the time that it has taken.
    """
    share = job.facts.effort.shares.get(node)
    if share is not None and share.buckets:
        return share.seconds / share.buckets
    others = _unpublished_pace(job)
    for run in job.work.runs.values():
        if job.layout.is_last_step(run.start):
            continue
        size = run.begun_stop - run.start
        elapsed = now - run.began
        if run.fraction > 0:
            return elapsed / (run.fraction * size)
        if elapsed > 0:
            return max(others, elapsed / size)
    return others


def _unpublished_pace(job: Job) -> float:
    """The best estimate for this node while the ledger has no result of it."""
    return job.work.latest_pace or job.trade.overtaken_pace or _pace_of_others(job)


def _pace_of_others(job: Job) -> float:
    return job.facts.effort.pace or job.trade.heard_pace


def speed_of(job: Job, node: NodeId, now: float) -> float:
    """Buckets a second; 0 while unknown."""
    return inverse(pace_of(job, node, now))


def delivery_speed(claim: WorkClaim, lanes: int = 1) -> float:
    """The buckets per second that a node renders, or that it can send if those are fewer."""
    return min(claim.speed * lanes, inverse(claim.sending_pace) or math.inf)


def seconds_to_end(job: Job, missing: int, node: NodeId, now: float) -> float | None:
    """What so many buckets take the nodes that are at work on the job now, `node` being this one; None where none is."""
    working = [claim for claim in job.replica.claims.values() if claim.activities or claim.uploads]
    speed = sum(delivery_speed(claim, claim.lanes) for claim in working)
    if job.work.runs:
        speed += speed_of(job, node, now) * max(1, len(job.work.begun()))
    if speed <= 0 or job.ended:
        return None
    arrivals = {
        upload.unit: left
        for claim in working
        for upload, left in sending_of(claim, now)
        if job.facts.missing.meets(*job.layout.span(upload.unit))
    }
    is_rendered = 0 < missing <= sum(unit.size for unit in arrivals)
    return min(missing * inverse(speed), max(arrivals.values()) if is_rendered else math.inf)


def rendered_of(job: Job, run: Run, node: NodeId, now: float) -> float:
    """Buckets of a unit that its engine has probably rendered: those that it reported, and as many more as fit into the
    time since then, up to twice what it reported if it reports at all. 0 while nobody knows how long a bucket takes."""
    size = run.begun_stop - run.start
    told = run.fraction * size
    share = job.facts.effort.shares.get(node)
    if share is not None and share.buckets:
        pace = share.seconds / share.buckets
    else:
        pace = (run.moved - run.began) / told if told else _unpublished_pace(job)
    if run.queued or pace <= 0:
        return told
    since = (now - run.moved) / pace
    return min(size, told + (min(since, told) if told else since))


def untouched(job: Job, run: Run, node: NodeId, threads: int, now: float) -> Interval:
    """The back of a running unit that its engine has surely not begun, without the frame's last step: buckets are rendered
    in ascending order, `threads` of them at once. Running samples are never taken, because a sum that overlapped
    the thief's would be wasted as a whole."""
    if job.layout.is_progressive:
        return run.stop, run.stop
    begun = math.ceil(rendered_of(job, run, node, now)) + threads
    start, stop = job.layout.without_last_step(run.start, run.stop)
    return min(stop, start + begun), stop


def seconds_for(job: Job, buckets: int, node: NodeId) -> float:
    """What `node`, which is this one, needs for so many by what it has rendered; infinite while that is nothing."""
    share = job.facts.effort.shares.get(node, job.work.rendered)
    return share.seconds / share.buckets * buckets if share.buckets else math.inf


def seconds_left(job: Job, run: Run, node: NodeId, now: float) -> float:
    """Until a unit of `node`, which is this one, is rendered, once it is begun; infinite while nobody knows."""
    if run.is_overdue:
        return math.inf
    size = run.stop - run.start
    if job.layout.is_last_step(run.start):
        whole = job.facts.effort.last_step or math.inf
    elif run.fraction > 0:
        whole = (run.moved - run.began) / (run.fraction * (run.begun_stop - run.start)) * size
    else:
        whole = seconds_for(job, size, node)
    return whole if run.queued else max(0.0, run.began + whole - now)


def usual_pace(job: Job, node: NodeId) -> float:
    """Seconds a bucket by results alone: the node's own, else those of others; 0 while there are none."""
    share = job.facts.effort.shares.get(node)
    return share.seconds / share.buckets if share is not None and share.buckets else _unpublished_pace(job)


def time_left(size: int, done: float, moved: float, age: float, pace: float) -> float:
    """Seconds that a unit of `size` buckets, begun `age` seconds ago, will take at least. It had `done` of them
    after `moved` seconds; buckets usually take `pace` seconds: by its own progress or by what is usual,
    whichever is longer. What is overdue is believed to stay so for as long again."""
    by_usual = abs(pace * size - age)
    return max(by_usual, abs(moved / done * size - age)) if done > 0 else by_usual


def under_way(job: Job, claim: WorkClaim, now: float) -> Iterator[tuple[Unit, float]]:
    """Units that a node is at, and the seconds until each is rendered: by what it said in its claim."""
    pace = inverse(claim.speed) or job.facts.effort.pace
    for activity in claim.activities:
        size, age = activity.unit.size, activity.age + now - claim.at
        yield activity.unit, time_left(size, activity.fraction * size, activity.age, age, pace)


def sending_of(claim: WorkClaim, now: float) -> Iterator[tuple[Upload, float]]:
    """The results that a node is sending over a slow link, and the seconds until each has arrived."""
    for upload in claim.uploads:
        yield upload, abs(upload.seconds_left - (now - claim.at))


def spare_of(job: Job, node: NodeId, threads: int, now: float) -> int:
    """Positions that this node has not begun and might give away."""
    tails = (untouched(job, run, node, threads, now) for run in job.to_cut())
    return job.lendable().size + sum(stop - start for start, stop in tails)
