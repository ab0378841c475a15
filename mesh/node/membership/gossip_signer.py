"""Signs this node's gossip records, and verifies the signatures and warrants of other nodes."""

from __future__ import annotations

import time

from mesh.identity.identity import Identity, verify
from mesh.model.ids import NodeId
from mesh.node.membership.trust import Trust


class GossipSigner:
    """The signing interface that the membership state machine uses."""

    def __init__(self, identity: Identity, trust: Trust) -> None:
        self.public_key = identity.public_key
        self.sign = identity.sign
        self._trust = trust
        self.use(identity)

    def use(self, identity: Identity) -> None:
        """Use the warrant of a renewed certificate."""
        self.warrant = identity.warrant

    def verify(self, node: NodeId, public_key: bytes, data: bytes, signature: bytes) -> bool:
        return verify(public_key, node, data, signature)

    def is_warranted(self, public_key: bytes, warrant: bytes) -> bool:
        """Return whether the key belongs to a member. Our own key always does, even before any admin is
        known."""
        return public_key == self.public_key or self._trust.role(public_key, warrant, time.time()) is not None
