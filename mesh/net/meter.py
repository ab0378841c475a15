"""How much goes between this node and each other one at present."""

from __future__ import annotations

from collections import Counter, defaultdict, deque

from mesh.model.ids import NodeId

SECONDS = 5
"""The last so many whole seconds count."""


class Meter:
    def __init__(self) -> None:
        self._seconds: deque[tuple[int, dict[NodeId, int]]] = deque()
        """The newest last."""
        self._passed: dict[NodeId, int] = {}
        """In the newest second,"""
        self._until = 0
        """which ends then."""

    def add(self, node: NodeId, size: int, now: float) -> None:
        """So many bytes went there, or came from there."""
        if now >= self._until:
            self._forget(now)
            self._passed, self._until = defaultdict(int), int(now) + 1
            self._seconds.append((int(now), self._passed))
        self._passed[node] += size

    def rates(self, now: float) -> Counter[NodeId]:
        """Bytes a second, both ways together."""
        self._forget(now)
        total: Counter[NodeId] = Counter()
        for second, passed in self._seconds:
            if second < int(now):
                total.update(passed)
        return Counter({node: size // SECONDS for node, size in total.items()})

    def _forget(self, now: float) -> None:
        while self._seconds and self._seconds[0][0] < int(now) - SECONDS:
            self._seconds.popleft()
