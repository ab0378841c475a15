"""Divides a unit's pixels into strips, and hands them out to the render threads."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from threading import Lock

from mesh.lazy.dataclasses import dataclass
from mesh.model.units import Grid, Rect, Unit

_STRIP_SAMPLES = 32768
"""About how many samples a thread takes at a time: some tens of milliseconds."""


@dataclass(frozen=True, slots=True)
class Strip:
    """Some pixels of one bucket, for one thread."""

    bucket: int
    rect: Rect


class Strips:
    """The strips of one unit, in bucket order. All methods are thread-safe."""

    def __init__(self, unit: Unit, grid: Grid, samples: int, limit: Callable[[], int]) -> None:
        """`samples` is the number of samples per pixel. Buckets from `limit()` onwards are skipped."""
        self._limit = limit
        self._lock = Lock()
        self._left = {index: _pixels(grid.rect(index)) for index in range(unit.start, unit.stop)}
        self._total = self._to_render = sum(self._left.values())
        self._strips = (Strip(index, rect) for index in self._left for rect in cut(grid.rect(index), samples))

    @property
    def progress(self) -> float:
        """The share of the pixels that are rendered."""
        return 1.0 - self._to_render / self._total

    def done(self, bucket: int) -> bool:
        return self._left[bucket] == 0

    def take(self) -> Strip | None:
        """Return the next strip to render, or None if none is left. Call `put` when it is rendered."""
        with self._lock:
            strip = next(self._strips, None)
            return None if strip is None or strip.bucket >= self._limit() else strip

    def put(self, strip: Strip) -> None:
        """Record that the strip is rendered."""
        with self._lock:
            self._left[strip.bucket] -= _pixels(strip.rect)
            self._to_render -= _pixels(strip.rect)


def cut(rect: Rect, samples: int, strip_samples: int = _STRIP_SAMPLES) -> Iterator[Rect]:
    """Cut pixels with `samples` each into strips of about `strip_samples`: several rows, or parts of one row."""
    pixels = max(1, strip_samples // samples)
    width, height = min(pixels, rect.width), max(1, pixels // rect.width)
    for y in range(rect.y0, rect.y1, height):
        for x in range(rect.x0, rect.x1, width):
            yield Rect(x, y, min(x + width, rect.x1), min(y + height, rect.y1))


def _pixels(rect: Rect) -> int:
    return rect.width * rect.height
