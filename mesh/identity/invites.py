"""Invites. A short code lets machines join a limited number of times, until it expires.

The code is nine groups of five Crockford base32 characters. It has no I, L, O or U, which are easy to misread, and
case and dashes do not matter. It holds 128 secret bits, 80 bits of the root's fingerprint, a 16-bit checksum and one
spare bit.

An Ed25519 key is derived from the secret (HKDF-SHA256, RFC 5869). Invites and their uses are recorded in the roster
(`mesh/roster`), so any admin can honour any invite. The roster identifies an invite by only the public half of its
key, so the records are not enough to join. The joining machine signs a statement that names both ends' keys and a
fresh nonce, and checks by the fingerprint that it has reached the right mesh.
"""

from __future__ import annotations

import hashlib
import hmac
import secrets
from dataclasses import field

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from mesh.identity.errors import BadInviteCode
from mesh.lazy.dataclasses import dataclass

SECRET_SIZE = 16
PRINT_SIZE = 10
"""The bytes of the root's fingerprint in a code. Finding another root that matches takes 2^80 keys."""
CHECK_SIZE = 2
CODE_SIZE = SECRET_SIZE + PRINT_SIZE + CHECK_SIZE
GROUPS, GROUP = 9, 5
NONCE_SIZE = 32

_ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
_LOOKALIKES = str.maketrans({"O": "0", "I": "1", "L": "1", "-": None, " ": None})


@dataclass(frozen=True, slots=True)
class InviteCode:
    """The content of an invite code."""

    secret: bytes = field(repr=False)
    fingerprint: bytes
    """The first 10 bytes of the mesh's fingerprint."""

    def __str__(self) -> str:
        """Return the code as users type it: XXXXX-XXXXX-..."""
        body = self.secret + self.fingerprint
        number = int.from_bytes(body + _checksum(body), "big") << 1
        letters = "".join(_ALPHABET[number >> shift & 31] for shift in range(GROUPS * GROUP * 5 - 5, -1, -5))
        return "-".join(letters[start : start + GROUP] for start in range(0, len(letters), GROUP))

    def key(self) -> Ed25519PrivateKey:
        """The key that proves knowledge of the code."""
        derived = HKDF(hashes.SHA256(), 32, salt=self.fingerprint, info=b"render-mesh invite 1")
        return Ed25519PrivateKey.from_private_bytes(derived.derive(self.secret))


def new_code(fingerprint: bytes) -> InviteCode:
    """Generate a random code for the mesh with this fingerprint."""
    return InviteCode(secrets.token_bytes(SECRET_SIZE), fingerprint[:PRINT_SIZE])


def pool_code(admin_key: Ed25519PrivateKey, fingerprint: bytes, name: str, generation: int) -> InviteCode:
    """Derive a pool's code from its creator's key, so that it can be printed again without being stored."""
    derived = HKDF(
        hashes.SHA256(), SECRET_SIZE, salt=fingerprint, info=f"render-mesh pool {generation} {name}".encode()
    )
    return InviteCode(derived.derive(admin_key.private_bytes_raw()), fingerprint[:PRINT_SIZE])


def parse_code(text: str) -> InviteCode:
    """Parse a code. Raises BadInviteCode, which says whether the length, a character or the checksum is wrong."""
    letters = text.upper().translate(_LOOKALIKES)
    if len(letters) != GROUPS * GROUP:
        raise BadInviteCode(reason=f"it has {len(letters)} letters and digits instead of {GROUPS * GROUP}")
    number = 0
    for letter in letters:
        value = _ALPHABET.find(letter)
        if value < 0:
            raise BadInviteCode(reason=f"{letter!r} does not occur in codes")
        number = number << 5 | value
    data = (number >> 1).to_bytes(CODE_SIZE, "big")
    body, checksum = data[:-CHECK_SIZE], data[-CHECK_SIZE:]
    if number & 1 or checksum != _checksum(body):
        raise BadInviteCode(reason="at least one letter is mistyped")
    return InviteCode(body[:SECRET_SIZE], body[SECRET_SIZE:])


def _checksum(body: bytes) -> bytes:
    return hashlib.sha256(b"render-mesh code" + body).digest()[:CHECK_SIZE]


def proof_statement(
    nonce: bytes, invite: bytes, joiner: bytes, name: str, door_certificate: bytes, fingerprint: bytes
) -> bytes:
    """Return the bytes that a joining machine signs with both the invite's key and its own.

    They are bound to this one exchange, so that a man in the middle cannot reuse the signatures for another key or at
    another join endpoint.
    """
    parts = (nonce, invite, joiner, name.encode(), hashlib.sha256(door_certificate).digest(), fingerprint)
    return b"render-mesh join 1" + b"".join(len(part).to_bytes(2, "big") + part for part in parts)


def matches(code: InviteCode, fingerprint: bytes) -> bool:
    """Whether the mesh of this fingerprint is the one the code was made for."""
    return hmac.compare_digest(code.fingerprint, fingerprint[:PRINT_SIZE])
