"""The message about a frame that shows no progress, for the job's status and for the alert."""

from __future__ import annotations

from mesh.model.ids import short
from mesh.model.stalls import NOTICE_SECONDS
from mesh.sched.view_types import ActivityView, JobView


def stall_notice(view: JobView, activity: ActivityView) -> str:
    """The text stays the same while the frame is stalled, because a command that follows the job prints each new warning."""
    return (
        f"frame {activity.unit.frame} has shown no progress for over {NOTICE_SECONDS / 60:.0f} minutes, and is still running. "
        f"To set how long a frame may take, run: mesh edit {short(view.job)} --frame-timeout 12h"
    )
