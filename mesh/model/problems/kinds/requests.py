"""Requests that are not jobs yet."""

# The subject and the facts go into the problem, even if the words do not use them.
# ruff: noqa: ARG001

from __future__ import annotations

from mesh.errors import marked
from mesh.model.problems.actions import JobRef, look_at
from mesh.model.problems.fix import Fix, advice
from mesh.model.problems.kind import Words, kind
from mesh.model.problems.kinds.job_dependencies import start_anyway
from mesh.model.problems.local_actions import accept_drive, delete, forget_drive
from mesh.model.problems.problem import Outlook, Topic


@kind("request-queued", Outlook.PASSES, Topic.WAITING, is_routine=True)
def queued(job: JobRef, *, reason: str) -> Words:
    """The request waits for a job, an earlier request or this machine's node."""
    return Words("Waits for its turn", reason)


@kind("request-inspecting", Outlook.PASSES, Topic.WAITING, is_routine=True)
def inspecting(job: JobRef) -> Words:
    """The node is reading the request's scene."""
    return Words("Inspecting the scene", "inspecting the scene")


@kind("request-files-awaited", Outlook.PASSES, Topic.WAITING)
def files_awaited(job: JobRef, *, reason: str) -> Words:
    """The request was told to wait for its files, and some are missing or still changing."""
    return Words(
        "Waits for its files",
        reason,
        (
            job.cancel().offer("If the files will not arrive, cancel it"),
            advice(
                "If a name is mistyped, this does not pass: correct it, and save the job file or submit it again"
            ),
        ),
        reason,
    )


@kind("request-file-misnamed", Outlook.NEEDS_PERSON, Topic.WAITING)
def file_misnamed(job: JobRef, *, reason: str) -> Words:
    """A file that the request waits for exists under a name that differs only in letter case."""
    fixes = (advice("Rename it, and the job starts by itself"), job.cancel().offer_instead("cancel the job"))
    return Words("A file's name has the wrong case", reason, fixes)


@kind("request-no-space", Outlook.PASSES, Topic.WAITING)
def no_space(job: JobRef, *, reason: str) -> Words:
    """The request's scene does not fit on this machine's disk until other jobs have ended."""
    return Words("Waits for disk space", reason)


@kind("request-scene-too-large", Outlook.NEEDS_PERSON, Topic.WAITING)
def scene_too_large(job: JobRef, *, reason: str) -> Words:
    """The request's scene would not fit on this machine's disk even if every other job had ended."""
    sentence = f"it cannot start, and waiting for other jobs will not help: {reason}"
    return Words("Its scene is too large for the disk", sentence, _repair_or_cancel(job), sentence)


@kind("request-cannot-start", Outlook.NEEDS_PERSON, Topic.WAITING)
def cannot_start(job: JobRef, *, reason: str) -> Words:
    """The last attempt to start the request has failed. The node tries again."""
    return Words("Cannot start", reason, _repair_or_cancel(job), reason)


@kind("request-job-file", Outlook.NEEDS_PERSON, Topic.WAITING)
def job_file(job: JobRef, *, reason: str) -> Words:
    """A shot of a watched job file waits until that file is saved again or put back."""
    fixes = (advice("Save the job file again"), delete(job).offer_instead("delete this job"))
    return Words("Its job file must be saved again", reason, fixes, reason)


@kind("request-refused", Outlook.NEVER)
def refused(job: JobRef, *, reason: str) -> Words:
    """The request was refused before it became a job."""
    fixes = (advice("Fix that, and submit it again"), delete(job).offer("Remove it from the list"))
    return Words("Refused", f"it was refused: {reason}", fixes)


def _repair_or_cancel(job: JobRef) -> tuple[Fix, ...]:
    return advice("Fix that, and it starts by itself"), job.cancel().offer_instead("cancel it")


@kind("request-after-paused", Outlook.NEEDS_PERSON, Topic.WAITING, is_routine=True)
def after_paused(job: JobRef, *, before: JobRef) -> Words:
    """The request starts after a job that is paused."""
    sentence = f"it starts when {before.name} is done, but that job is paused"
    return Words(
        f"Waits for paused job {before.name}", sentence, (before.resume().offer("Resume it"),), sentence
    )


@kind("request-after-blocked", Outlook.NEEDS_PERSON, Topic.WAITING)
def after_blocked(job: JobRef, *, before: JobRef) -> Words:
    """The request starts after a job that cannot finish until somebody acts."""
    sentence = f"it starts when {before.name} is done and its frames are written, but that job is held up"
    details = look_at("show", before.short).offer("See why")
    return Words(f"Held up by {before.name}", sentence, (details, start_anyway(job)))


@kind("request-after-stopped", Outlook.NEEDS_PERSON, Topic.WAITING)
def after_stopped(job: JobRef, *, before: JobRef, has_failed: bool) -> Words:
    """The request starts after a job that has failed or was cancelled. A later version of that shot also releases it."""
    ended, state = ("has failed", "failed") if has_failed else ("was cancelled", "cancelled")
    sentence = (
        f"it waits for {before.name}, which {ended}. It starts when {before.name} has been rendered again"
    )
    again = marked("Repeat the command that submitted {name}, with --update", name=before.name)
    fixes = (advice(again), start_anyway(job))
    return Words(f"Waits for {state} job {before.name}", sentence, fixes, _with_start_anyway(sentence, job))


@kind("request-after-deleted", Outlook.NEVER, Topic.WAITING)
def after_deleted(job: JobRef) -> Words:
    """The request starts after a job that was deleted or has expired."""
    sentence = "it cannot start, because a job that it comes after was deleted or has expired"
    return Words("Waits for a deleted job", sentence, (start_anyway(job),), _with_start_anyway(sentence, job))


def _with_start_anyway(sentence: str, job: JobRef) -> str:
    return f"{sentence}. To start it anyway, run `{start_anyway(job).command}`"


@kind("request-drive-absent", Outlook.NEEDS_PERSON, Topic.WAITING)
def drive_absent(job: JobRef, *, mount: str) -> Words:
    """The request needs a drive that is not mounted."""
    sentence = f"it starts when the drive at {mount} is mounted"
    forget = forget_drive(mount).offer("If its files have moved to another disk for good, forget the drive")
    message = f"{sentence}. If its files have moved to another disk for good, run: {forget.command}"
    return Words(f"Drive not mounted: {mount}", sentence, (advice("Mount the drive"), forget), message)


@kind("request-other-drive", Outlook.NEEDS_PERSON, Topic.WAITING)
def other_drive(job: JobRef, *, mount: str) -> Words:
    """Another drive is mounted in place of the one that the request needs."""
    sentence = f"it starts when its drive is back at {mount}, where another drive is now"
    accept = accept_drive(mount).offer_instead("use the drive that is there now")
    message = f"{sentence}. To use that one instead, run: {accept.command}"
    return Words(f"Wrong drive at {mount}", sentence, (advice("Mount its own drive"), accept), message)


@kind("request-drive-silent", Outlook.NEEDS_PERSON, Topic.WAITING)
def drive_silent(job: JobRef, *, mount: str) -> Words:
    """The drive of the request's scene or destination has not answered for over a minute. `mount` is empty if a link leads to it."""
    drive = f"the drive at {mount}" if mount else "the drive of its scene or its output folder"
    check = advice("Check its cable or its server, and the job starts by itself")
    return Words("Its drive does not respond", f"{drive} has not answered for over a minute", (check,))
