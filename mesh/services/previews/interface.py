"""What the endpoints for frames need of a node. `service.py` implements it and documents the errors."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Sequence
from typing import Protocol

from mesh.api.bodies.previews import FrameDetail, FrameLog, FrameSheet, WholeLog
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId
from mesh.wire.previews import ImageOptions


@dataclass(frozen=True, slots=True)
class FramePicture:
    version: str
    chunks: AsyncGenerator[bytes, None]


@dataclass(frozen=True, slots=True)
class FrameDownload:
    name: str
    chunks: AsyncGenerator[bytes, None]


class Previews(Protocol):
    async def sheet(self, job: JobId, after: str, rendering_version: str = "") -> FrameSheet: ...

    async def detail(self, job: JobId, frame: int) -> FrameDetail: ...

    async def image(self, job: JobId, frame: int, options: ImageOptions) -> FramePicture: ...

    async def log(self, job: JobId, frame: int) -> FrameLog: ...

    async def whole_log(self, job: JobId, frame: int, wanted: str) -> WholeLog: ...

    async def download(self, job: JobId, frame: int, formats: Sequence[str]) -> FrameDownload: ...

    async def archive(self, job: JobId, frames: str, formats: Sequence[str]) -> FrameDownload: ...
