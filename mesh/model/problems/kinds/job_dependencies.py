"""Jobs that wait for other jobs."""

# The subject and the facts go into the problem, even if the words do not use them.
# ruff: noqa: ARG001

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from mesh.model.ids import JobId
from mesh.model.problems.actions import JobRef
from mesh.model.problems.fix import Fix, advice
from mesh.model.problems.kind import Words, kind
from mesh.model.problems.problem import Outlook, Problem, Topic


@kind("job-after-running", Outlook.PASSES, Topic.WAITING, is_routine=True)
def after_running(job: JobRef, *, before: JobRef, progress: str) -> Words:
    """The job starts after another, which is rendering."""
    return Words(f"Starts after {before.name}", f"it starts when {before.label} is done: {progress}")


@kind("job-after-waiting", Outlook.PASSES, Topic.WAITING, is_routine=True)
def after_waiting(job: JobRef, *, before: JobRef, cause: Problem | None) -> Words:
    """The job starts after another, which waits for something that passes by itself."""
    return _after_waiting(f"Starts after {before.name}", before, cause)


@kind("job-after-paused", Outlook.NEEDS_PERSON, Topic.WAITING, is_routine=True)
def after_paused(job: JobRef, *, before: JobRef, cause: Problem | None) -> Words:
    """The job starts after another, which a user has paused or limited to some frames, or which waits for such a job."""
    return _held_up(job, before, cause)


@kind("job-after-blocked", Outlook.NEEDS_PERSON, Topic.WAITING)
def after_blocked(job: JobRef, *, before: JobRef, cause: Problem | None) -> Words:
    """The job starts after another, which cannot continue until somebody acts."""
    return _held_up(job, before, cause)


def _held_up(job: JobRef, before: JobRef, cause: Problem | None) -> Words:
    words = _after_waiting(f"Held up by {before.name}", before, cause)
    lift = job.lift("after")
    # A second Start Anyway button would look like this job's own, so the earlier job's is only a command.
    fixes = [
        replace(fix, text=f"Start {cause.subject.name} anyway", label="", purpose="", request=None)
        if cause and fix.label == lift.label
        else fix
        for fix in words.fixes
    ]
    anyway = lift.offer_instead("start this job anyway") if fixes else start_anyway(job)
    return replace(words, fixes=(*fixes, anyway))


def _after_waiting(short: str, before: JobRef, cause: Problem | None) -> Words:
    """`cause` is None if the chain before the job is rendering, or too long to follow."""
    start = f"it starts when {before.label} is done, which"
    if cause is None:
        return Words(short, f"{start} itself waits for another job")
    return Words(short, f"{start} {_waits(before, cause)}", cause.fixes)


def _waits(job: JobRef, cause: Problem) -> str:
    """The jobs between `job` and the subject of `cause` are left out, so the sentence does not grow with the chain."""
    if cause.subject.id == job.subject.id:
        return f"is also waiting: {cause.sentence}"
    root = JobRef(JobId(bytes.fromhex(cause.subject.id)), cause.subject.name)
    return f"depends on {root.label}, and that job is waiting: {cause.sentence}"


def _quoted(error: str) -> str:
    return f' with the error "{error.rstrip(".")}"' if error else ""


@kind("job-after-failed", Outlook.NEEDS_PERSON, Topic.WAITING)
def after_failed(job: JobRef, *, before: JobRef, failed: int, error: str = "") -> Words:
    """The job starts after another, in which frames have failed."""
    frames = "a frame" if failed == 1 else f"{failed} frames"
    sentence = f"it starts after {before.label}, of which {frames} failed{_quoted(error)}"
    retry, anyway = (
        before.retry().offer("Try again"),
        job.lift("after").offer_instead("start this job anyway"),
    )
    return Words(f"Waits for failed job {before.name}", sentence, (retry, anyway))


@kind("job-after-cancelled", Outlook.NEVER, Topic.WAITING)
def after_cancelled(job: JobRef, *, before: JobRef) -> Words:
    """The job starts after another, which is cancelled."""
    sentence = f"it starts after {before.label}, which is cancelled"
    return Words(f"Waits for cancelled job {before.name}", sentence, (start_anyway(job),))


@kind("job-after-old-version", Outlook.NEEDS_PERSON, Topic.WAITING)
def after_old_version(
    job: JobRef, after: Sequence[JobId], *, before: JobRef, has_failed: bool, newer: JobRef, is_done: bool
) -> Words:
    """The job starts after another, which has failed or is cancelled, and whose shot has a newer version."""
    ended = "has failed" if has_failed else "is cancelled"
    version = f"a newer version, {newer.label}, {'is done' if is_done else 'was submitted'}"
    fixes = (
        job.start_after(after).offer("Start after the newer version"),
        job.lift("after").offer("Or start this job anyway"),
    )
    sentence = f"it starts after {before.label}, which {ended}, but {version}"
    return Words(f"Waits for an old version of {before.name}", sentence, fixes)


