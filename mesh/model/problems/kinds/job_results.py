"""Frames that have failed, have stalled or are outdated."""

# The subject and the facts go into the problem, even if the words do not use them.
# ruff: noqa: ARG001

from __future__ import annotations

from mesh.model.problems.actions import JobRef
from mesh.model.problems.fix import Fix, advice
from mesh.model.problems.kind import Words, kind
from mesh.model.problems.problem import Outlook, Topic
from mesh.model.stalls import NOTICE_SECONDS
from mesh.model.words import plural

_PROPOSED_HOURS = 12


@kind("job-frames-failed", Outlook.NEEDS_PERSON, Topic.FRAMES)
def frames_failed(job: JobRef, *, count: int) -> Words:
    """Frames have failed at every attempt, and are not tried again."""
    frames = plural(count, "frame")
    fixes = (job.retry().offer("Try again"), job.logs().offer("See why"))
    return Words(f"{frames} failed", f"{frames} failed", fixes)


@kind("job-frame-stalled", Outlook.NEEDS_PERSON, Topic.FRAMES)
def frame_stalled(job: JobRef, rendered: JobRef, *, frame: int, machine: str) -> Words:
    """A frame has shown no progress for a long time. It may belong to a part of the job, such as its bake."""
    # The words stay the same while the frame is stalled, because a command that follows the job prints each new warning.
    place = f"{machine}: " if machine else ""
    if rendered.id != job.id:
        place += f"in {rendered.name}, "
    minutes = f"{NOTICE_SECONDS / 60:.0f} minutes"
    sentence = f"{place}frame {frame} has shown no progress for over {minutes}, and is still running"
    limit = rendered.limit_frame_time(_PROPOSED_HOURS).offer("Set how long a frame may take")
    message = f"{sentence}. To set how long a frame may take, run `{limit.command}`"
    return Words(f"Frame {frame} shows no progress", sentence, (limit,), message)


@kind("job-outdated", Outlook.NEEDS_PERSON, Topic.OUTDATED)
def outdated(job: JobRef, fix: Fix, *, source: str, was_resubmitted: bool) -> Words:
    """The job was made from frames of another job that have been replaced since."""
    sentence = f"{source} was {'resubmitted' if was_resubmitted else 'rendered again'}"
    return Words(f"Outdated by a change to {source}", sentence, (fix,))


@kind("job-depends-on-outdated", Outlook.NEEDS_PERSON, Topic.OUTDATED)
def depends_on_outdated(job: JobRef, *, source: str) -> Words:
    """The job was made from the frames of another, which is outdated itself."""
    first = advice("Bring that job up to date first")
    return Words(f"Depends on outdated {source}", f"it depends on {source}, which is outdated", (first,))
