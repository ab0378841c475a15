"""Measures the rate at which a blob's blocks arrive, from which the fetcher estimates the time left."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass

FORECAST_SECONDS = 3.0
"""The interval between forecasts. By the first one, a connection has reached its full speed."""


@dataclass(slots=True)
class Forecast:
    started_at: float | None = None
    """When the first block arrived. The time before that was spent on connecting and on recipes, so it
    would distort the rate."""
    reported_at: float = 0.0
    """When the last forecast was made."""
    received: int = 0
    """The bytes that have arrived since `started_at`."""

    def count(self, size: int, now: float) -> float | None:
        """Count a block of `size` bytes. Returns the average bytes per second if a forecast is due, or else None."""
        if self.started_at is None:
            self.started_at = self.reported_at = now
            return None
        self.received += size
        if now - self.reported_at < FORECAST_SECONDS:
            return None
        self.reported_at = now
        return self.received / (now - self.started_at)
