"""How a job's delivery is shown in tables. A check mark always means that every frame was written, and is not outdated."""

from __future__ import annotations

from mesh.model.delivery import DeliveryState
from mesh.model.problems.kinds.deliveries import files_missing
from mesh.model.status import JobStatus
from mesh.model.verdict import Verdict
from mesh.model.words import plural

_MARKS = {Verdict.CURRENT: " ✓", Verdict.REPLACED: " replaced"}


def delivered_cell(job: JobStatus) -> str:
    """`3/24` or `24/24 ✓`, and `-` if no frame was written and none is going to be."""
    if job.delivery is DeliveryState.NONE:
        return "-"
    mark = " held" if job.delivery is DeliveryState.HELD else _MARKS.get(job.verdict, "")
    if is_partly_delivered(job):
        mark = ""
    if any(problem.kind == files_missing.name for problem in job.problems):
        if job.movie:
            return "file missing"
        mark = " missing"
    if (
        job.movie
        and job.delivery in (DeliveryState.HELD, DeliveryState.REPLACED)
        and not job.frames_delivered
    ):
        return f"not written,{mark}"
    if job.movie:
        return f"{'written' if job.frames_delivered else 'not yet'}{mark}"
    return f"{job.frames_delivered}/{job.frames_total}{mark}"


def is_partly_delivered(job: JobStatus) -> bool:
    """Whether the job stands for a shot with frames that another version, or none, has written."""
    row = job.shot_row
    if row is None or row.job != job.job or job.verdict is not Verdict.CURRENT:
        return False
    counts_whole_shot = job.frames_total == row.frames_total
    return job.frames_done + (0 if counts_whole_shot else row.other_frames) < row.frames_total


def is_one_movie(job: JobStatus) -> bool:
    """Whether a template renders the job as one file, as it does a video edit. The job then has that file's name."""
    has_its_name = any(job.name.endswith(file[1:]) for file in job.files)
    return job.engine == "command" and job.frames_total == 1 and has_its_name


def written_words(job: JobStatus, count: int) -> str:
    """`3 frames written`."""
    if is_one_movie(job):
        return "the movie is written" if count else "no movie is written"
    return f"{plural(count, 'frame')} written"


def delivered_style(job: JobStatus) -> str:
    if is_partly_delivered(job):
        return "yellow"
    return "red" if job.delivery is DeliveryState.HELD else "green" if job.verdict is Verdict.CURRENT else ""
