"""Distinguishes a renderer that is busy without reporting progress from one that hangs.

A renderer reports no progress while it opens a scene or compiles. It does use processor time or write to
its log, and a hung process does neither.
"""

from __future__ import annotations

LOOK_SECONDS = 5.0
"""Interval between checks of a renderer that has produced no pixels yet."""

_LEAST = 0.01
"""The minimum share of one core that counts as work. Polling a lock ten times a second uses less."""


class HangDetector:
    """Checks one renderer periodically."""

    def __init__(self, now: float) -> None:
        self._now = now
        self._worked = 0.0
        self._logged = 0

    def look(self, now: float, worked: float, logged: int) -> bool:
        """Return whether the renderer was active since the last check. `worked` is its total processor
        time in seconds, and `logged` is its total log size in bytes."""
        computed = worked - self._worked >= _LEAST * (now - self._now)
        spoke = logged > self._logged
        self._now, self._worked, self._logged = now, worked, logged
        return computed or spoke
