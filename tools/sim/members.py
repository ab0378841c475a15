"""Members with real keys derived from their indices. Their signatures verify, and are the same in every
run."""

from __future__ import annotations

import hashlib
from dataclasses import dataclass
from functools import cache

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from mesh.identity.certificates import raw_public
from mesh.identity.roles import RIGHTS, Right, Role
from mesh.identity.warrants import make_warrant
from mesh.model.ids import NodeId
from mesh.node.membership.rights import NodeRights
from mesh.node.membership.trust import Trust
from mesh.roster.standing import RosterState
from tools.sim.host import Place, place

_FOR_EVER = 2**40


@cache
def _key(text: str) -> Ed25519PrivateKey:
    return Ed25519PrivateKey.from_private_bytes(hashlib.sha256(text.encode()).digest())


@cache
def _public(text: str) -> bytes:
    return raw_public(_key(text).public_key())


@cache
def _warrant(public_key: bytes) -> bytes:
    return make_warrant(_key("member 0"), public_key, Role.ARTIST, _FOR_EVER)


@dataclass(frozen=True, slots=True)
class SimMember:
    """The part of an identity that `NodeRights` needs. Member 0 is the mesh's admin."""

    index: int

    @property
    def public_key(self) -> bytes:
        return _public(f"member {self.index}")

    @property
    def node_id(self) -> NodeId:
        return NodeId(hashlib.sha256(self.public_key).digest())

    @property
    def fingerprint(self) -> bytes:
        return bytes(32)

    @property
    def warrant(self) -> bytes:
        return _warrant(self.public_key)

    def may(self, right: Right) -> bool:
        return right in RIGHTS[Role.ADMIN if self.index == 0 else Role.ARTIST]

    @property
    def is_pool_worker(self) -> bool:
        return False

    def prove_as_pool(self, _data: bytes) -> None:
        return None

    def prove(self, data: bytes) -> bytes:
        return self.public_key + _key(f"member {self.index}").sign(data)

    @property
    def rights(self) -> NodeRights:
        return NodeRights(lambda: self, _TRUST)

    @property
    def place(self) -> Place:
        usual = place(self.index)
        return Place(self.index, self.public_key, self.node_id, usual.name, usual.address)


_STANDING = RosterState(frozenset(), {SimMember(0).public_key: SimMember(0).node_id}, frozenset(), {}, {}, {})
_TRUST = Trust(bytes(32), lambda: _STANDING)
