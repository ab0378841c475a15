"""What the process that compares one request reports to the node: its answer, and all that the answer depends on."""

from __future__ import annotations

from collections.abc import Sequence

from mesh.api.bodies.shots import ShotComparison
from mesh.jobs.shots.activity import stage_of
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId
from mesh.model.kinds import Kind
from mesh.model.status import JobStatus
from mesh.services.selection import JobSelection


@dataclass(frozen=True, slots=True)
class ComparisonReport:
    answer: ShotComparison
    files: dict[str, str] | None
    """The fingerprints of all that the answer depends on. None if a file has changed during the comparison."""
    stages: tuple[str, ...] = ()
    """The `job_stages` that it has seen. The node's own, from before it started, could come back while the answer is void."""
    is_refused: bool = False
    """Whether something other than a drive has kept a shot from being compared."""
    sources: tuple[str, ...] = ()
    """The names of the shots whose files its shots read."""

    @property
    def names(self) -> set[str]:
        return {*self.sources, *(shot.name for shot in self.answer.shots)}


def concerned_jobs(compared: ComparisonReport) -> JobSelection | None:
    """Select at least the jobs that `job_stages` uses. None means that it may use any."""
    shots = compared.answer.shots
    if (compared.is_refused and not shots) or any(shot.lacks_movie for shot in shots):
        return None
    parts = {JobId(bytes.fromhex(part)) for shot in shots for part in shot.parts}
    return JobSelection(parts, compared.names, compared.files or ())


def job_stages(compared: ComparisonReport, jobs: Sequence[JobStatus]) -> tuple[str, ...]:
    """It changes when a job that may concern the shots appears, stops, continues or goes, but not with every frame."""
    if compared.is_refused and not compared.answer.shots:  # it has no name, and any new job may be its own
        return tuple(sorted(job.job for job in jobs if job.destination and not job.unlisted))
    names, files = compared.names, compared.files or {}
    parts = {part for shot in compared.answer.shots for part in shot.parts}
    lacks_movie = any(shot.lacks_movie for shot in compared.answer.shots)
    stages = (
        f"{job.job} {stage_of(job)} {job.delivery}"
        for job in jobs
        if (not job.unlisted and (job.name in names or job.job in parts or job.destination in files))
        or (lacks_movie and job.kind is Kind.MOVIE)  # the answer does not know its movie's name
    )
    return tuple(sorted(stages))
