"""The client's methods for exports."""

from __future__ import annotations

import time
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

from mesh.api.bodies.core import Nothing
from mesh.api.bodies.exports import (
    ArchiveExportRequest,
    BakeExportRequest,
    Export,
    ExportList,
    ExportState,
    PackageExportRequest,
    ShotPackageRequest,
)
from mesh.api.client.base import BaseClient, job_path
from mesh.media.description import NO_OVERRIDES
from mesh.model.status import JobStatus
from mesh.system import files

_POLL_SECONDS = 0.25


class ExportClient(BaseClient):
    def export_archive(self, job: str) -> Export:
        return self._post(Export, "/v1/archives", ArchiveExportRequest(job))

    def export_package(self, request: PackageExportRequest) -> Export:
        has_sound_options = request.channel_order or (request.sound_start, request.channels) != (None, None)
        if request.source != NO_OVERRIDES or has_sound_options or request.timed_text:
            self.require_this_release(
                "a package with subtitles, or with options for its source or sound", since="0.3.0"
            )
        return self._post(Export, "/v1/packages", request)

    def attach_package(self, job: str, request: ShotPackageRequest) -> JobStatus:
        """Have the node write a package of a job's frames to a folder. Returns the job that encodes it."""
        return self._post(JobStatus, f"{job_path(job)}/package", request)

    def export_bake(self, request: BakeExportRequest) -> Export:
        return self._post(Export, "/v1/bakes", request)

    def exports(self) -> tuple[Export, ...]:
        return self._get(ExportList, "/v1/exports").exports

    def export(self, export: str) -> Export:
        return self._get(Export, _export_path(export))

    def download_export(self, export: str) -> Iterator[bytes]:
        return self._chunks(f"{_export_path(export)}/download")

    def discard_export(self, export: str) -> None:
        self._post(Nothing, f"{_export_path(export)}/discard")

    def save_export(self, export: str, file: str | Path) -> Export:
        """Wait for an export, write it to a new file, and delete it from the node. Raises its error if it has failed."""
        while (status := self.export(export)).state is ExportState.RUNNING:
            time.sleep(_POLL_SECONDS)
        with open(file, "xb") as target:
            try:
                target.writelines(self.download_export(export))
                target.flush()
            except BaseException:
                target.close()
                files.remove(Path(file))
                raise
        self.discard_export(export)
        return status


def _export_path(export: str) -> str:
    return f"/v1/exports/{quote(export, safe='')}"
