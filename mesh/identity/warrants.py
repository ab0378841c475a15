"""Warrants. A warrant is an issuer's 73-byte statement that a key belongs to a member of its mesh, with a role.

A certificate states the same and more, but is too large to send with every rumour. A warrant is
`role (1) | expires (8, seconds since 1970) | signature (64)`. The issuer's Ed25519 signature covers a fixed label,
the role, the expiry and the member's public key. A certificate carries its warrant in an extension, so the two are
issued, stored and renewed together, and the warrant needs no file of its own.

Warrants of release b57ee70 (format 1) have no role byte. They are given the byte `m`, which their signature does not
cover. The signed text is one byte shorter than that of any newer warrant, so neither kind can pass for the other.
"""

from __future__ import annotations

import math
from collections import OrderedDict
from collections.abc import Iterable
from datetime import UTC, datetime

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey

from mesh.identity.errors import Untrusted
from mesh.identity.roles import FORMAT1_MEMBER, Role, from_byte, to_byte
from mesh.model.pools import POOL_WORKER

# An arc made from a UUID needs no registration (ITU-T X.667, section 8).
WARRANT_OID = x509.ObjectIdentifier("2.25.264891640276341829403187714582960714213")

SIZE = 73
_TERMS = 9
_LABEL = b"render-mesh member"
_REMEMBERED = 32_768


def make_warrant(issuer_key: Ed25519PrivateKey, public_key: bytes, role: Role, expires: int) -> bytes:
    """Sign a warrant for the 32-byte `public_key`. `expires` is a Unix time."""
    return _signed_warrant(issuer_key, public_key, to_byte(role), expires)


def make_worker_warrant(pool_key: Ed25519PrivateKey, public_key: bytes, expires: int) -> bytes:
    return _signed_warrant(pool_key, public_key, POOL_WORKER, expires)


def make_pool_warrant(issuer_key: Ed25519PrivateKey, pool_key: bytes) -> bytes:
    """Sign a pool's warrant. It expires at time 0, so every release accepts it for ledger entries and refuses it in
    gossip.
    """
    return make_warrant(issuer_key, pool_key, Role.WORKER, 0)


def is_pool_warrant(warrant: bytes) -> bool:
    return len(warrant) == SIZE and _expiry(warrant) == 0


def _signed_warrant(issuer_key: Ed25519PrivateKey, public_key: bytes, role: bytes, expires: int) -> bytes:
    terms = role + expires.to_bytes(_TERMS - 1, "big")
    return terms + issuer_key.sign(_LABEL + terms + public_key)


def warrant_in(certificate: x509.Certificate) -> bytes:
    """Return a certificate's warrant in the current format. Raises Untrusted if it is missing or unreadable."""
    try:
        found = certificate.extensions.get_extension_for_oid(WARRANT_OID).value
    except x509.ExtensionNotFound:
        raise Untrusted("the certificate carries no warrant; an earlier release issued it") from None
    if not isinstance(found, x509.UnrecognizedExtension) or len(found.value) not in (SIZE, SIZE - 1):
        raise Untrusted("the certificate's warrant is not one this version reads")
    return found.value if len(found.value) == SIZE else from_format1(found.value)


def from_format1(warrant: bytes) -> bytes:
    """Converts a 72-byte warrant of release b57ee70 to the form in which nodes show it now."""
    return FORMAT1_MEMBER + warrant


def is_format1(certificate: x509.Certificate) -> bool:
    """Whether release b57ee70 issued this node certificate."""
    try:
        return warrant_in(certificate).startswith(FORMAT1_MEMBER)
    except Untrusted:
        return False


def expiry_of(warrant: bytes) -> datetime:
    """Return when the warrant expires."""
    return datetime.fromtimestamp(_expiry(warrant), UTC)


def _expiry(warrant: bytes) -> int:
    return int.from_bytes(warrant[1:_TERMS], "big")


class Warrants:
    """Verifies warrants against the issuers' public keys. Valid ones are cached, because each is seen
    often."""

    def __init__(
        self, issuers: Iterable[bytes], *, max_life: float = math.inf, remembered: int = _REMEMBERED
    ) -> None:
        """A warrant that expires more than `max_life` seconds from now is refused."""
        self._max_life, self._remembered = max_life, remembered
        self._issuers = tuple(Ed25519PublicKey.from_public_bytes(key) for key in issuers)
        self._held: OrderedDict[tuple[bytes, bytes], None] = OrderedDict()

    def role(self, public_key: bytes, warrant: bytes, now: float) -> Role | None:
        """Return the role that a warrant gives `public_key`, or None if it is not valid at the Unix time
        `now`."""
        if len(warrant) != SIZE or not now <= _expiry(warrant) <= now + self._max_life:
            return None
        role = from_byte(warrant[:1])
        return role if role is not None and self._is_signed(public_key, warrant) else None

    def _is_signed(self, public_key: bytes, warrant: bytes) -> bool:
        if (public_key, warrant) in self._held:
            self._held.move_to_end((public_key, warrant))
            return True
        statement = _LABEL + warrant[:_TERMS].removeprefix(FORMAT1_MEMBER) + public_key
        if not any(_signed(issuer, warrant[_TERMS:], statement) for issuer in self._issuers):
            return False
        self._held[public_key, warrant] = None
        if len(self._held) > self._remembered:
            self._held.popitem(last=False)
        return True


def _signed(issuer: Ed25519PublicKey, signature: bytes, statement: bytes) -> bool:
    try:
        issuer.verify(signature, statement)
    except InvalidSignature:
        return False
    return True
