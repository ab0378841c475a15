"""The client's methods for uploaded projects."""

from __future__ import annotations

import os
from pathlib import Path
from urllib.parse import quote, urlencode

from mesh.api.bodies.core import LONG_WAIT, Nothing
from mesh.api.bodies.plans import PlanSummary
from mesh.api.bodies.projects import OutlineRequest, ProjectOutline, UploadedProject
from mesh.api.client.base import BaseClient


class ProjectClient(BaseClient):
    def upload_project(self, file: str | Path) -> UploadedProject:
        """Upload a scene, a sound, an archive or a zip of a project. The node keeps it for an hour. Raises OSError."""
        with open(file, "rb") as stream:
            target = f"/v1/projects?{urlencode({'name': Path(file).name})}"
            headers = {"Content-Length": str(os.fstat(stream.fileno()).st_size)}
            return self._read(UploadedProject, self._request("POST", target, stream, headers, LONG_WAIT))

    def submit_project_spec(self, project: str, spec: object = None) -> PlanSummary:
        """Submit an upload. `spec` is a `JobSpec`, or a dictionary of its fields."""
        return self._post(PlanSummary, f"/v1/projects/{quote(project, safe='')}/submissions", spec or {})

    def outline_project(self, project: str, file: str = "") -> ProjectOutline:
        return self._post(
            ProjectOutline, f"/v1/projects/{quote(project, safe='')}/outline", OutlineRequest(file)
        )

    def discard_project(self, project: str) -> None:
        self._post(Nothing, f"/v1/projects/{quote(project, safe='')}/discard")
