"""Measures whether a renderer computes. `mesh/model/stalls.py` decides what follows from that."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass

CHECK_SECONDS = 5.0
"""The interval between two measurements."""

_MIN_SHARE = 0.01
"""The minimum share of one core that counts as work. Polling a lock ten times a second uses less."""
_SUPERVISING_SHARE = 0.1
"""A renderer process may use this much just to watch its program, read its output and look for its files."""


@dataclass(frozen=True, slots=True)
class ProcessorUse:
    """Processor seconds since a renderer started."""

    total: float
    own: float = 0.0
    """The part that the renderer process has used itself, without the programs that it has started."""
    runs_program: bool = False


class ProcessorMeter:
    def __init__(self, now: float) -> None:
        self._measured_at = now
        self._use = ProcessorUse(0.0)

    def has_computed(self, now: float, use: ProcessorUse) -> bool:
        """Return whether the renderer has computed since the last call."""
        interval, seconds = now - self._measured_at, use.total - self._use.total
        if use.runs_program:
            seconds -= min(use.own - self._use.own, _SUPERVISING_SHARE * interval)
        self._measured_at, self._use = now, use
        return seconds >= _MIN_SHARE * interval
