"""The methods of `Client` for files that a job's frames wait for."""

from __future__ import annotations

from mesh.api.bodies.missing import FileDecision, FilesDecided, MissingFile, MissingList
from mesh.api.client.base import BaseClient, job_path


class MissingFilesClient(BaseClient):
    def missing_files(self, job: str) -> tuple[MissingFile, ...]:
        """List the files that frames of a job wait for."""
        return self._get(MissingList, f"{job_path(job)}/missing-files").files

    def decide_files(self, job: str, decision: FileDecision) -> FilesDecided:
        """Upload files that frames wait for, or have the frames rendered without them."""
        return self._post(FilesDecided, f"{job_path(job)}/missing-files", decision)
