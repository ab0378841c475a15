"""The message about a frame that shows no progress, for the job's status and for the alert."""

from __future__ import annotations

from collections.abc import Iterator

from mesh.model.ids import NodeId, short
from mesh.model.stalls import NOTICE_SECONDS
from mesh.model.status import ENDED
from mesh.sched.view_types import ActivityView, JobView
from mesh.sched.views import Views


def stall_notice(activity: ActivityView) -> str:
    """The text stays the same while the frame is stalled, because a command that follows the job prints each new warning."""
    return (
        f"frame {activity.unit.frame} has shown no progress for over {NOTICE_SECONDS / 60:.0f} minutes, and is still running. "
        f"To set how long a frame may take, run `mesh edit {short(activity.job)} --frame-timeout 12h`"
    )


def stall_warnings(views: Views, view: JobView) -> Iterator[tuple[str, NodeId]]:
    """Yield each notice with its machine. Those of the job's parts are included, because a bake has no row of its own."""
    if view.state in ENDED:
        return
    for activity in view.activities:
        if activity.stalled_for:
            yield stall_notice(activity), activity.node
    for part in views.graph.parts(view.job):
        for activity in views.activities_of(part):
            if activity.stalled_for and (manifest := views.manifest(part)):
                yield f"in {manifest.name}, {stall_notice(activity)}", activity.node
