"""Reads and changes the problems in a job's status. These are not methods, because those of `JobStatus` are public for ever."""

from __future__ import annotations

from dataclasses import replace

from mesh.model.ids import JobId
from mesh.model.problems.actions import JobRef
from mesh.model.problems.kinds.job_dependencies import input_failed, replaced_input_failed
from mesh.model.problems.problem import Problem, Topic, message_of, worst_first
from mesh.model.status import JobStatus
from mesh.model.verdict import Verdict


def ref_of(job: JobStatus) -> JobRef:
    """The job as the subject of a problem. An older node shows only through `steered_on` that a job is not its own."""
    is_own = not (job.submitted_elsewhere or job.steered_on)
    return JobRef(JobId(bytes.fromhex(job.job)), job.name, job.steered_on, is_own)


def problem_of(job: JobStatus, topic: Topic) -> Problem | None:
    return next((problem for problem in job.problems if problem.topic == topic), None)


def with_problem(job: JobStatus, topic: Topic, problem: Problem | None) -> JobStatus:
    """Replace or remove the problem of a topic, together with the field that holds its message."""
    others = [other for other in job.problems if other.topic != topic]
    status = replace(job, problems=worst_first([*others, problem] if problem else others))
    match topic:
        case Topic.WAITING:
            return replace(status, waiting=message_of(problem))
        case Topic.DELIVERY:
            return replace(status, delivery_waiting=message_of(problem))
        case Topic.OUTDATED:
            return replace(status, outdated=message_of(problem))
    return status


def is_obsolete(job: JobStatus) -> bool:
    """Nobody needs to mend the frames of a job that is cancelled, or that another has replaced."""
    return job.verdict in (Verdict.CANCELLED, Verdict.REPLACED, Verdict.RESUBMITTED)


def without_obsolete_problems(job: JobStatus) -> JobStatus:
    if not (job.problems and is_obsolete(job)):
        return job
    if job.verdict is Verdict.REPLACED and any(problem.kind == input_failed.name for problem in job.problems):
        job = _waiting_for(job, replaced_input_failed(ref_of(job)))
    kept = (problem for problem in job.problems if problem.topic not in (Topic.FRAMES, Topic.OUTDATED))
    return replace(job, problems=tuple(kept))


def _waiting_for(job: JobStatus, problem: Problem) -> JobStatus:
    """A movie has the message in its own record, because the wait is that of its segments."""
    changed = with_problem(job, Topic.WAITING, problem)
    if job.movie is None:
        return changed
    return replace(changed, waiting=job.waiting, movie=replace(job.movie, waiting=problem.message))
