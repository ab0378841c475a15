"""Statements for a roster, signed by people of whom the root key made three admins."""

from __future__ import annotations

from dataclasses import replace
from functools import cache

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from mesh.identity.certificates import node_id_of, raw_public
from mesh.identity.identity import is_signed
from mesh.model.ids import NodeId
from mesh.roster.standing import signed_bytes
from mesh.wire.roster import Deed, Statement


@cache
def key_of(who: str) -> Ed25519PrivateKey:
    return Ed25519PrivateKey.from_private_bytes(who.encode().ljust(32, b"."))


def public(who: str) -> bytes:
    return raw_public(key_of(who).public_key())


def node(who: str) -> NodeId:
    return node_id_of(public(who))


def signed(by: str, deed: Deed, subject: bytes, at_ms: int = 0, **more: object) -> Statement:
    plain = Statement(deed, subject, public(by), at_ms, **more)  # type: ignore[arg-type]
    return replace(plain, signature=key_of(by).sign(signed_bytes(plain)))


ROOT = public("root")
ADA, BOB, CARL = (
    signed("root", Deed.GRANTED, node(who), at_ms, key=public(f"{who}'s issuer"))
    for at_ms, who in enumerate(("ada", "bob", "carl"))
)
"""The root key made them admins in this order."""


@cache
def believed(key: bytes, data: bytes, signature: bytes) -> bool:
    """As `is_signed`, for each signature once: a thousand nodes check the same."""
    return is_signed(key, data, signature)
