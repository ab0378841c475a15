"""Makes a problem of what a request waits for, or of why it was refused."""

from __future__ import annotations

from mesh.model.blockers import Blocker, BlockerCause
from mesh.model.problems.actions import JobRef
from mesh.model.problems.kinds import requests as kinds
from mesh.model.problems.problem import Problem
from mesh.model.requests import BlockerKind, RequestState
from mesh.services.requests.request import Request


def waiting_problem(request: Request) -> Problem | None:
    job, blocker = JobRef(request.job, request.name), request.blocker
    if blocker is None:
        return kinds.inspecting(job) if request.is_open else None
    return _of_cause(job, blocker) or _of_kind(job, blocker)


def refusal(request: Request) -> Problem | None:
    if request.state is not RequestState.FAILED or request.outcome is None:
        return None
    return kinds.refused(JobRef(request.job, request.name), reason=request.outcome.reason.rstrip("."))


def _of_cause(job: JobRef, blocker: Blocker) -> Problem | None:
    before = blocker.job and JobRef(blocker.job, blocker.name)
    match blocker.cause:
        case BlockerCause.PAUSED_JOB if before:
            return kinds.after_paused(job, before=before)
        case BlockerCause.BLOCKED_JOB if before:
            return kinds.after_blocked(job, before=before)
        case BlockerCause.FAILED_JOB | BlockerCause.CANCELLED_JOB if before:
            return kinds.after_stopped(
                job, before=before, has_failed=blocker.cause is BlockerCause.FAILED_JOB
            )
        case BlockerCause.DELETED_JOB:
            return kinds.after_deleted(job)
        case BlockerCause.ABSENT_DRIVE:
            return kinds.drive_absent(job, mount=blocker.name)
        case BlockerCause.OTHER_DRIVE:
            return kinds.other_drive(job, mount=blocker.name)
        case BlockerCause.SILENT_DRIVE:
            return kinds.drive_silent(job, mount=blocker.name)
        case BlockerCause.LETTER_CASE:
            return kinds.file_misnamed(job, reason=blocker.message)
        case BlockerCause.SCENE_TOO_LARGE:
            return kinds.scene_too_large(job, reason=blocker.message)
        case BlockerCause.OTHER_ERROR:
            return kinds.cannot_start(job, reason=blocker.message)
        case BlockerCause.JOB_FILE:
            return kinds.job_file(job, reason=blocker.message)
    return None


def _of_kind(job: JobRef, blocker: Blocker) -> Problem:
    match blocker.kind:
        case BlockerKind.FILES:
            return kinds.files_awaited(job, reason=blocker.message)
        case BlockerKind.DISK_SPACE:
            return kinds.no_space(job, reason=blocker.message)
        case BlockerKind.ERROR:
            return kinds.cannot_start(job, reason=blocker.message)
    return kinds.queued(job, reason=blocker.message)
