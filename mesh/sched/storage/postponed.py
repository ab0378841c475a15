"""Decides when a node tries again to fetch files for which its disk had no room."""

from __future__ import annotations

from collections.abc import Iterable

from mesh.sched.state.alarm import Alarm, AlarmKey
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.wire.copies import SceneCopied

_RETRY_SECONDS = 3.0
_MAX_POSTPONED_SECONDS = 60.0


def postpone(core: Core, job: Job, alarm: Alarm) -> None:
    """The disk has no room for the job's files yet. The submitter asks other nodes for copies, and earlier jobs try again sooner."""
    job.stored.postponed = alarm
    own = core.start_order(job)
    ahead = sum(
        core.start_order(one) < own
        for one in (core.jobs if job.replica.is_dormant else core.awake).values()
        if not one.ended
    )
    core.wake((alarm, job.id), core.now + min(_MAX_POSTPONED_SECONDS, _RETRY_SECONDS * (1 + ahead)))
    if job.submitter in core.peers and (job.stored.scene_askers or job.stored.parts.asked):
        core.send(job.submitter, SceneCopied(job.id, copied=False))


def retry_first(core: Core, jobs: Iterable[Job]) -> None:
    """A job has ended, was edited or may start, so the first of these that is postponed may be needed now."""
    alarms: dict[AlarmKey, tuple[int, ...]] = {
        (alarm, job.id): core.start_order(job)
        for job in jobs
        if (alarm := job.stored.postponed)
        and core.waiting_for((alarm, job.id))
        and not (job.ended or job.paused)
    }
    if alarms:
        core.wake(min(alarms, key=alarms.__getitem__), core.now)