@kind("job-after-unknown", Outlook.NEEDS_PERSON, Topic.WAITING)
def after_unknown(job: JobRef, *, before: JobRef) -> Words:
    """The job starts after another, which no online machine knows."""
    sentence = f"it starts after job {before.short}, which this machine does not know"
    return Words("Waits for an unknown job", sentence, (start_anyway(job),))


def start_anyway(job: JobRef) -> Fix:
    return job.lift("after").offer("Start it anyway")


@kind("job-input-pending", Outlook.PASSES, Topic.WAITING, is_routine=True)
def input_pending(job: JobRef, *, source: JobRef) -> Words:
    """The job reads the frames of another, which are not rendered yet."""
    return Words(f"Needs the frames of {source.name}", _needs(source))


@kind("job-input-paused", Outlook.NEEDS_PERSON, Topic.WAITING, is_routine=True)
def input_paused(job: JobRef, *, source: JobRef, cause: Problem) -> Words:
    """The job reads the frames of another, which a user has paused or limited to some frames, or which waits for such a job."""
    return _input_held_up(source, cause)


@kind("job-input-blocked", Outlook.NEEDS_PERSON, Topic.WAITING)
def input_blocked(job: JobRef, *, source: JobRef, cause: Problem) -> Words:
    """The job reads the frames of another, which cannot continue until somebody acts."""
    return _input_held_up(source, cause)


def _input_held_up(source: JobRef, cause: Problem) -> Words:
    return Words(f"Held up by {source.name}", f"{_needs(source)}, which {_waits(source, cause)}", cause.fixes)


@kind("job-input-rendered-again", Outlook.PASSES, Topic.WAITING)
def input_rendered_again(job: JobRef, *, source: JobRef) -> Words:
    """The job reads frames that no machine has any more, so they are rendered again."""
    sentence = f"{_needs(source)}; some of them are no longer available, so they are rendered again first"
    return Words("Input frames are being rendered again", sentence)


@kind("job-input-failed", Outlook.NEEDS_PERSON, Topic.WAITING)
def input_failed(job: JobRef, *, source: JobRef, error: str = "", is_encoding: bool = False) -> Words:
    """The job reads the frames of another, some of which have failed. With `is_encoding`, those are the segments of this movie."""
    logs = source.logs().offer("See why")
    if is_encoding:
        fixes = (
            logs,
            advice("If a frame is at fault, correct it and make the movie again"),
            source.retry().offer("If a machine was at fault, fix that and try again"),
        )
        return Words("Its encoding failed", f"its encoding failed{_quoted(error)}", fixes)
    sentence = f"{_needs(source)}, some of which failed{_quoted(error)}"
    return Words(
        f"Needs failed frames of {source.name}", sentence, (source.retry().offer("Try those again"), logs)
    )


@kind("job-replaced-input-failed", Outlook.NEVER, Topic.WAITING)
def replaced_input_failed(job: JobRef) -> Words:
    """The job waits for failed frames, and a newer job has taken over its file. A retry would no longer write anything."""
    sentence = "it needs frames that have failed, and a newer job writes its file now"
    return Words("Replaced by a newer job", sentence, (job.cancel().offer("Cancel it"),))


@kind("job-input-cancelled", Outlook.NEVER, Topic.WAITING)
def input_cancelled(job: JobRef, *, source: JobRef) -> Words:
    """The job reads the frames of another, which is cancelled."""
    sentence, cancel = f"{_needs(source)}, which is cancelled", job.cancel().offer("Cancel this job too")
    return Words(f"Needs cancelled job {source.name}", sentence, (cancel,))


@kind("job-input-mixed", Outlook.NEEDS_PERSON, Topic.WAITING)
def input_mixed(job: JobRef, *, source: JobRef) -> Words:
    """The job reads a bake whose frames come from two runs that differ."""
    sentence = f"{_needs(source)}, but those mix two runs of a simulation that gave different results"
    return Words("Simulation must run again", sentence, (source.rerender("all").offer("Run it again"),))


@kind("job-input-unknown", Outlook.NEEDS_PERSON, Topic.WAITING)
def input_unknown(job: JobRef, *, source: JobRef) -> Words:
    """The job reads the frames of another, which this machine does not know."""
    sentence = f"it needs the frames of job {source.short}, which this machine does not know"
    fixes = (
        advice("Start the machine that submitted that job"),
        job.cancel().offer_instead("cancel this job"),
    )
    return Words("Needs the frames of an unknown job", sentence, fixes)


def _needs(source: JobRef) -> str:
    return f"it needs the frames of {source.label}"
