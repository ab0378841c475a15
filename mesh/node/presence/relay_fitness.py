"""Samples this node's suitability as a relay once a second. `mesh/sites/fitness.py` computes the score."""

from __future__ import annotations

import time

import psutil

from mesh.config.settings import RelayDuty
from mesh.sites.fitness import fitness, fitness_to_publish, merits
from mesh.system import sockets

_FADE = 0.999
"""Decay of the peak rate per second. A rate measured an hour ago says little about the network now."""
_SMOOTH = 0.02
"""Weight of the latest sample in the average load."""


class RelayFitness:
    def __init__(self, duty: RelayDuty) -> None:
        self._duty = duty
        self.started = time.monotonic()
        self._looked = self.started
        self._bytes = _bytes_moved()
        self._rate = 0.0
        self._load = 0.0
        self.told = 0
        """The fitness that is announced to other nodes."""
        self.merits = 0

    def look(self, load: float, *, is_open: bool, round_trip: float | None, in_office: bool) -> None:
        """Take a sample. Call this about once a second, with the processor load from 0 to 1."""
        now, moved = time.monotonic(), _bytes_moved()
        rate = (moved - self._bytes) / max(0.1, now - self._looked)
        self._looked, self._bytes = now, moved
        self._rate = max(rate, _FADE * self._rate)
        self._load += _SMOOTH * (load - self._load)
        number = fitness(
            self._duty,
            is_open=is_open,
            uptime=now - self.started,
            rate=self._rate,
            round_trip=round_trip,
            load=self._load,
            in_office=in_office,
        )
        self.told = fitness_to_publish(self.told, number)
        self.merits = merits(
            uptime=now - self.started, rate=self._rate, round_trip=round_trip, load=self._load
        )


def _bytes_moved() -> int:
    """Return the bytes sent and received on all interfaces except loopback."""
    counters = psutil.net_io_counters(pernic=True)
    return sum(
        one.bytes_sent + one.bytes_recv
        for name, one in counters.items()
        if name != sockets.LOOPBACK_INTERFACE
    )
