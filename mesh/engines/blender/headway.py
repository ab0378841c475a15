"""How far a frame is, from what Blender says of it and from how long the frame before took."""

from __future__ import annotations

import re

_SAMPLES = re.compile(r"(?:Sample|Rendering) (\d+) ?/ ?(\d+)")
_TILES = re.compile(r"Rendered (\d+)/(\d+) Tiles")
_NEARLY = 0.95
"""Nobody knows how long the compositor takes, which comes last."""
_CREEP = 1e-5
"""Of what is left, each time it is asked: whoever works shows some progress."""


class Headway:
    """Of one frame after the other. Times are in seconds, from any clock."""

    def __init__(self, layers: int) -> None:
        """So many view layers are rendered one after the other."""
        self._layers = layers
        self._before = 0.0
        """Seconds that the last frame took; 0 where there was none."""
        self.begin(0.0)

    def begin(self, now: float) -> None:
        self._began = now
        self._layer = 0
        self._part = 0.0
        """Of that view layer."""
        self._fraction = 0.0

    def end(self, now: float) -> None:
        self._before = now - self._began

    def hear(self, words: str) -> None:
        """What Blender shows to people: `Fra:1 ... | Rendered 1/4 Tiles, Sample 32/64`."""
        if samples := _SAMPLES.search(words):
            tiles = _TILES.search(words)
            done, all_tiles = (int(tiles[1]), int(tiles[2])) if tiles else (0, 1)
            part = (done + int(samples[1]) / max(1, int(samples[2]))) / max(1, all_tiles)
            if part < self._part:
                self._layer = min(self._layer + 1, self._layers - 1)
            self._part = part

    def fraction(self, now: float) -> float:
        """Never less than before; 0 while nothing is known."""
        said = (self._layer + self._part) / self._layers
        known = min(_NEARLY, said or (now - self._began) / (self._before or float("inf")))
        if known or self._fraction:
            self._fraction = max(known, self._fraction + (1 - self._fraction) * _CREEP)
        return self._fraction
