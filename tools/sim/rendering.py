"""A unit in a simulated engine: how far it is, and where it ends."""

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
    """Bucket."""
    began: float
    """When it came to be rendered, or will."""
    done: int = 0
    """Buckets."""
    load_seconds: float = 0.0

    @property
    def left(self) -> int:
        """Buckets until its end, or until it must stop."""
        return self.stop - self.effect.unit.start - self.done
