"""Finds the frames that are late or show no progress, for the job's status and for the alert."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace

from mesh.model.ids import JobId, NodeId
from mesh.model.problems.actions import JobRef
from mesh.model.problems.kinds.job_results import frame_late, frame_stalled
from mesh.model.problems.problem import Problem
from mesh.model.status import ENDED
from mesh.node.status.job_context import JobContext
from mesh.sched.view_types import ActivityView, JobView
from mesh.sched.views import Views


def stall_notice(activity: ActivityView) -> str:
    """For an alert, which names the job and the machine itself."""
    job = JobRef(activity.job, "")
    return frame_stalled(job, job, frame=activity.unit.frame, machine="").message


def stalled_frames(context: JobContext, views: Views, view: JobView) -> Iterator[Problem]:
    for activity in _with_parts(views, view):
        if activity.stalled_for and (manifest := views.manifest(activity.job)):
            job = context.ref(view)
            rendered = replace(job, id=activity.job, name=manifest.name)
            yield frame_stalled(
                job, rendered, frame=activity.unit.frame, machine=context.node_name(activity.node)
            )


def late_frames(
    context: JobContext, views: Views, view: JobView, is_preparing: Callable[[NodeId], bool]
) -> Iterator[Problem]:
    """A stalled frame has a problem of its own, and a machine that still prepares has its stage to show."""
    if view.still:
        return
    activities = _with_parts(views, view)
    stalled = {(activity.job, activity.unit.frame) for activity in activities if activity.stalled_for}
    late: dict[tuple[JobId, int], list[ActivityView]] = {}
    for activity in activities:
        key = activity.job, activity.unit.frame
        if activity.is_late and key not in stalled and not is_preparing(activity.node):
            late.setdefault(key, []).append(activity)
    for (part, frame), attempts in sorted(late.items()):
        if manifest := views.manifest(part):
            job = context.ref(view)
            yield frame_late(
                job,
                replace(job, id=part, name=manifest.name),
                frame=frame,
                machines=tuple(sorted({context.node_name(attempt.node) for attempt in attempts})),
                minutes=max(1, int(min(attempt.age for attempt in attempts) // 60)),
                longest_seconds=views.longest_whole_frame(part),
                is_progressing=any(attempt.is_progressing for attempt in attempts),
            )


def _with_parts(views: Views, view: JobView) -> list[ActivityView]:
    """The activities of the job's parts are included, because a bake has no row of its own."""
    if view.state in ENDED:
        return []
    activities = list(view.activities)
    for part in views.graph.parts(view.job):
        activities += views.activities_of(part)
    return activities
