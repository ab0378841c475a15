"""How far a job is, and whether the scheduler's estimate of its remaining time is good enough to show."""

from __future__ import annotations

from dataclasses import replace

from mesh.model.queues import QueueStatus
from mesh.model.status import ENDED
from mesh.sched.view_types import JobView

MIN_PROGRESS = 0.2
"""Other programs prepare a frame for an unknown time, and a graphics card reports its samples in large batches. Less
progress than this therefore says little about the frame's duration."""
_LONG_SECONDS = 5.0
"""The end of a frame that has run for longer cannot be predicted to the second. It may stay at 100 % while it is saved."""


def fraction_done(view: JobView) -> float:
    """Return 0 to 1, including running units. Those of a progressive still count samples, and not buckets."""
    if view.still:
        return view.still.fraction
    running = (
        0.0 if view.state in ENDED else running_work(view)
    )  # other nodes may not have reported their end yet
    return min(1.0, (view.buckets_done + running) / view.buckets_total)


def running_work(view: JobView) -> float:
    return sum(activity.fraction * activity.unit.size for activity in view.activities)


def time_left(view: JobView) -> float | None:
    """Return the seconds, or None while there is no evidence."""
    return _with_late_frames(view, _at_usual_pace(view))


def queue_of(view: JobView) -> QueueStatus | None:
    """Views show the queue's estimate if the job has none, so late frames count for it too."""
    if view.queue is None:
        return None
    return replace(view.queue, seconds_left=_with_late_frames(view, view.queue.seconds_left))


def _with_late_frames(view: JobView, estimate: float | None) -> float | None:
    """A late frame is assumed to need as long again as it is late. Nobody knows when a stalled one ends, or one that
    is so late that it may hang."""
    if estimate is None or view.still or not view.activities:
        return estimate
    if any(activity.stalled_for for activity in view.activities):
        return None
    paces = {share.node: share.seconds / share.buckets for share in view.shares if share.buckets}
    if any(activity.is_late and activity.age > estimate for activity in view.activities):
        return None
    for activity in view.activities:
        if pace := paces.get(activity.node):
            estimate = max(estimate, activity.age - pace * activity.unit.size)
    is_long = any(activity.age > _LONG_SECONDS for activity in view.activities)
    return None if is_long and estimate < 1 else estimate


def _at_usual_pace(view: JobView) -> float | None:
    under_way = running_work(view)
    if view.eta is None or not (view.buckets_done or under_way):
        return None
    if view.still or not view.manifest.picture.files:
        return view.eta
    if not (
        _has_measured_node(view) or any(activity.fraction >= MIN_PROGRESS for activity in view.activities)
    ):
        return None
    missing = max(1, view.buckets_total - view.buckets_done - view.buckets_failed)
    return view.eta * (1 - under_way / missing) if under_way < missing else view.eta


def _has_measured_node(view: JobView) -> bool:
    """Whether a node that is working on the job has finished some of it."""
    if not (view.shares and view.activities):  # this node may know only the totals
        return view.buckets_done > 0
    return not {share.node for share in view.shares if share.buckets}.isdisjoint(
        activity.node for activity in view.activities
    )
