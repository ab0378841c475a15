"""What the endpoints for progressive stills need of a node. `service.py` implements it and documents the errors."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Protocol

from mesh.model.ids import JobId


@dataclass(frozen=True, slots=True)
class ContinueRequest:
    """The limits for the further samples. 0 means none, and without either the still runs to its total."""

    time_limit: float = 0.0
    """In seconds, counted from the first new sample."""
    noise_limit: float = 0.0


class Stills(Protocol):
    async def finish(self, job: JobId) -> None: ...

    async def resume(self, job: JobId, request: ContinueRequest) -> None: ...

    async def pixels(self, job: JobId) -> bytes: ...

    async def image(self, job: JobId) -> bytes: ...
