"""Chooses how many rows and samples Cycles renders at a time for a live view.

Cycles cannot be interrupted, and one sample of a large view can take seconds. So each slice is rendered in bands of rows,
and an outdated one is dropped between two bands.
"""

from __future__ import annotations

import math

BAND_SECONDS = 0.06
_MIN_WORK = 8192
"""Pixels times samples. The coarsest picture of a 960 x 540 view fits into one band."""
_MIN_ROWS = 16
"""A slice gets several samples only if its bands are still this high."""


class BandSizer:
    def __init__(self) -> None:
        self._work = float(_MIN_WORK)
        self._fastest = math.inf

    def samples(self, width: int, height: int, wanted: int) -> int:
        """Return how many of the wanted samples the next slice gets."""
        return max(1, min(wanted, int(self._work / (width * min(height, _MIN_ROWS)))))

    def rows(self, width: int, samples: int) -> int:
        return max(1, int(self._work / (width * samples)))

    def max_rows(self, width: int, height: int, samples: int) -> int:
        """Return the height of a slice's buffer, which every band copies. It changes rarely, because that costs time too."""
        return min(height, 2 << self.rows(width, samples).bit_length())

    def record(self, work: int, seconds: float) -> None:
        """Learn from a band of `work` pixels times samples."""
        self._fastest = min(self._fastest, seconds)
        # If every band has a high fixed cost, smaller bands would only multiply it.
        target = max(BAND_SECONDS, 2 * self._fastest)
        if seconds > target or work > self._work / 2:  # a small remainder says little
            self._work = max(_MIN_WORK, work * min(2.0, target / max(seconds, 1e-6)))
