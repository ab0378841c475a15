"""Measures the traffic of a relay, which it announces so that any node can show the traffic of the whole relay tree.

Every announcement costs gossip, so the rate is coarse: one byte on a logarithmic scale, which changes only in large steps.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable

from mesh.net.relaying.relay import Flow

SAMPLE_SECONDS = 5.0
MIN_RATE = 16_000
"""Bytes per second. Less than this is announced as 0, so that gossip cannot cause more gossip."""
_LEVELS_PER_DOUBLING = 6
_MIN_STEP = 3


def rate_of(level: int) -> int:
    """The bytes per second that an announced level stands for."""
    return round(2 ** (level / _LEVELS_PER_DOUBLING)) if level else 0


class RelayTraffic:
    def __init__(self, own_rate: Callable[[], int], flows: Callable[[], Iterable[Flow]]) -> None:
        """`own_rate` returns the bytes per second that this node itself exchanges with other sites."""
        self._own_rate = own_rate
        self._flows = flows
        self._passed: dict[object, int] = {}
        self._sampled_at = -math.inf
        self._level = 0

    def level(self, now: float) -> int:
        """The value to announce as `Meta.relay_traffic`."""
        if now - self._sampled_at >= SAMPLE_SECONDS:
            passed: dict[object, int] = {
                (one.caller, one.callee, one.since): one.passed for one in self._flows()
            }
            forwarded = sum(total - self._passed.get(flow, 0) for flow, total in passed.items())
            rate = self._own_rate() + forwarded / (now - self._sampled_at)
            level = min(255, round(math.log2(rate) * _LEVELS_PER_DOUBLING)) if rate >= MIN_RATE else 0
            if abs(level - self._level) >= _MIN_STEP:
                self._level = level
            self._passed, self._sampled_at = passed, now
        return self._level
