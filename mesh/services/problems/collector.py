"""The one list of problems. Making it touches no drive, starts no process and visits no finished job."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence

from mesh.model.problems.problem import Problem, worst_first
from mesh.model.status import JobStatus, farm_and_job_problems
from mesh.model.status_problems import without_obsolete_problems
from mesh.services.problems.full_disks import reconcile_full_disks
from mesh.services.problems.unsettled_jobs import UnsettledJobs

Source = Callable[[], Iterable[Problem]]
"""Returns the present problems from what is in memory. It runs on the node's loop for every status, so it must be quick."""


class ProblemCollector:
    def __init__(
        self, sources: Sequence[Source], jobs: UnsettledJobs, requests: Callable[[], Iterable[JobStatus]]
    ) -> None:
        self._sources = list(sources)
        self._jobs = jobs
        self._requests = requests

    def add_source(self, source: Source) -> None:
        """For a service that is created after the collector."""
        self._sources.append(source)

    def collect(self) -> tuple[Problem, ...]:
        """Return the same as `MeshStatus.all_problems`."""
        jobs = sorted((*self._jobs.statuses(), *self.requests()), key=lambda job: -job.submitted_ms)
        return farm_and_job_problems(self.of_farm(), jobs)

    def of_farm(self) -> tuple[Problem, ...]:
        """Return the problems of everything but jobs."""
        problems = [problem for source in self._sources for problem in source()]
        return worst_first(reconcile_full_disks(problems, self._jobs.statuses))

    def requests(self) -> Iterator[JobStatus]:
        return map(self.completed, self._requests())

    def completed(self, job: JobStatus) -> JobStatus:
        """Call this once every service has added to a job's status."""
        return without_obsolete_problems(job)
