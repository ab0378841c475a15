"""What the jobs and requests of a shot are doing now. Those of older versions do not count."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from mesh.jobs.shots.history import ShotHistory
from mesh.model.shots import ShotState
from mesh.model.status import JobState, JobStatus
from mesh.model.verdict import Verdict

_STATES = {
    Verdict.FAILED: ShotState.FAILED,
    Verdict.RUNNING: ShotState.RENDERING,
    Verdict.WRITING: ShotState.RENDERING,
    Verdict.PAUSED: ShotState.PAUSED,
    Verdict.HELD: ShotState.WAITING,
    Verdict.WAITING: ShotState.WAITING,
}
"""The first that any job has decides, because a movie or a request that waits only follows its frames."""


class Activity(NamedTuple):
    state: ShotState
    job: JobStatus
    """The job, request, movie or package that decides the state."""
    jobs: tuple[JobStatus, ...]
    """All that are unfinished or have failed. `job` is the first."""

    @property
    def reason(self) -> str:
        job = self.job
        if self.state is ShotState.FAILED:
            return "".join(job.failures[:1]) or f"{job.name} has failed"
        return job.delivery_waiting or (job.movie or job).waiting

    @property
    def seconds_left(self) -> float | None:
        return seconds_left(self.jobs)


def seconds_left(jobs: Sequence[JobStatus]) -> float | None:
    """Of a shot with these unfinished jobs. None if it does not finish by itself, or no job has an estimate."""
    if any(job.verdict in (Verdict.FAILED, Verdict.PAUSED, Verdict.HELD) for job in jobs):
        return None
    return max((job.seconds_left for job in jobs if job.seconds_left is not None), default=None)


def activity_of(history: ShotHistory) -> Activity | None:
    active = (job for job in _relevant(history) if job.verdict in _STATES and not job.successor)
    jobs = tuple(sorted(active, key=_urgency))
    return Activity(_STATES[stage_of(jobs[0])], jobs[0], jobs) if jobs else None


def stage_of(job: JobStatus) -> Verdict:
    """Its verdict, except that a job that has begun is waiting again while more than its turn holds it up."""
    is_held_up = job.verdict is Verdict.RUNNING and (job.movie or job).waiting and not job.awaits_turn
    return Verdict.WAITING if is_held_up else job.verdict


def _urgency(job: JobStatus) -> tuple[int, bool]:
    """The reason of a job that is held up says more than that of one that waits for it."""
    return list(_STATES).index(stage_of(job)), job.verdict is not Verdict.RUNNING


def current_parts(history: ShotHistory) -> list[JobStatus]:
    """The last movie or package of each name, if it shows the current version. One that was cancelled also gives way to
    a later one with another name."""
    last = {part.name: (shown, part) for shown, part in history.parts}
    parts = [part for shown, part in last.values() if history.version_of(shown) is history.current]
    places = {part.job: place for place, (_, part) in enumerate(history.parts)}

    def was_renamed(part: JobStatus) -> bool:
        later = (other for other in parts if places[other.job] > places[part.job])
        return part.verdict is Verdict.CANCELLED and any(other.kind is part.kind for other in later)

    return [part for part in parts if not was_renamed(part)]


def _relevant(history: ShotHistory) -> Iterator[JobStatus]:
    current = history.current
    # A failed job still owns the names of its frames while its delivery is pending, but does not render them.
    writers = current.coming if current else {}
    coming = {
        frame for frame, take in writers.items() if take.status and take.status.state is not JobState.FAILED
    }
    unserved = set(history.lacking()) - coming
    for take in history.standing:
        if take.status is None:
            continue
        has_failed = take.status.state is JobState.FAILED
        if take.is_request:
            if not has_failed or take is history.newest:
                yield take.status
        elif history.version_of(take.id) is current and not (has_failed and unserved.isdisjoint(take.frames)):
            yield take.status
    yield from current_parts(history)
