"""What an update asks the node about this machine's jobs and requests."""

from __future__ import annotations

import time
from collections.abc import Container, Iterable
from pathlib import Path

from mesh.api.client import ApiClient
from mesh.jobs.planning.shot_locks import POLL_SECONDS
from mesh.jobs.results.job_index import JobIndex
from mesh.jobs.results.outputs import OutputPattern, name_key
from mesh.jobs.results.receipts import real_file
from mesh.jobs.shots.facts import frames_in
from mesh.model.requests import RequestState
from mesh.model.status import ENDED, JobState, JobStatus


class KnownJobs:
    """The farm's jobs as they were when this object was created. Without a `client`, there are none."""

    def __init__(self, client: ApiClient | None, request: str) -> None:
        """`request` is the ID of the stored request that is being carried out, if any."""
        self.client, self.request = client, request
        self.mesh = client.status() if client else None
        jobs = self.mesh.jobs if self.mesh else ()
        self.by_id = {job.job: job for job in jobs if job.job != request}
        self._index = JobIndex(jobs, lambda job: _key(job.destination))

    def at(self, destination: OutputPattern | Path) -> list[JobStatus]:
        """This machine's jobs there, of any shot, newest first."""
        key = _key(destination)
        return self._index.jobs(key, key, str(destination))

    def requests_at(self, name: str, pattern: OutputPattern) -> list[JobStatus]:
        """Those that still wait. They include the one that is being carried out."""
        requests = self._index.requests(_key(pattern), lambda request: request.name == name)
        return [request for request in requests if request.state not in ENDED]

    def forgotten(self, name: str) -> list[JobStatus]:
        """This machine's jobs that have written files, but whose destinations were lost with a restored data folder."""
        me = {node.node for node in self.mesh.nodes if node.is_me} if self.mesh else set()
        return [
            job
            for job in self.by_id.values()
            if job.name == name and job.submitter_node in me
            if job.frames_delivered and not job.destination
        ]

    def offered(self, job: JobStatus) -> set[int]:
        """The frames that a job has rendered or still can."""
        return self.rendered(job) if job.state is JobState.CANCELLED else set(frames_in(job.frames))

    def rendered(self, job: JobStatus) -> set[int]:
        return set(frames_in(self.client.job(job.job).done)) if self.client else set()

    def written(self, job: JobStatus) -> set[int]:
        """Unlike the receipts, this leaves out the frames that the job has to write again."""
        return set(frames_in(self.client.delivery(job.job).written)) if self.client else set()

    def has_missed_submission(self, names: Container[str]) -> bool:
        """Whether this machine's jobs and requests of these names are no longer the known ones."""
        if self.client is None:
            return False

        def named(jobs: Iterable[JobStatus]) -> dict[tuple[str, int], RequestState | None]:
            own = (job for job in jobs if job.destination and job.job != self.request)
            return {(job.job, job.submitted_ms): job.request_state for job in own if job.name in names}

        # An attempt releases its lock a moment before the node records its result.
        while RequestState.SUBMITTING in (now := named(self.client.jobs())).values():
            time.sleep(POLL_SECONDS)
        return now.keys() != named(self.by_id.values()).keys()


def _key(destination: object) -> str:
    return name_key(real_file(str(destination)))
