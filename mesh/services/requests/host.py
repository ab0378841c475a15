"""What requests need from their node. `mesh/services/jobs/request_host.py` implements it."""

from __future__ import annotations

from typing import Protocol

from mesh.api.bodies.edits import RequestEdits
from mesh.model.ids import JobId
from mesh.model.status import JobStatus


class Jobs(Protocol):
    """The farm's jobs. None of these methods knows provisional IDs."""

    def status(self, job: JobId) -> JobStatus | None:
        """None if the job was deleted or has expired."""

    def name(self, job: JobId) -> str:
        """Empty if the job was deleted or has expired."""

    def submitted_since(self, name: str, unix_ms: int) -> list[JobId]:
        """This machine's later jobs of that name, the newest first."""

    def replacement(self, job: JobId) -> JobId | None:
        """See `ShotHistory.replacement`."""

    def edit(self, job: JobId, edits: RequestEdits) -> None:
        """Does nothing if the job has ended or does not exist."""

    def cancel(self, job: JobId) -> None:
        """Does nothing if the job has ended or does not exist."""
