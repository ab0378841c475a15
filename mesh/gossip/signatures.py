"""Signs and verifies member records and accusations.

A *claim* is what a node states about itself, and a *record* is a claim with its signature. Only a node
itself can sign its record, and every accusation is signed by its accuser. The cryptography is behind
`Keys`, which `mesh/identity` or the simulator supplies.
"""

from __future__ import annotations

import hashlib
import zlib
from collections.abc import Callable
from dataclasses import replace
from typing import Protocol

from mesh.lazy.dataclasses import dataclass
from mesh.model.features import Feature
from mesh.model.ids import Boot, NodeId
from mesh.model.pools import is_pooled
from mesh.wire.codec import BadMessage, decode_record, encode_record
from mesh.wire.gossip import HANDLE_SIZE, MAX_CLAIM, Accusation, Claim, Handle, Record, handle_of


class Keys(Protocol):
    """Signs with this node's key, and verifies the signatures of any node."""

    @property
    def public_key(self) -> bytes:
        """This node's public key, of 32 bytes. The NodeId is its SHA-256."""
        ...

    def sign(self, data: bytes) -> bytes: ...

    def verify(self, node: NodeId, public_key: bytes, data: bytes, signature: bytes) -> bool:
        """Whether `node`, whose id is the SHA-256 of `public_key`, signed `data`."""
        ...

    @property
    def warrant(self) -> bytes:
        """An issuer's signature which certifies that `public_key` belongs to a member."""
        ...

    def is_warranted(self, public_key: bytes, warrant: bytes, /) -> bool:
        """Whether an issuer of this mesh gave `warrant` to `public_key`, and it is still valid.

        Nodes without a valid warrant are ignored. A member could generate any number of keys, but no
        warrants for them.
        """
        ...


@dataclass(frozen=True, slots=True)
class VerifiedRecord:
    """A member's verified record, together with its decoded claim. Equal records may share one instance."""

    node: NodeId
    handle: Handle
    claim: Claim
    record: Record
    digest_entry: bytes
    """The member's entry in a `Sync` digest: 8 bytes of the handle, then a 4-byte checksum of the claim."""

    @property
    def version(self) -> tuple[Boot, int]:
        """The boot number and incarnation. Of two records of one node, the higher version wins."""
        return (self.claim.boot, self.claim.incarnation)

    @property
    def site(self) -> str:
        return self.claim.meta.site

    @property
    def pooled(self) -> bool:
        """Whether the member is a pool's worker."""
        return is_pooled(self.record.warrant)

    def is_visible_to(self, other: VerifiedRecord) -> bool:
        """Whether the two members may have each other in their member tables.

        A pool's worker cannot connect to a node whose release has no pools, so the two are hidden from
        each other.
        """
        if not (self.pooled or other.pooled):
            return True
        return bool(self.claim.meta.features & other.claim.meta.features & Feature.WORKER_POOLS)


RecordVerifier = Callable[[Record], VerifiedRecord | None]
"""Verifies and decodes a record. Returns None if it is invalid."""


def node_of(public_key: bytes) -> NodeId:
    return NodeId(hashlib.sha256(public_key).digest())


def sign_claim(claim: Claim, keys: Keys) -> Record:
    """Signs this node's claim, and returns it as a record.

    If the claim is too large for a datagram, its progress reports are dropped first, and then its release
    and live sessions.
    """
    data = encode_record(claim)
    if len(data) > MAX_CLAIM:
        claim = replace(claim, meta=replace(claim.meta, doing=(), transfer=None, relay_traffic=0))
        data = encode_record(claim)
    if len(data) > MAX_CLAIM:
        data = encode_record(replace(claim, meta=replace(claim.meta, release="", live=(), lent_to=())))
    return Record(data, keys.public_key, keys.warrant, keys.sign(b"claim" + data))


def verify_record(record: Record, keys: Keys) -> VerifiedRecord | None:
    """Verifies and decodes a record. Returns None if it has no valid warrant, is not signed by its owner, or
    is malformed."""
    node = node_of(record.public_key)
    if not keys.is_warranted(record.public_key, record.warrant):
        return None
    if not keys.verify(node, record.public_key, b"claim" + record.claim, record.signature):
        return None
    try:
        claim = decode_record(Claim, record.claim, MAX_CLAIM)
    except BadMessage:
        return None
    handle = handle_of(node)
    entry = handle[:8] + zlib.crc32(record.claim).to_bytes(4, "big")
    return VerifiedRecord(node, handle, claim, record, entry)


def sign_accusation(target: VerifiedRecord, accuser: Handle, keys: Keys) -> Accusation:
    """Signs an accusation against the boot and incarnation in the record `target`."""
    boot, incarnation = target.version
    data = accusation_bytes(target.handle, boot, incarnation, accuser)
    return Accusation(target.handle, boot, incarnation, accuser, keys.sign(data))


def verify_accusation(accusation: Accusation, accuser: VerifiedRecord, keys: Keys) -> bool:
    """Whether `accuser` signed `accusation`, and its warrant is still valid."""
    data = accusation_bytes(accusation.target, accusation.boot, accusation.incarnation, accusation.accuser)
    record = accuser.record
    return keys.is_warranted(record.public_key, record.warrant) and keys.verify(
        accuser.node, record.public_key, data, accusation.signature
    )


def accusation_bytes(target: Handle, boot: Boot, incarnation: int, accuser: Handle) -> bytes:
    """The bytes that the signature of an accusation covers."""
    parts = [target.ljust(HANDLE_SIZE, b"\0"), accuser.ljust(HANDLE_SIZE, b"\0")]
    return b"accuse" + b"".join(parts) + boot.to_bytes(8, "big", signed=True) + incarnation.to_bytes(8, "big")
