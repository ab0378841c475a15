"""What the service and its worker send each other, as lines of JSON."""

from __future__ import annotations

from dataclasses import dataclass

from mesh.api.bodies.core import Refusal
from mesh.api.bodies.exports import PackageExportRequest
from mesh.services.projects.messages import PlanTask

RESULT = "export.zip"
WORK = "work"
"""Both are in the export's folder, which is the worker's current folder."""
PROJECT = "files"
"""The files of a scene that is baked, in `WORK`."""


@dataclass(frozen=True, slots=True)
class ExportTask:
    """It is an archive unless `package` or `bake` is set."""

    name: str
    jobs: tuple[str, ...]
    package: PackageExportRequest | None = None
    sound: str = ""
    """The package's sound file. It exists until the first report."""
    bake: PlanTask | None = None
    frames: tuple[tuple[int, ...], ...] = ()
    """Of each bake job."""


@dataclass(frozen=True, slots=True)
class ExportReport:
    """The first report means that the request is valid, unless it has `refusals`. Success is the worker's exit status."""

    message: str = ""
    notes: tuple[str, ...] = ()
    encoding: str = ""
    """The ID of the job that encodes a package's frames."""
    refusals: tuple[Refusal, ...] = ()
