"""Builds and signs this node's records, and limits their rate so that progress updates do not flood the mesh."""

from __future__ import annotations

from dataclasses import replace

from mesh.gossip.config import GossipConfig
from mesh.gossip.formulas import scaled_interval
from mesh.gossip.signatures import Keys, sign_claim
from mesh.model.ids import Boot
from mesh.wire.effects import Address
from mesh.wire.gossip import Claim, Meta, Record

_REFUTATION_INTERVAL = 0.5
"""Minimum seconds from the last record to a refutation, however many accusations arrive."""


class Publisher:
    def __init__(
        self, name: str, address: Address, boot: Boot, meta: Meta, config: GossipConfig, keys: Keys
    ) -> None:
        self._name = name
        self._address = address
        self._boot = boot
        self._meta = meta
        self._config = config
        self._keys = keys
        self._incarnation = 0
        self._published = float("-inf")
        self._cut_off: tuple[bytes, ...] = ()

    @property
    def version(self) -> tuple[Boot, int]:
        return (self._boot, self._incarnation)

    def first(self) -> Record:
        """The record of incarnation 0."""
        return self._signed(left=False)

    def update(self, meta: Meta) -> bool:
        """Sets the metadata for the next record. Returns whether it has changed."""
        changed, self._meta = meta != self._meta, meta
        return changed

    def set_unreachable_groups(self, marks: tuple[bytes, ...]) -> bool:
        """Sets the groups that this relay cannot reach. Returns whether they have changed."""
        changed, self._cut_off = marks != self._cut_off, marks
        return changed

    def move(self, address: Address) -> None:
        self._address = address

    def next_time(self, now: float, nodes: int) -> float:
        """The earliest time for the next metadata update, in a mesh of `nodes` members."""
        wait = scaled_interval(self._config.publish_interval, nodes, self._config.publish_nodes)
        return max(now, self._published + wait)

    def may_refute(self, now: float) -> bool:
        return now >= self.next_refutation()

    def next_refutation(self) -> float:
        return self._published + _REFUTATION_INTERVAL

    def renew(self, now: float) -> Record:
        """Raises the incarnation, and returns a record with the newest metadata."""
        self._published = now
        self._incarnation += 1
        return self._signed(left=False)

    def goodbye(self, now: float) -> Record:
        """Raises the incarnation, and returns a record which says that this node has left."""
        self._published = now
        self._incarnation += 1
        return self._signed(left=True)

    def _signed(self, *, left: bool) -> Record:
        meta = replace(self._meta, cut_off=self._cut_off)
        claim = Claim(self._name, self._address, self._boot, self._incarnation, left, meta)
        return sign_claim(claim, self._keys)
