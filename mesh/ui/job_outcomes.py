"""What commands and the status view report after they have acted on a job."""

from __future__ import annotations

import time

from mesh.api.bodies.core import JobAction
from mesh.model.controls import start_in_words
from mesh.model.problems.kinds.job_data import frames_offline, frames_offline_for_now
from mesh.model.status import JobState, JobStatus
from mesh.model.status_problems import ref_of
from mesh.model.words import plural
from mesh.ui.job_commands import job_command, open_command

_FOR_OFFLINE_NODES = (frames_offline.name, frames_offline_for_now.name)


def action_outcome(action: JobAction, job: JobStatus) -> str:
    """`job` is the status from before the action."""
    describe = {
        JobAction.CANCEL: _cancelled,
        JobAction.PAUSE: _paused,
        JobAction.RESUME: _resumed,
        JobAction.RETRY: _again,
    }
    return f"{job.name} ({job.short}) {describe[action](job)}"


def _paused(job: JobStatus) -> str:
    return f"is paused. Resume it with: {job_command(job, 'resume')}"


def _again(job: JobStatus) -> str:
    if job.movie and job.movie.state is JobState.FAILED:
        return "is being encoded again."
    if not job.frames_failed and job.machines and any(fix.action == "retry" for fix in job.machines.fixes):
        return "is tried again on the machines that had given it up."
    if not job.frames_failed:
        return "has no failed frames, and no longer waits for offline nodes."
    waited = any(problem.kind in _FOR_OFFLINE_NODES for problem in job.problems)
    also = ", and no longer waits for offline nodes" if waited else ""
    return f"is retrying {plural(job.frames_failed, 'failed frame')}{also}."


def _resumed(job: JobStatus) -> str:
    text = "has resumed."
    if job.start_ms > time.time() * 1000:
        text = f"has resumed, and starts at {start_in_words(job.start_ms)}."
    if job.scouting and not job.scouting.finished:
        text += f" It will pause after its scout frames. Skip that pause with: {ref_of(job).lift('scout').placed_command}"
    return text


def _cancelled(job: JobStatus) -> str:
    if not job.frames_done:
        return "is cancelled."
    return f"is cancelled. Frames already rendered can still be collected: {open_command(job, 'collect')}"
