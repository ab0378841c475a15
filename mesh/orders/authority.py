"""Signs and verifies orders and profiles, and decides who may give which order."""

from __future__ import annotations

from dataclasses import replace
from hashlib import blake2b
from typing import Protocol, TypeVar

from mesh.model.ids import NodeId
from mesh.wire.codec import encode_record
from mesh.wire.orders import SHORT_HASH, MachineOrder, MachineProfile, OrderKind

Signed = TypeVar("Signed", MachineOrder, MachineProfile)

_OWNER_ONLY = (OrderKind.BUSY, OrderKind.FREE)


class Authority(Protocol):
    """This node's key, and its current view of the roster."""

    @property
    def key(self) -> bytes: ...

    def sign(self, data: bytes, /) -> bytes:
        """Return a signature that is valid only in this mesh."""

    def verify(self, key: bytes, data: bytes, signature: bytes, /) -> bool: ...

    def node_of(self, key: bytes, /) -> NodeId: ...

    def is_admin(self, key: bytes, /) -> bool: ...

    def is_member(self, node: NodeId, /) -> bool: ...

    def is_removed(self, node: NodeId, /) -> bool: ...


def signed(record: Signed, authority: Authority) -> Signed:
    return replace(record, signature=authority.sign(_unsigned(record)))


def is_genuine(record: MachineOrder | MachineProfile, authority: Authority) -> bool:
    key = record.author if isinstance(record, MachineOrder) else record.key
    return authority.verify(key, _unsigned(record), record.signature)


def is_authorized(order: MachineOrder, authority: Authority) -> bool:
    """Return whether the order's author has the right to give it. The target's owner may still refuse it."""
    if authority.node_of(order.author) == order.target:
        return True
    return authority.is_admin(order.author) and order.kind not in _OWNER_ONLY


def name_of(record: MachineOrder | MachineProfile) -> bytes:
    """Return a short name for a signed record."""
    return short_hash(record.signature)


def short_hash(data: bytes) -> bytes:
    return blake2b(data, digest_size=SHORT_HASH).digest()


def _unsigned(record: MachineOrder | MachineProfile) -> bytes:
    purpose = b"render-mesh order" if isinstance(record, MachineOrder) else b"render-mesh profile"
    return purpose + encode_record(replace(record, signature=b""))
