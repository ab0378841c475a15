"""How many samples of a progressive still a node renders before it sends their sum."""

from __future__ import annotations

from mesh.sched.ledger.intervals import Interval
from mesh.sched.ledger.sums import SumFacts
from mesh.sched.state.estimates import inverse
from mesh.sched.state.job import Job

_MIN_SECONDS = 1.0
"""A shorter unit would cost more to store and merge than it gains."""


def unit_seconds(job: Job, facts: SumFacts) -> float:
    """Return how long the next unit may take. 0 asks for a first picture as soon as possible.

    Units grow to the sync interval, because the first samples improve a picture the most. They grow beyond it while this
    node's sums pile up, so a slow link or a busy merger costs fewer updates instead of idle time.
    """
    rendered, interval = job.work.rendered, facts.session.limits.sync_interval
    if not rendered.buckets:
        return 0.0
    seconds = min(interval, max(_MIN_SECONDS, 2 * rendered.seconds)) * (1 << max(0, job.sampling.backlog - 1))
    return min(seconds, job.controls.frame_timeout / 2 or seconds)


def time_left(job: Job, now: float) -> float | None:
    """Return the seconds until a still's time limit by this node's count, or None without one. Only a keeper stops it."""
    state, limit = job.sampling, job.sums and job.sums.session.limits.time_limit
    if not limit:
        return None
    return limit - state.seconds - (0.0 if state.counted_at is None else now - state.counted_at)


def next_samples(job: Job, facts: SumFacts, owned: Interval) -> Interval:
    """Return the next unit from the front of `owned`. A running unit cannot be stolen, so units shrink towards the end."""
    (start, stop), step = owned, job.layout.step
    # An average would include the time that the first unit took to prepare.
    speed = inverse(job.work.latest_pace)
    count = min(unit_seconds(job, facts) * speed, max(_MIN_SECONDS * speed, job.work.owned.size / 2))
    return start, min(stop, max(int(start + count) // step, start // step + 1) * step)


def final_stop(job: Job, facts: SumFacts, start: int) -> int:
    """Return where a running unit must end once the still has stopped. It keeps the samples that it has finished.

    A unit may complete its first sample. Inside a step, that takes as long as the whole step up to there, so it is worth
    the wait only if the still would otherwise gain nothing from being continued.
    """
    has_gained = any(chosen.fact.epoch == facts.session.epoch for chosen in facts.chosen)
    return start if start % job.layout.step and has_gained else start + 1
