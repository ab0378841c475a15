"""Finds out whether a job can no longer start, because one that it waits for has failed, was cancelled or is held."""

from __future__ import annotations

import re
from collections.abc import Iterator

from mesh.api.errors import RefusedByNode
from mesh.cli.following.delivering import remembered
from mesh.control.client import Client
from mesh.model.delivery import UNDER_WAY, DeliveryState
from mesh.model.status import ENDED, JobState, JobStatus

_SHORT_ID = re.compile(r"([0-9a-f]{4}-[0-9a-f]{4})\)?$")
"""Ends each entry of `JobStatus.after`."""


def jobs_before(client: Client, job: JobStatus) -> Iterator[JobStatus]:
    """Yield the jobs that must be done before `job` starts, whether or not they are."""
    for found in filter(None, map(_SHORT_ID.search, job.after)):
        try:
            yield client.job(found[1]).status
        except RefusedByNode:  # it may not have reached this node yet
            continue


def stopped_by(client: Client, job: JobStatus) -> JobStatus | None:
    """Return the failed or cancelled job that `job` waits for, directly or through others."""
    stopped = (JobState.FAILED, JobState.CANCELLED)
    for awaited in _awaited_jobs(client, job):
        if awaited.state in stopped and not awaited.successor:
            return awaited
    return None


def is_held(client: Client, job: JobStatus) -> bool:
    """Whether the job has ended, and the user must decide about its files. Other holds, as for a drive, end by themselves."""
    return (
        job.state in ENDED and job.delivery is DeliveryState.HELD and bool(remembered(client, job.job).held)
    )


def held_before(client: Client, job: JobStatus) -> JobStatus | None:
    """Return a job that `is_held`, and that `job` waits for, directly or through others."""
    return next((awaited for awaited in _awaited_jobs(client, job) if is_held(client, awaited)), None)


def _awaited_jobs(client: Client, job: JobStatus) -> Iterator[JobStatus]:
    waiting = [job]
    seen: set[str] = set()
    while waiting:
        one = waiting.pop()
        if one.state in ENDED or not one.waiting or one.job in seen:
            continue
        seen.add(one.job)
        for before in jobs_before(client, one):
            yield before
            waiting.append(before)


def has_stopped_writing(job: JobStatus) -> bool:
    return job.state in ENDED and job.delivery not in UNDER_WAY


def newest(client: Client, job: str) -> JobStatus:
    """Return the status of a job or, if it was resubmitted before it was done, of the job that replaces it."""
    status = client.job(job).status
    return (
        client.job(status.successor).status
        if status.successor and status.state is not JobState.DONE
        else status
    )


def why_stopped(client: Client, shot: JobStatus | None, *parts: JobStatus) -> str:
    """Describe the first job that has failed or was cancelled, among a shot, what it waits for, and `parts`."""
    for job in (*([stopped_by(client, shot) or shot] if shot else ()), *parts):
        if job.state in (JobState.FAILED, JobState.CANCELLED):
            retry = f" Try again with: {job.command('retry')}" * (job.state is JobState.FAILED)
            return f"{job.name} {'has failed' if retry else 'is cancelled'}. {' '.join(job.failures[:1])}{retry}".strip()
    return ""
