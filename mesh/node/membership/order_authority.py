"""Signs and verifies machine orders with this node's key and the roster (`mesh/orders/authority.py`)."""

from __future__ import annotations

from mesh.identity.certificates import is_signed, node_id_of
from mesh.identity.identity import Identity
from mesh.model.ids import NodeId
from mesh.node.membership.trust import Trust


class OrderAuthority:
    """Signatures cover the mesh's fingerprint, because a node keeps its key when it moves to another mesh."""

    def __init__(self, identity: Identity, trust: Trust) -> None:
        self._identity = identity
        self._trust = trust
        self._mesh = identity.fingerprint
        self._me = identity.node_id
        self.key = identity.public_key

    def sign(self, data: bytes) -> bytes:
        return self._identity.sign(data + self._mesh)

    def verify(self, key: bytes, data: bytes, signature: bytes) -> bool:
        return is_signed(key, data + self._mesh, signature)

    def node_of(self, key: bytes) -> NodeId:
        return node_id_of(key)

    def is_admin(self, key: bytes) -> bool:
        return key in self._trust.issuers

    def is_member(self, node: NodeId) -> bool:
        return node == self._me or (self._trust.admission(node) is not None and not self.is_removed(node))

    def is_removed(self, node: NodeId) -> bool:
        return self._trust.removal(node) is not None
