"""The arbiter's side of sending: grants the right to send for a group to one node at a time."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId

LEASE_SECONDS = 120.0
"""Longer than it takes to collect the grants and to send, including all timeouts."""
_GRACE_SECONDS = 3.0
"""A node's goodbye can overtake its last receipt, so its lease is kept a little longer."""
_MAX_GROUPS = 1024


@dataclass(slots=True)
class _Lease:
    holder: NodeId
    attempt: int
    until: float


class SendLeases:
    def __init__(self) -> None:
        self._leases: dict[int, _Lease] = {}

    def acquire(self, group: int, node: NodeId, attempt: int, now: float) -> bool:
        """Grant or renew a group's lease for `node`. Returns False if another node holds it, or if too
        many groups have leases."""
        self._leases = {
            leased_group: lease for leased_group, lease in self._leases.items() if lease.until > now
        }
        held = self._leases.get(group)
        if held.holder != node if held else len(self._leases) >= _MAX_GROUPS:
            return False
        self._leases[group] = _Lease(node, attempt, now + LEASE_SECONDS)
        return True

    def release(self, group: int, node: NodeId, attempt: int) -> None:
        held = self._leases.get(group)
        if held is not None and (held.holder, held.attempt) == (node, attempt):
            del self._leases[group]

    def holder_gone(self, node: NodeId, now: float) -> None:
        """Shorten the leases of a node that has left or restarted to a grace period."""
        for lease in self._leases.values():
            if lease.holder == node:
                lease.until = min(lease.until, now + _GRACE_SECONDS)
