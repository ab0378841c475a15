"""The response bodies of the shot endpoints."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass
from mesh.model.shots import ShotStatus


@dataclass(frozen=True, slots=True)
class ShotList:
    shots: tuple[ShotStatus, ...]
    """Those of one job file are in its order. The others are sorted by the folder of their scene, and then by name."""
    kept_by: tuple[str, ...] = ()
    """The names of the other machines that have submitted jobs. Only they know the shots of those jobs."""
