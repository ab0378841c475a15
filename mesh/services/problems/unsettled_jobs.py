"""Keeps track of the jobs that may have a problem.

A job that has ended, has nothing left to write and has no problem is left alone until there is news of it or of a job before it.
"""

from __future__ import annotations

from collections.abc import Callable

from mesh.model.delivery import UNDER_WAY
from mesh.model.ids import JobId
from mesh.model.status import ENDED, JobStatus
from mesh.sched import notifications as sched
from mesh.sched.views import Views

_JobNews = sched.JobKnown | sched.JobChanged | sched.JobEdited | sched.ResultKnown | sched.UnitFailed


class UnsettledJobs:
    def __init__(
        self,
        views: Views,
        listeners: list[Callable[[object], None]],
        status: Callable[[JobId], JobStatus | None],
    ) -> None:
        self._views = views
        self._status = status
        self._open: set[JobId] | None = None
        """None until somebody asks, so that a node at which nobody looks does no work."""
        self._changed: set[JobId] = set()
        listeners.append(self._listen)

    def mark(self, job: JobId) -> None:
        """Call this if a finished job gets a problem of which the scheduler has no news."""
        if self._open is not None:
            self._changed.add(job)

    def statuses(self) -> list[JobStatus]:
        jobs = set(self._views.jobs()) if self._open is None else self._open
        for job in self._changed:
            if self._views.manifest(job) is not None:
                jobs.update((job, *self._views.graph.downstream(job)))
        self._changed.clear()
        found = {job: status for job in sorted(jobs) if (status := self._status(job))}
        self._open = {job for job, status in found.items() if not _is_finished(status)}
        return list(found.values())

    def _listen(self, news: object) -> None:
        if isinstance(news, _JobNews):
            self.mark(news.job)
        elif isinstance(news, sched.JobDropped):
            self._changed.discard(news.job)


def _is_finished(job: JobStatus) -> bool:
    return job.state in ENDED and job.delivery not in UNDER_WAY and not job.problems
