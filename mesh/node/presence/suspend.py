"""Detects that the machine was suspended, without relying on the wall clock, which can be changed.

On Linux and macOS the monotonic clock stops during suspend, while a second clock keeps counting. Their
difference grows by the time spent suspended.
"""

from __future__ import annotations

from collections.abc import Callable

from mesh.system import clocks

Clock = Callable[[], float]
"""Returns seconds since an arbitrary starting point."""


class SuspendDetector:
    def __init__(self, steady: Clock, through_sleep: Clock = clocks.including_suspend) -> None:
        """`steady` is the clock that the state machines use."""
        self._steady = steady
        self._through_sleep = through_sleep
        self._ahead = self._difference()

    def asleep(self) -> float:
        """Return the seconds spent suspended since the last call, which `steady` did not count."""
        before, self._ahead = self._ahead, self._difference()
        return max(0.0, self._ahead - before)

    def _difference(self) -> float:
        return self._through_sleep() - self._steady()
