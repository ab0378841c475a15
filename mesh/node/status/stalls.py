"""Finds the frames that show no progress, for the job's status and for the alert."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from mesh.model.problems.actions import JobRef
from mesh.model.problems.kinds.job_results import frame_stalled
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
    """Those of the job's parts are included, because a bake has no row of its own."""
    if view.state in ENDED:
        return
    activities = list(view.activities)
    for part in views.graph.parts(view.job):
        activities += views.activities_of(part)
    for activity in activities:
        if activity.stalled_for and (manifest := views.manifest(activity.job)):
            job = context.ref(view)
            rendered = replace(job, id=activity.job, name=manifest.name)
            yield frame_stalled(
                job, rendered, frame=activity.unit.frame, machine=context.node_name(activity.node)
            )
