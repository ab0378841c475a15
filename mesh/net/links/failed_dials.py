"""Remembers the peers to which connections keep failing. Performs no I/O.

The address book cannot answer that: an address may fail for ever while a relay or a dial-back works.
"""

from __future__ import annotations

from mesh.model.ids import NodeId

LASTING_SECONDS = 20.0
"""The time from the first failure to a later one that makes them count. By then gossip has noticed a node that has stopped."""
STALE_SECONDS = 300.0
"""A failure proves nothing after this long without another attempt."""


class FailedDials:
    def __init__(self) -> None:
        self._failures: dict[NodeId, tuple[float, float]] = {}
        """The times of the first and the latest failure since the last connection."""

    def record(self, node: NodeId, now: float) -> None:
        first, latest = self._failures.get(node, (now, now))
        self._failures[node] = (first if now - latest < STALE_SECONDS else now, now)

    def forget(self, node: NodeId) -> None:
        self._failures.pop(node, None)

    def lasting(self, now: float) -> frozenset[NodeId]:
        """Return the peers whose failures count, and discard stale ones."""
        self._failures = {
            node: times for node, times in self._failures.items() if now - times[1] < STALE_SECONDS
        }
        return frozenset(
            node for node, (first, latest) in self._failures.items() if latest - first >= LASTING_SECONDS
        )
