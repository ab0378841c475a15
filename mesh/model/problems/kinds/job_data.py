"""Jobs whose scene or frames are out of reach."""

# The subject and the facts go into the problem, even if the words do not use them.
# ruff: noqa: ARG001

from __future__ import annotations

from mesh.model.problems.actions import JobRef
from mesh.model.problems.fix import Fix, FixRole, Remedy, advice
from mesh.model.problems.kind import Words, kind
from mesh.model.problems.problem import Outlook, Topic
from mesh.model.words import duration, plural


@kind("job-forgotten", Outlook.NEEDS_PERSON, Topic.WAITING)
def forgotten(job: JobRef) -> Words:
    """The job ended while this machine was off, and the others no longer have its frames."""
    sentence = "it ended while this node was offline, and the other nodes have forgotten it"
    return Words("Ended and forgotten while offline", sentence, (job.retry().offer("Render it again"),))


@kind("job-may-run-elsewhere", Outlook.NEEDS_PERSON, Topic.WAITING)
def may_run_elsewhere(job: JobRef) -> Words:
    """The job is another machine's, and no other machine has answered since this one started."""
    retry = job.for_anyone().retry().offer("Continue it here")
    return Words(
        "No other machine answers", "no other node answers, and others may be rendering it", (retry,)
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
    message = f"{sentence}; see: {details.placed_command}"
    return Words(f"{plural(file_count, 'file')} not uploaded", sentence, (details,), message)


@kind("job-scene-offline", Outlook.NEEDS_PERSON, Topic.WAITING)
def scene_offline(job: JobRef, *, submitter: str) -> Words:
    """The machine that submitted the job went off before another had the scene."""
    start = advice(f"Bring back {submitter}, which submitted it")
    return Words(f"Its scene is only on {submitter}", "no online node has its scene", (start,))


@kind("job-scene-removed", Outlook.NEEDS_PERSON, Topic.WAITING)
def scene_removed(job: JobRef) -> Words:
    """The only machine that had the scene was removed from the farm."""
    sentence = "no online node has its scene, and the node that submitted it was removed"
    again = advice("Submit the same scene again to let both jobs continue")
    return _scene_gone(sentence, again, job.cancel().offer("Cancel this one"))


@kind("job-scene-lost", Outlook.NEEDS_PERSON, Topic.WAITING)
def scene_lost(job: JobRef, *, submitter: str) -> Words:
    """The stored scene was damaged or evicted, and no online machine has a copy."""
    sentence = f"its scene was damaged on {submitter} or deleted there to free disk space, and no other online node has it"
    again = advice("Submit the same scene again with --update to let it continue")
    return _scene_gone(sentence, again, job.cancel().offer("Cancel it"))


def _scene_gone(sentence: str, again: Fix, cancel: Fix) -> Words:
    message = f"{sentence}; {again.proposal}, or {cancel.proposal}"
    return Words("Its scene must be submitted again", sentence, (again, cancel), message)


@kind("job-frames-on-removed-machines", Outlook.NEEDS_PERSON, Topic.WAITING)
def frames_on_removed_machines(job: JobRef, *, count: int) -> Words:
    """Finished frames are only on machines that were removed from the farm."""
    sentence = f"{_frames_are(count)} only on nodes that were removed"
    return Words(f"{plural(count, 'frame')} on removed machines", sentence, (_render_again(job, count),))


@kind("job-frames-offline", Outlook.NEEDS_PERSON, Topic.WAITING)
def frames_offline(job: JobRef, *, count: int, machines: str, away_seconds: float) -> Words:
    """Finished frames are only on machines that are off, and are not rendered again unless somebody asks for it."""
    sentence, again = _only_on(count, machines, away_seconds), _render_again(job, count)
    message = f"{sentence}; {_BRING_BACK.proposal}, or {again.proposal}"
    return Words(f"{plural(count, 'frame')} only on {machines}", sentence, (_BRING_BACK, again), message)


@kind("job-frames-offline-irreplaceable", Outlook.NEEDS_PERSON, Topic.WAITING)
def frames_irreplaceable(
    job: JobRef, remedy: Remedy, *, count: int, machines: str, away_seconds: float, reasons: str
) -> Words:
    """Finished frames are only on machines that are off, and no online machine can render them again."""
    held = _only_on(count, machines, away_seconds)
    cause = f"no online node can render {_those(count)} again: {reasons}"
    message = f"{held}; {_BRING_BACK.proposal}, because {cause}{remedy.words}"
    short = f"{plural(count, 'frame')} only on {machines}"
    return Words(short, f"{held}; {cause}", (_BRING_BACK, *remedy.fixes), message)


@kind("job-frames-offline-for-now", Outlook.PASSES, Topic.WAITING)
def frames_offline_for_now(
    job: JobRef, *, count: int, machines: str, away_seconds: float, seconds_left: float
) -> Words:
    """Finished frames are only on machines that are off. They are rendered again if those stay off."""
    short = f"{plural(count, 'frame')} only on {machines}"
    sentence = f"{_only_on(count, machines, away_seconds)}; {_those(count)} will be rendered again"
    if seconds_left < 1:
        return Words(short, sentence)
    sentence += f" in {duration(seconds_left)}"
    again = _render_again(job, count)
    return Words(short, sentence, (again,), f"{sentence}, or at once with: {again.command}")


_BRING_BACK = advice("Bring such a machine back online")


def _render_again(job: JobRef, count: int) -> Fix:
    return (
        job.for_anyone().retry().offer(f"Render {_those(count)} again")
    )  # any node may retry offline frames


def _only_on(count: int, machines: str, away_seconds: float) -> str:
    return f"{_frames_are(count)} only on {machines}, away for {duration(away_seconds)}"


def _frames_are(count: int) -> str:
    return "a frame of it is" if count == 1 else f"{count} frames of it are"


def _those(count: int) -> str:
    return "that frame" if count == 1 else "those frames"
