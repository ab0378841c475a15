"""What the endpoints for progressive stills need of a node. `service.py` implements it and documents the errors."""

from __future__ import annotations

from typing import Protocol

from mesh.api.bodies.stills import ContinueRequest
from mesh.model.ids import JobId


class Stills(Protocol):
    async def finish(self, job: JobId) -> None: ...

    async def resume(self, job: JobId, request: ContinueRequest) -> None: ...

    async def pixels(self, job: JobId) -> bytes: ...

    async def image(self, job: JobId) -> bytes: ...
