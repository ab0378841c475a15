"""The commands that a view proposes for a job, apart from the fixes of its problems."""

from __future__ import annotations

from mesh.model.status import JobStatus
from mesh.model.status_problems import ref_of


def job_command(job: JobStatus, name: str, *options: str) -> str:
    """A command that manages the job. If this machine may not, it says which machines may."""
    return ref_of(job).command(name, *options).placed_command


def open_command(job: JobStatus, name: str, *options: str) -> str:
    """A command that any machine may run, such as `collect` or `logs`."""
    return ref_of(job).for_anyone().command(name, *options).placed_command
