"""Measures the rate at which a blob's blocks arrive, from which the fetcher estimates the time left."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass

SECONDS = 3.0
"""The interval between forecasts. By the first one, a connection has reached its full speed."""


@dataclass(slots=True)
class Forecast:
    began: float | None = None
    """When the first block arrived. The time before that was spent on connecting and on recipes, so it
    would distort the rate."""
    told: float = 0.0
    """When the last forecast was made."""
    came: int = 0
    """The bytes that have arrived since `began`."""

    def count(self, size: int, now: float) -> float | None:
        """Count a block of `size` bytes. Returns the average bytes per second if a forecast is due, or else None."""
        if self.began is None:
            self.began = self.told = now
            return None
        self.came += size
        if now - self.told < SECONDS:
            return None
        self.told = now
        return self.came / (now - self.began)
