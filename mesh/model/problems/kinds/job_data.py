"""Jobs whose scene or frames are out of reach."""

# The subject and the facts go into the problem, even if the words do not use them.
# ruff: noqa: ARG001

from __future__ import annotations

from mesh.errors import marked
from mesh.model.problems.actions import JobRef
from mesh.model.problems.fix import Action, Fix, FixRole, advice
from mesh.model.problems.kind import Words, kind, with_proposals
from mesh.model.problems.problem import Outlook, Topic
from mesh.model.words import duration, plural


@kind("job-forgotten", Outlook.NEEDS_PERSON, Topic.WAITING)
def forgotten(job: JobRef) -> Words:
    """The job ended while this machine was off, and the others no longer have its frames."""
    sentence = "it ended while this machine was offline, and the others have forgotten it"
    return Words("Ended and forgotten while offline", sentence, (job.retry().offer("Render it again"),))


@kind("job-may-run-elsewhere", Outlook.NEEDS_PERSON, Topic.WAITING)
def may_run_elsewhere(job: JobRef) -> Words:
    """The job is another machine's, and no other machine has answered since this one started."""
    retry = job.for_anyone().retry().offer("Continue it here")
    return Words(
        "No other machine answers", "no other machine answers, and others may be rendering it", (retry,)
    )


@kind("job-files-missing", Outlook.NEEDS_PERSON, Topic.WAITING)
def files_missing(
    job: JobRef, *, frames: str, frame_count: int, files: str, file_count: int, submitter: str, asks: bool
) -> Words:
    """Frames need files that were not uploaded with the scene. With `asks`, the submitter's user must allow each upload."""
    what = "a file that was" if file_count == 1 else "files that were"
    then = (
        f"allow or refuse the upload on {submitter}"
        if asks
        else f"{submitter} uploads those that it can verify"
    )
    sentence = f"{frames} {'needs' if frame_count == 1 else 'need'} {what} not uploaded: {files}; {then}"
    details = job.command("files", role=FixRole.VIEWER).offer("See the files")
    installed = advice(
        "If such files are installed on each machine, add their folder to the template's `read` in mesh.toml there, and restart its node"
    )
    fixes = (details, installed) if asks else (details,)
    return Words(
        f"{plural(file_count, 'file')} not uploaded", sentence, fixes, with_proposals(sentence, (details,))
    )


@kind("job-scene-offline", Outlook.NEEDS_PERSON, Topic.WAITING)
def scene_offline(job: JobRef, *, submitter: str) -> Words:
    """The machine that submitted the job went off before another had the scene."""
    start = advice(f"Start {submitter}, which submitted it")
    return Words(f"Scene only on offline {submitter}", "no online machine has its scene", (start,))


@kind("job-scene-removed", Outlook.NEEDS_PERSON, Topic.WAITING)
def scene_removed(job: JobRef) -> Words:
    """The only machine that had the scene was removed from the farm."""
    sentence = "no online machine has its scene, and the one that submitted it was removed"
    again = advice("Submit the same scene again to let both jobs continue")
    return _scene_gone(sentence, again, job.cancel().offer_instead("cancel this one"))


@kind("job-scene-lost", Outlook.NEEDS_PERSON, Topic.WAITING)
def scene_lost(job: JobRef, *, submitter: str) -> Words:
    """The stored scene was damaged or evicted, and no online machine has a copy."""
    sentence = f"its scene was damaged on {submitter} or deleted there to free disk space, and no other online machine has it"
    again = advice(marked("Submit the same scene again with --update to let it continue"))
    return _scene_gone(sentence, again, job.cancel().offer("If you no longer have it, cancel the job"))


def _scene_gone(sentence: str, *fixes: Fix) -> Words:
    return Words("Scene is gone: submit it again", sentence, fixes)


@kind("job-frames-on-removed-machines", Outlook.NEEDS_PERSON, Topic.WAITING)
def frames_on_removed_machines(job: JobRef, *, count: int) -> Words:
    """Finished frames are only on machines that were removed from the farm."""
    sentence = f"{_frames_are(count)} only on machines that were removed"
    again = _retry(job).offer(f"Render {_those(count)} again")
    return Words(f"{plural(count, 'frame')} on removed machines", sentence, (again,))


@kind("job-frames-offline", Outlook.NEEDS_PERSON, Topic.WAITING)
def frames_offline(
    job: JobRef, returns: tuple[Fix, ...] = (), *, count: int, machines: str, away_seconds: float
) -> Words:
    """Finished frames are only on machines that are off, and are not rendered again unless somebody asks for it."""
    fixes = (
        *(returns or (bring_online(machines),)),
        _retry(job).offer_instead(f"render {_those(count)} again"),
    )
    return Words(_offline(count, machines), _only_on(count, machines, away_seconds), fixes)


@kind("job-frames-offline-irreplaceable", Outlook.NEEDS_PERSON, Topic.WAITING)
def frames_irreplaceable(
    job: JobRef, remedies: tuple[Fix, ...], *, count: int, machines: str, away_seconds: float, reasons: str
) -> Words:
    """Finished frames are only on machines that are off, and no online machine can render them again."""
    cause = f"no online machine can render {_those(count)} again: {reasons}"
    sentence = f"{_only_on(count, machines, away_seconds)}; {cause}"
    return Words(_offline(count, machines), sentence, remedies)


@kind("job-frames-offline-for-now", Outlook.PASSES, Topic.WAITING)
def frames_offline_for_now(
    job: JobRef, *, count: int, machines: str, away_seconds: float, seconds_left: float
) -> Words:
    """Finished frames are only on machines that are off. They are rendered again if those stay off."""
    sentence = f"{_only_on(count, machines, away_seconds)}; {_those(count)} will be rendered again"
    if seconds_left < 1:
        return Words(_offline(count, machines), sentence)
    at_once = _retry(job).offer(f"To skip the wait, render {_those(count)} again")
    return Words(_offline(count, machines), f"{sentence} in {duration(seconds_left)}", (at_once,))


def bring_online(machines: str) -> Fix:
    return advice(f"Bring {machines} back online")


def readmit(machines: str) -> Fix:
    """For machines that are running, and ask to be readmitted."""
    return advice(
        marked("{@readmit:Run `mesh readmit` on an admin's machine} to readmit {machines}", machines=machines)
    )


def _retry(job: JobRef) -> Action:
    """Any machine may give up waiting for offline frames."""
    return job.for_anyone().retry()


def _offline(count: int, machines: str) -> str:
    return f"{plural(count, 'frame')} offline on {machines}"


def _only_on(count: int, machines: str, away_seconds: float) -> str:
    return f"{_frames_are(count)} only on {machines}, away for {duration(away_seconds)}"


def _frames_are(count: int) -> str:
    return "a frame of it is" if count == 1 else f"{count} frames of it are"


def _those(count: int) -> str:
    return "that frame" if count == 1 else "those frames"
