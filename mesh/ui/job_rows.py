"""How lists for people show jobs: a movie is one row below its shot, and an outdated job does not look finished."""

from __future__ import annotations

import time
from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import compress

from mesh.model.problems.problem import Topic
from mesh.model.status import JobStatus
from mesh.model.status_problems import problem_of
from mesh.model.verdict import Verdict
from mesh.model.words import duration, harmless


def as_shown(job: JobStatus) -> JobStatus:
    """Give a movie the state and progress of both its jobs."""
    movie = job.movie
    if movie is None:
        return job
    return replace(job, state=movie.state, fraction=movie.fraction, waiting=movie.waiting)


def has_row(job: JobStatus) -> bool:
    """Whether the status view lists the job. The row of a shot's newest job counts the frames of the earlier ones."""
    return not (job.hidden or job.folded) and (job.shot_row is None or job.shot_row.job == job.job)


def with_whole_shot(job: JobStatus) -> JobStatus:
    """Give the job that stands for a shot the frames and the progress of that shot."""
    row = job.shot_row
    if row is None or row.job != job.job:
        return job
    return replace(
        job,
        frames=row.frames,
        frames_total=row.frames_total,
        frames_done=job.frames_done + row.other_frames,
        frames_delivered=job.frames_delivered + row.other_frames,
        fraction=(job.fraction * job.frames_total + row.other_frames) / row.frames_total,
    )


def below_their_shots(jobs: Iterable[JobStatus]) -> list[JobStatus]:
    """Keep the order, but move each movie to just after its shot if that is listed."""
    listed = {job.job: job for job in jobs}
    below: dict[str, list[JobStatus]] = {}
    for job in listed.values():
        is_part = job.movie is not None and job.movie.shot in listed and not listed[job.movie.shot].movie
        below.setdefault(job.movie.shot if job.movie and is_part else "", []).append(job)
    return [one for job in below.get("", ()) for one in (job, *below.get(job.job, ()))]


def name_cells(rows: Iterable[JobStatus]) -> list[str]:
    """The names of rows, with a branch before each movie that stands below its shot."""
    names, shot = [], None
    for job in rows:
        is_part = job.movie is not None and job.movie.shot == shot
        shot = shot if is_part else job.job
        names.append(f"└ {job.name}" if is_part else job.name)
    return names


def differences(rows: Sequence[JobStatus]) -> list[str]:
    """For each row, the parts of its subject that not all rows of its name have."""
    common: dict[str, set[str]] = {}
    for job in rows:
        common.setdefault(job.name, set(job.subject)).intersection_update(job.subject)
    return [", ".join(part for part in job.subject if part not in common[job.name]) for job in rows]


def distinct_name_cells(rows: Sequence[JobStatus]) -> list[str]:
    return [
        f"{name} ({more})" if more else name
        for name, more in zip(name_cells(rows), differences(rows), strict=True)
    ]


def share_table(job: JobStatus) -> list[tuple[str, ...]]:
    """The heading, and what each node did, the busiest first. Buckets and redone work have a column only if there are any."""
    shown = (
        True,
        True,
        job.frames_done != sum(share.frames for share in job.shares)
        or any(share.buckets and not share.frames for share in job.shares),
        True,
        any(share.redone for share in job.shares),
    )
    shares = sorted(job.shares, key=lambda share: (-share.buckets, share.name))
    rows = [
        ("node", "frames", "buckets", "render time", "redone"),
        *((share.name, *share.cells) for share in shares),
    ]
    return [tuple(compress(row, shown)) for row in rows]


def state_word(job: JobStatus) -> str:
    """The column for the delivery has the other verdicts."""
    return job.verdict if job.verdict in (Verdict.OUTDATED, Verdict.RESUBMITTED) else job.state.value


def state_cell(job: JobStatus) -> str:
    """Like `state_word`, with the job's place if it is queued."""
    word = state_word(job)
    return job.queue.label if job.queue and job.is_queued and word == job.state.value else word


def queue_end(job: JobStatus) -> str:
    if job.queue is None or job.queue.queue_seconds_left is None:
        return ""
    return f"the queue of {job.queue.length} jobs ends in about {duration(job.queue.queue_seconds_left)}"


def queue_note(job: JobStatus) -> str:
    """When a queue ends, for its first job only."""
    is_first = job.queue is not None and job.queue.first == job.job
    return f"{job.name} goes first, and {queue_end(job)}." if is_first and queue_end(job) else ""


def verdict_age(job: JobStatus) -> str:
    return f"{duration(max(0.0, time.time() - job.verdict_ms / 1000))} ago; the machine that submitted it is off or was removed"


def machines_cell(job: JobStatus) -> str:
    """How many of the online machines can render the job."""
    return f"{job.machines.able} of {job.machines.total}" if job.machines else ""


def machines_note(job: JobStatus) -> str:
    """Why some machines cannot render the job, and what would help, without what its problems say already."""
    machines = job.machines
    if machines is None or not (machines.unable or machines.unreachable) or problem_of(job, Topic.MACHINES):
        return ""
    if problem_of(job, Topic.WAITING) and not (machines.able or machines.lacking or machines.unreachable):
        return ""
    offered = [fix for problem in job.problems for fix in problem.fixes]
    fixes = (fix.sentence for fix in machines.fixes if fix not in offered)
    return harmless(". ".join((machines.reasons, *fixes)))


def frames_cell(job: JobStatus) -> str:
    return "movie" if job.movie else f"{job.frames_done}/{job.frames_total}"


def shared_frames_note(job: JobStatus) -> str:
    """Explains why the nodes' frames may not add up."""
    if (shared := job.frames_done - sum(share.frames for share in job.shares)) <= 0:
        return ""
    return f"{'1 frame was' if shared == 1 else f'{shared} frames were'} split between several nodes. Such work counts in the buckets column, and not under frames."
