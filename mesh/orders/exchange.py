"""Replicates the order book. New records spread as rumours, and a periodic comparison finds what those missed."""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable, Sequence

from mesh.model.ids import NodeId
from mesh.orders.authority import short_hash
from mesh.orders.book import OrderBook, rank
from mesh.wire.effects import Send
from mesh.wire.orders import (
    MAX_BATCH,
    SHORT_HASH,
    MachineOrder,
    MachineProfile,
    OrdersKnown,
    OrdersNews,
    OrdersWanted,
)

FANOUT = 4


class OrderExchange:
    def __init__(self, book: OrderBook, peers: Callable[[], Sequence[NodeId]], rng: random.Random) -> None:
        """`peers` returns the other live nodes that understand orders."""
        self._book = book
        self._peers = peers
        self._rng = rng
        self._rumours: list[MachineOrder | MachineProfile] = []
        self._greeted = 0

    def add_rumours(self, records: Iterable[MachineOrder | MachineProfile]) -> None:
        self._rumours += records

    def spread(self) -> list[Send]:
        """Send the collected rumours to a few nodes. Batching keeps an order to a whole site to a few messages."""
        rumours, self._rumours = self._rumours, []
        peers = self._peers()
        chosen = self._rng.sample(peers, min(FANOUT, len(peers)))
        return [message for node in chosen for message in _news(node, rumours)]

    def deliver(self, addressed: Iterable[tuple[NodeId, MachineOrder | MachineProfile]]) -> list[Send]:
        """Send records directly to the nodes that wait for them, if those are online."""
        by_node: dict[NodeId, list[MachineOrder | MachineProfile]] = {}
        for node, record in addressed:
            by_node.setdefault(node, []).append(record)
        peers = frozenset(self._peers() if by_node else ())
        return [sent for node, records in by_node.items() if node in peers for sent in _news(node, records)]

    def greet(self, node: NodeId) -> list[Send]:
        """A node that starts compares with the first few that it meets, and a few of the others compare with it."""
        self._greeted += 1
        if self._greeted > FANOUT and self._rng.random() * len(self._peers()) > FANOUT:
            return []
        return [self.ask(node)]

    def ask_any(self) -> list[Send]:
        peers = self._peers()
        return [self.ask(self._rng.choice(peers))] if peers else []

    def ask(self, node: NodeId) -> Send:
        return Send(node, OrdersKnown(short_hash(b"".join(self._book.digests()))))

    def compare(self, sender: NodeId, theirs: OrdersKnown) -> list[Send]:
        digests = self._book.digests()
        whole = short_hash(b"".join(digests))
        if theirs.digest == whole:
            return []
        if not theirs.shards:
            return [Send(sender, OrdersKnown(whole, b"".join(digests)))]
        differing = tuple(
            number
            for number, digest in enumerate(digests)
            if digest != theirs.shards[number * SHORT_HASH : (number + 1) * SHORT_HASH]
        )
        return [Send(sender, OrdersWanted(differing)), *self.send_shards(sender, differing)]

    def send_shards(self, node: NodeId, shards: Iterable[int]) -> list[Send]:
        return _news(
            node, [record for number in dict.fromkeys(shards) for record in self._book.shard(number)]
        )


def _news(node: NodeId, records: Sequence[MachineOrder | MachineProfile]) -> list[Send]:
    """Newer orders go first, so that a machine never acts on one that a later message cancels."""
    orders = sorted((one for one in records if isinstance(one, MachineOrder)), key=rank, reverse=True)
    profiles = [one for one in records if isinstance(one, MachineProfile)]
    return [
        Send(node, OrdersNews(tuple(orders[at : at + MAX_BATCH]), tuple(profiles[at : at + MAX_BATCH])))
        for at in range(0, max(len(orders), len(profiles)), MAX_BATCH)
    ]
