"""The progress of a unit in a simulated engine."""

from __future__ import annotations

from dataclasses import dataclass

from mesh.wire.effects import Render


@dataclass(frozen=True, slots=True)
class Stuck:
    """A time in which a renderer finishes no bucket."""

    seconds: float
    computes: bool = True
    pass_seconds: float = 0.0
    """If it is not 0, the renderer counts from 0 to 100 % again and again, and each pass takes this long."""


@dataclass(slots=True)
class Rendering:
    effect: Render
    stop: int
    """The bucket before which the engine stops."""
    began: float
    """When the unit started, or when it was queued if it has not started yet."""
    done: int = 0
    """The number of finished buckets."""
    load_seconds: float = 0.0

    @property
    def left(self) -> int:
        """The number of buckets that remain before `stop`."""
        return self.stop - self.effect.unit.start - self.done
