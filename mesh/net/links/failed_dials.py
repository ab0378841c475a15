"""Remembers the peers to which connections keep failing. Performs no I/O.

The address book cannot answer that: an address may fail for ever while a relay or a dial-back works.
"""

from __future__ import annotations

from itertools import takewhile

from mesh.model.ids import NodeId

LASTING_SECONDS = 20.0
"""The time from the first failure to a later one that makes them count. By then gossip has noticed a node that has stopped."""
STALE_SECONDS = 300.0
"""A failure proves nothing after this long without another attempt."""
FLAPPING_SECONDS = 300.0
"""A peer that returns twice within this time, without a restart or a connection, has not merely been asleep."""


class FailedDials:
    def __init__(self) -> None:
        self._failures: dict[NodeId, tuple[float, float]] = {}
        """The times of the first and the latest failure since the last connection."""
        self._returns: dict[NodeId, tuple[float, int, bool]] = {}
        """The time and the boot of the latest return since the last connection, and whether it was a repeated one. The oldest is first."""

    def record(self, node: NodeId, now: float) -> None:
        first, latest = self._failures.get(node, (now, now))
        self._failures[node] = (first if now - latest < STALE_SECONDS else now, now)

    def forget(self, node: NodeId) -> None:
        self._failures.pop(node, None)
        self._returns.pop(node, None)

    def note_return(self, node: NodeId, boot: int, now: float) -> None:
        """Connections had to fail while the peer was off, so its return excuses them.

        A firewall that drops even replies lets only the peer's own datagrams pass. Gossip then declares it dead and alive in
        turns, and those returns excuse nothing.
        """
        for old in list(
            takewhile(lambda peer: now - self._returns[peer][0] >= FLAPPING_SECONDS, self._returns)
        ):
            del self._returns[old]
        _, last_boot, _ = self._returns.pop(node, (now, None, False))
        self._returns[node] = now, boot, boot == last_boot
        if boot != last_boot:
            self._failures.pop(node, None)

    def is_flapping(self, node: NodeId, now: float) -> bool:
        at, _, is_repeated = self._returns.get(node, (now, 0, False))
        return is_repeated and now - at < FLAPPING_SECONDS

    def lasting(self, now: float) -> frozenset[NodeId]:
        """Return the peers whose failures count, and discard stale ones."""
        self._failures = {
            node: times for node, times in self._failures.items() if now - times[1] < STALE_SECONDS
        }
        return frozenset(
            node
            for node, (first, latest) in self._failures.items()
            if latest - first >= LASTING_SECONDS or self.is_flapping(node, now)
        )
