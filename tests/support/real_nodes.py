"""Waiting for real nodes, which take the time that they take."""

from __future__ import annotations

import os
import time
from collections.abc import Callable

from mesh.control.client import Client
from mesh.model.status import JobState, JobStatus, MeshStatus

PATIENCE = float(os.environ.get("MESH_TEST_PATIENCE", "150"))
"""Seconds after which a wait fails. It is long enough for any machine; lower it to see a failure sooner while debugging."""


def wait_for(client: Client, wanted: Callable[[MeshStatus], bool], seconds: float = PATIENCE) -> MeshStatus:
    """Return the first status that is as wanted."""
    deadline = time.monotonic() + seconds
    status = client.status()
    while not wanted(status):
        assert time.monotonic() < deadline, f"never came to be: {status}"
        status = client.wait_status(status.revision, 1.0)
    return status


def job_in(status: MeshStatus, job: str) -> JobStatus | None:
    return next((one for one in status.jobs if one.job == job), None)


def is_done(job: str) -> Callable[[MeshStatus], bool]:
    def check(status: MeshStatus) -> bool:
        found = job_in(status, job)
        return found is not None and found.state is JobState.DONE

    return check
