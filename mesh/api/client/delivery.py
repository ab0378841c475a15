"""The client's methods for the delivery endpoints."""

from __future__ import annotations

from mesh.api.bodies.core import Nothing
from mesh.api.bodies.delivery import DeliveryDetail, FilesOnDisk, WrittenFrames
from mesh.api.client.base import BaseClient, job_path
from mesh.model.delivery import Destination
from mesh.model.status import JobStatus


class DeliveryClient(BaseClient):
    def delivery(self, job: str, after: int = 0) -> DeliveryDetail:
        """The job's destination on this machine, and the frames written there."""
        return self._get(DeliveryDetail, f"{job_path(job)}/delivery", after=after)

    def files_on_disk(self, job: str) -> FilesOnDisk:
        """Compare the job's written files and its scene with this machine's disk."""
        return self._get(FilesOnDisk, f"{job_path(job)}/delivery/on-disk")

    def check_written(self, job: str) -> None:
        """Take the check mark from a finished job if its files were changed while the node was off."""
        self._post(Nothing, f"{job_path(job)}/delivery/check")

    def deliver(self, job: str, destination: Destination) -> JobStatus:
        """Have the node write the frames of a job that was submitted on this machine. Returns at once."""
        return self._post(JobStatus, f"{job_path(job)}/delivery", destination)

    def report_written(self, job: str, written: WrittenFrames) -> None:
        """Notify the node of frames that this client has written, so that they count as delivered."""
        self._post(Nothing, f"{job_path(job)}/delivery/written", written)
