"""Measures the current throughput between this node and each peer."""

from __future__ import annotations

from collections import Counter, defaultdict, deque

from mesh.model.ids import NodeId

SECONDS = 5
"""Rates are averaged over this many complete seconds."""


class ThroughputMeter:
    def __init__(self) -> None:
        self._seconds: deque[tuple[int, dict[NodeId, int]]] = deque()
        """Bytes per peer for each recent second, oldest first."""
        self._passed: dict[NodeId, int] = {}
        """Bytes per peer in the current second."""
        self._until = 0
        """The time when the current second ends."""

    def add(self, node: NodeId, size: int, now: float) -> None:
        """Count `size` bytes sent to or received from `node`."""
        if now >= self._until:
            self._forget(now)
            self._passed, self._until = defaultdict(int), int(now) + 1
            self._seconds.append((int(now), self._passed))
        self._passed[node] += size

    def rates(self, now: float) -> Counter[NodeId]:
        """Return bytes per second for each peer, both directions together."""
        self._forget(now)
        total: Counter[NodeId] = Counter()
        for second, passed in self._seconds:
            if second < int(now):
                total.update(passed)
        return Counter({node: size // SECONDS for node, size in total.items()})

    def _forget(self, now: float) -> None:
        while self._seconds and self._seconds[0][0] < int(now) - SECONDS:
            self._seconds.popleft()
