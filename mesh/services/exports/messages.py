"""What the service and its worker send each other, as lines of JSON."""

from __future__ import annotations

from mesh.api.bodies.core import Refusal
from mesh.api.bodies.exports import PackageExportRequest, ShotPackageRequest
from mesh.lazy.dataclasses import dataclass
from mesh.services.delivery.record import DeliveryRecord
from mesh.services.projects.messages import PlanTask

RESULT = "export.zip"
WORK = "work"
"""Both are in the export's folder, which is the worker's current folder."""
PROJECT = "files"
"""The files of a scene that is baked, in `WORK`."""


@dataclass(frozen=True, slots=True)
class NewPackage:
    shot: str
    request: ShotPackageRequest


@dataclass(frozen=True, slots=True)
class ExportTask:
    """It is an archive unless `package`, `bake` or one of the last two fields is set."""

    name: str
    jobs: tuple[str, ...]
    package: PackageExportRequest | None = None
    sounds: tuple[str, ...] = ()
    """The package's sound file, or its stems. They exist until the first report, like the subtitles in `package`."""
    is_whole_shot: bool = False
    """Whether the job in `package` stands for its shot. It may have left the farm."""
    bake: PlanTask | None = None
    frames: tuple[tuple[int, ...], ...] = ()
    """Of each bake job."""
    new_package: NewPackage | None = None
    shot_package: DeliveryRecord | None = None


@dataclass(frozen=True, slots=True)
class ExportReport:
    """The first report means that the request is valid, unless it has `refusals`. Success is the worker's exit status."""

    message: str = ""
    notes: tuple[str, ...] = ()
    encoding: str = ""
    """The ID of the job that encodes a package's frames."""
    refusals: tuple[Refusal, ...] = ()
    record: DeliveryRecord | None = None
    """The answer to `new_package`."""
    playlist: str = ""
    """As in `PackageOrder`."""
    is_taken: bool = False
    """The folder holds another package, so nothing was written."""
