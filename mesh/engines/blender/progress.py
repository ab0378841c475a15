"""Estimates a frame's progress from Blender's status lines and the duration of the previous frame."""

from __future__ import annotations

import re
from collections.abc import Callable

_SAMPLES = re.compile(r"(?:Sample|Rendering) (\d+) ?/ ?(\d+)")
_TILES = re.compile(r"Rendered (\d+)/(\d+) Tiles")
_NEARLY = 0.95
"""The estimate stops here, because the duration of the final compositing is unknown."""
COMPILING_SECONDS = 2.0
"""Blender also reports kernels that it only loads from its cache, which is quicker than this."""


class KernelWait:
    """Reports when a request begins and ceases to wait for kernels."""

    def __init__(self, report: Callable[[bool], None]) -> None:
        self._report = report
        self._since: float | None = None
        self.is_reported = False

    def begin(self, now: float) -> None:
        self._since = now

    def check(self, now: float) -> None:
        if self._since is not None and not self.is_reported and now - self._since >= COMPILING_SECONDS:
            self.is_reported = True
            self._report(self.is_reported)

    def end(self, now: float) -> float:
        """Return the seconds of the wait, if it was reported."""
        since, self._since = self._since, None
        if since is None or not self.is_reported:
            return 0.0
        self.is_reported = False
        self._report(self.is_reported)
        return now - since


class ProgressEstimator:
    """Tracks consecutive frames. Times are in seconds on any one clock."""

    def __init__(self, layers: int) -> None:
        """`layers` is the number of view layers, which are rendered in sequence."""
        self._layers = layers
        self._before = 0.0
        """The duration of the previous frame in seconds, or 0 if there was none."""
        self.begin(0.0)

    def begin(self, now: float) -> None:
        self._began = now
        self._layer = 0
        self._part = 0.0
        """The progress within the current view layer."""
        self._fraction = 0.0
        self._has_batch = False
        """Whether Blender has reported more than the first sample, after which a card may be silent for most of the frame."""

    def skip(self, seconds: float) -> None:
        """Leave out time that the next frame will not need."""
        self._began += seconds

    def end(self, now: float) -> None:
        self._before = now - self._began

    def hear(self, words: str) -> None:
        """Parse a status line, such as `Fra:1 ... | Rendered 1/4 Tiles, Sample 32/64`."""
        if samples := _SAMPLES.search(words):
            tiles = _TILES.search(words)
            done, all_tiles = (int(tiles[1]), int(tiles[2])) if tiles else (0, 1)
            part = (done + int(samples[1]) / max(1, int(samples[2]))) / max(1, all_tiles)
            if part < self._part:
                self._layer = min(self._layer + 1, self._layers - 1)
            self._part = part
            self._has_batch |= int(samples[1]) > 1

    def fraction(self, now: float) -> float:
        """Return the progress, which never decreases. It is 0 while nothing is known."""
        said = (self._layer + self._part) / self._layers
        by_time = (now - self._began) / (self._before or float("inf"))
        known = min(_NEARLY, said if self._has_batch else max(said, by_time))
        self._fraction = max(known, self._fraction)
        return self._fraction
