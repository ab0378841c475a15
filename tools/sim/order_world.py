"""Keys and a roster for simulated orders, without real cryptography."""

from __future__ import annotations

import random
from dataclasses import dataclass, field
from hashlib import blake2b

from mesh.config.settings import NodeConfig
from mesh.gossip.membership import Membership
from mesh.identity.certificates import node_id_of
from mesh.model.ids import Boot, NodeId
from mesh.orders.machine import Orders
from tools.sim.host import Place


@dataclass
class SimAuthority:
    """Every node that is not removed is a member. Nodes that share the two sets see roster changes at once."""

    key: bytes
    admins: set[bytes] = field(default_factory=set)
    removed: set[NodeId] = field(default_factory=set)

    def sign(self, data: bytes) -> bytes:
        return blake2b(self.key + data).digest()

    def verify(self, key: bytes, data: bytes, signature: bytes) -> bool:
        return signature == blake2b(key + data).digest()

    def node_of(self, key: bytes) -> NodeId:
        return node_id_of(key)

    def is_admin(self, key: bytes) -> bool:
        return key in self.admins

    def is_member(self, node: NodeId) -> bool:
        return node not in self.removed

    def is_removed(self, node: NodeId) -> bool:
        return node in self.removed


def unused_orders(at: Place, boot: Boot, membership: Membership) -> Orders:
    """Return a machine for scenarios without orders. It is never started, so it only answers messages."""
    rng = random.Random(at.index)
    return Orders(
        NodeConfig(), SimAuthority(at.public_key), boot, None, membership.others, lambda _node: True, rng
    )
