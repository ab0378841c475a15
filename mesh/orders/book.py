"""The orders and profiles that a node keeps. The content depends only on the records added, not on their order.

An order writes one *register* of its target, such as "drained or not". For each target and author, the book keeps the newest
order of every register, and a few earlier ones for the log. Its size therefore depends on the number of members and admins,
and not on the age of the farm. No author can displace another's orders.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from enum import Enum

from mesh.model.ids import NodeId
from mesh.orders.authority import Authority, is_authorized, name_of, short_hash
from mesh.wire.orders import SHARDS, SHORT_HASH, MachineOrder, MachineProfile, OrderKind

MAX_HISTORY = 24
"""Replaced orders that are kept for each target and author."""
MAX_REGISTERS = 24
"""For each target and author. This release has nine, and one for each series of Blender."""

WORK, PROCESS, OWNER = "work", "process", "owner"
_REGISTERS = {
    OrderKind.DRAIN: WORK,
    OrderKind.RESUME: WORK,
    OrderKind.STOP: PROCESS,
    OrderKind.RESTART: PROCESS,
    OrderKind.WAKE: PROCESS,
    OrderKind.BUSY: OWNER,
    OrderKind.FREE: OWNER,
}


class Receipt(Enum):
    """What a machine's profile says about an order."""

    PENDING = "pending"
    ACCEPTED = "accepted"
    REFUSED = "refused"


def register_of(order: MachineOrder) -> str:
    return _REGISTERS.get(order.kind) or f"{order.kind.value}.{order.setting}"


def rank(record: MachineOrder | MachineProfile) -> tuple[int, bytes]:
    """Of two conflicting records, the one with the higher rank wins."""
    return record.serial, record.signature


class OrderBook:
    """Callers verify records before they add them."""

    def __init__(self, authority: Authority) -> None:
        self._authority = authority
        self._orders: dict[NodeId, dict[bytes, list[MachineOrder]]] = {}
        """By target and author, newest first."""
        self._profiles: dict[NodeId, MachineProfile] = {}
        self._machines: list[dict[NodeId, None]] = [{} for _ in range(SHARDS)]
        self._digests: dict[int, bytes] = {}

    def profile(self, node: NodeId) -> MachineProfile | None:
        return self._profiles.get(node)

    def profiles(self) -> tuple[MachineProfile, ...]:
        return tuple(self._profiles.values())

    def orders(self) -> Iterator[MachineOrder]:
        """Yield all orders. Those of former admins are included, for the log."""
        return (order for authors in self._orders.values() for kept in authors.values() for order in kept)

    def valid_orders(self, target: NodeId) -> list[MachineOrder]:
        """Return the orders for `target` whose authors still have the right to give them, newest first."""
        orders = (order for kept in self._orders.get(target, {}).values() for order in kept)
        return sorted((one for one in orders if is_authorized(one, self._authority)), key=rank, reverse=True)

    def has(self, order: MachineOrder) -> bool:
        return order in self._by_same_author(order)

    def is_current(self, order: MachineOrder) -> bool:
        """Return whether this is its author's newest order for its register."""
        register = register_of(order)
        return order == next(
            (one for one in self._by_same_author(order) if register_of(one) == register), None
        )

    def receipt(self, order: MachineOrder) -> Receipt:
        profile = self._profiles.get(order.target)
        if profile is None or dict(profile.receipts).get(order.author[:SHORT_HASH], -1) < order.serial:
            return Receipt.PENDING
        return Receipt.REFUSED if name_of(order) in profile.refused else Receipt.ACCEPTED

    def add_orders(self, orders: Iterable[MachineOrder]) -> list[MachineOrder]:
        """Return those that are new and were kept, oldest first."""
        added = []
        for order in sorted(orders, key=rank, reverse=True):
            if not self.has(order):
                authors = self._orders.setdefault(order.target, {})
                authors[order.author] = _worth_keeping([order, *authors.get(order.author, ())])
                self._changed(order.target)
                added.append(order)
        return [order for order in reversed(added) if self.has(order)]

    def is_newer(self, profile: MachineProfile) -> bool:
        known = self._profiles.get(self._authority.node_of(profile.key))
        return known is None or rank(profile) > rank(known)

    def add_profile(self, profile: MachineProfile) -> None:
        if self.is_newer(profile):
            node = self._authority.node_of(profile.key)
            self._profiles[node] = profile
            self._changed(node)

    def rights_changed(self) -> None:
        """Forget removed machines, and stop sharing the orders of former admins."""
        self._digests.clear()
        for machines in self._machines:
            for node in [node for node in machines if self._authority.is_removed(node)]:
                del machines[node]
                self._orders.pop(node, None)
                self._profiles.pop(node, None)

    def shard(self, number: int) -> list[MachineOrder | MachineProfile]:
        """Return the records of one shard that are shared with other nodes."""
        records: list[MachineOrder | MachineProfile] = []
        for node in sorted(self._machines[number]):
            records += self.valid_orders(node)
            if node in self._profiles:
                records.append(self._profiles[node])
        return records

    def digests(self) -> list[bytes]:
        """Return a digest of each shard."""
        for number in range(SHARDS):
            if number not in self._digests:
                self._digests[number] = short_hash(b"".join(one.signature for one in self.shard(number)))
        return [self._digests[number] for number in range(SHARDS)]

    def check(self) -> None:
        for authors in self._orders.values():
            for kept in authors.values():
                assert len(kept) <= MAX_REGISTERS + MAX_HISTORY, "a machine's orders pile up"

    def _by_same_author(self, order: MachineOrder) -> list[MachineOrder]:
        return self._orders.get(order.target, {}).get(order.author, [])

    def _changed(self, node: NodeId) -> None:
        self._machines[node[0]][node] = None
        self._digests.pop(node[0], None)


def _worth_keeping(orders: list[MachineOrder]) -> list[MachineOrder]:
    """Choose among one author's orders for one target, and return them newest first."""
    current: dict[str, MachineOrder] = {}
    replaced = []
    for order in sorted(orders, key=rank, reverse=True):
        if len(current) < MAX_REGISTERS and register_of(order) not in current:
            current[register_of(order)] = order
        else:
            replaced.append(order)
    return sorted((*current.values(), *replaced[:MAX_HISTORY]), key=rank, reverse=True)
