"""The queue of rumours that wait to be sent, like memberlist's transmit-limited queue.

The rumours that have been sent least often go first, and among those the newest, so fresh updates overtake
old ones. If the queue is full, the rumour that has been sent most often is dropped.

No peer gets a rumour twice before all peers have had it once. Otherwise, when the byte budget is short,
the choice of targets could miss the same node of a small site again and again.
"""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import field

from mesh.lazy.dataclasses import dataclass
from mesh.wire.base import Message
from mesh.wire.effects import Address


@dataclass(slots=True)
class _Rumour:
    message: Message
    size: int
    transmits: int = 0
    sent_to: set[Address] = field(default_factory=set)
    """The peers that it has been sent to. This is reset once all have had it."""


class RumourQueue:
    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._rumours: dict[Hashable, _Rumour] = {}
        self._tiers: list[dict[Hashable, _Rumour]] = []
        """Tier n holds the rumours that have been sent n times, in the order in which they entered it."""

    def __len__(self) -> int:
        return len(self._rumours)

    def put(self, key: Hashable, message: Message, size: int) -> None:
        """Queues `message`, and replaces any rumour with the same `key`."""
        self.drop(key)
        rumour = _Rumour(message, size)
        self._rumours[key] = rumour
        self._tier(0)[key] = rumour
        if len(self._rumours) > self._limit:
            most_sent = next(tier for tier in reversed(self._tiers) if tier)
            self.drop(next(iter(most_sent)))

    def drop(self, key: Hashable) -> None:
        rumour = self._rumours.pop(key, None)
        if rumour is not None:
            del self._tiers[rumour.transmits][key]

    def take(self, to: Address, peers: int, max_bytes: int, limit: int) -> tuple[list[Message], int]:
        """Picks rumours of at most `max_bytes` in total for a datagram to the peer `to`. Returns them and
        their size.

        `peers` is the number of other members in the site. Each picked rumour counts as sent once more,
        and leaves the queue when it has been sent `limit` times.
        """
        chosen: list[tuple[Hashable, _Rumour]] = []
        used = 0
        for tier in self._tiers:
            for key in reversed(tier):
                rumour = tier[key]
                if len(rumour.sent_to) >= peers:
                    rumour.sent_to.clear()
                if used + rumour.size <= max_bytes and to not in rumour.sent_to:
                    chosen.append((key, rumour))
                    used += rumour.size
            # No rumour would fit into the remaining space.
            if max_bytes - used < 64:
                break
        for key, rumour in chosen:
            rumour.sent_to.add(to)
            self._count_transmit(key, rumour, limit)
        return [rumour.message for _, rumour in chosen], used

    def _count_transmit(self, key: Hashable, rumour: _Rumour, limit: int) -> None:
        """Moves a rumour to the next tier, or drops it if it has been sent `limit` times."""
        del self._tiers[rumour.transmits][key]
        rumour.transmits += 1
        if rumour.transmits >= limit:
            del self._rumours[key]
        else:
            self._tier(rumour.transmits)[key] = rumour

    def _tier(self, transmits: int) -> dict[Hashable, _Rumour]:
        while len(self._tiers) <= transmits:
            self._tiers.append({})
        return self._tiers[transmits]

    def check(self) -> None:
        assert len(self._rumours) <= self._limit, "more rumours than the limit"
        assert sum(map(len, self._tiers)) == len(self._rumours), "a rumour outside its tier"
        assert all(
            rumour.transmits == transmits
            for transmits, tier in enumerate(self._tiers)
            for rumour in tier.values()
        )
