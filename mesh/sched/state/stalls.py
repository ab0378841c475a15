"""The stall rule (`mesh/model/stalls.py`) with this node's settings and with what it knows of a job."""

from __future__ import annotations

from mesh.model.stalls import PROGRESS_SECONDS, StallLimits, late_after, stall_limits
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.work import Run
from mesh.wire.fields import MAX_SECONDS


def longest_frame(job: Job) -> float:
    """A node that does not keep the ledger hears this from a keeper."""
    return max(job.facts.longest_frame, job.replica.summary_longest_frame)


def longest_whole_frame(job: Job) -> float:
    """Return 0 while only pieces of a frame are done. One piece may be empty sky, and says little about the others."""
    has_frame = job.facts.frames_done or job.replica.summary_done >= job.layout.buckets
    return longest_frame(job) if has_frame else 0.0


def limits_of(core: Core, job: Job, *, is_audit: bool = False) -> StallLimits:
    """The frame timeout does not end an audit, which therefore has the limits of a job without one."""
    config = core.config
    return stall_limits(
        config.progress_seconds,
        0 if is_audit else job.controls.frame_timeout,
        longest_frame(job),
        config.notice_seconds,
        config.computing_seconds,
    )


def is_late(job: Job, age: float, *, is_overdue: bool) -> bool:
    """With a frame timeout, the user has decided how long a frame may take."""
    return not job.controls.frame_timeout and (is_overdue or age >= late_after(longest_whole_frame(job)))


def is_progressing(core: Core, run: Run) -> bool:
    """It is false for a young run, whose start would count as progress."""
    is_old = core.now - run.started_at > PROGRESS_SECONDS
    return is_old and run.fraction > 0 and not run.clock.has_not_progressed_for(PROGRESS_SECONDS, core.now)


def stalled_for(core: Core, job: Job, run: Run) -> float:
    """Return the seconds without progress, if the user should be notified of them. Otherwise return 0."""
    if (
        run.queued
        or run.rendered
        or not run.clock.has_not_progressed_for(limits_of(core, job).notice, core.now)
    ):
        return 0.0
    return min(core.now - run.clock.progressed_at, MAX_SECONDS)
