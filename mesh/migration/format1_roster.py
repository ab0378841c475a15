"""Writes the first roster of a mesh that release b57ee70 created, on its founder.

That release had one admin, the founder, which signed with a separate issuer key. Its only record of the members was the
list of keys that had used each invite. The root key now grants both the old issuer key and the founder's node key to the
founder. Old certificates, warrants and mesh keys thereby stay valid, and removing or revoking the founder ends both keys.
"""

from __future__ import annotations

import json
import logging
import time
from collections.abc import Iterator
from dataclasses import field, replace
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from mesh.identity.certificates import der, is_signed, key_in, node_id_of, raw_public
from mesh.identity.errors import IdentityBroken
from mesh.identity.files import read_private
from mesh.identity.roles import Role
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import short
from mesh.roster.standing import signed_bytes
from mesh.wire.codec import encode_record
from mesh.wire.roster import Deed, RosterRecord, Statement

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Founder:
    name: str
    key: Ed25519PrivateKey = field(repr=False)
    root_key: Ed25519PrivateKey = field(repr=False)
    old_issuer: x509.Certificate = field(repr=False)


@dataclass(frozen=True, slots=True)
class _Invite:
    key: bytes
    uses: int
    expires_ms: int
    used_by: tuple[bytes, ...]


def first_roster(founder: Founder, new_issuer: x509.Certificate, invites: Path) -> bytes:
    """The content of the roster file. `invites` is the founder's `invites.json`."""
    now_ms = time.time_ns() // 1_000_000
    me, root = raw_public(founder.key.public_key()), raw_public(founder.root_key.public_key())
    role = Role.ARTIST.value

    def admission(key: bytes, name: str, invite: bytes) -> Statement:
        return Statement(Deed.ADMITTED, node_id_of(key), me, now_ms, name, key, invite, role)

    grant = Statement(Deed.GRANTED, node_id_of(me), root, now_ms, founder.name, behind=me)
    issuers = {f"{founder.name}'s old signing key": founder.old_issuer, founder.name: new_issuer}
    grants = [
        replace(grant, name=name, key=key_in(one), certificate=der(one)) for name, one in issuers.items()
    ]
    own = [admission(me, founder.name, b"")]
    for invite in _invites(invites, key_in(founder.old_issuer)):
        if invite.expires_ms > now_ms:
            invitation = Statement(Deed.INVITED, invite.key, me, now_ms, role=role)
            own.append(replace(invitation, uses=invite.uses, until_ms=invite.expires_ms))
        # A member's name becomes known when its certificate is renewed (`Admission.may_renew`).
        own += [admission(key, short(node_id_of(key)), invite.key) for key in invite.used_by]
    signed = (
        *(_signed(one, founder.root_key) for one in grants),
        *(_signed(one, founder.key) for one in own),
    )
    return encode_record(RosterRecord(signed))


def _signed(statement: Statement, key: Ed25519PrivateKey) -> Statement:
    return replace(statement, signature=key.sign(signed_bytes(statement)))


def _invites(file: Path, issuer: bytes) -> list[_Invite]:
    if not file.exists():
        return []
    try:
        return list(_read_invites(file, issuer))
    except (IdentityBroken, ValueError, TypeError, AttributeError, OverflowError):
        logger.warning(
            "%s is damaged, so open invites are lost. Members are not affected. Run `mesh invite` for a new code.",
            file,
        )
        return []


def _read_invites(file: Path, issuer: bytes) -> Iterator[_Invite]:
    """Yields the invites that b57ee70 would accept: those with a valid signature."""
    for key, role, uses, expires_ms, signature, used_by in json.loads(read_private(file)):
        invite = _Invite(bytes.fromhex(key), uses, expires_ms, tuple(map(bytes.fromhex, used_by)))
        terms = uses.to_bytes(4, "big") + expires_ms.to_bytes(8, "big") + role.encode()
        if is_signed(issuer, b"render-mesh invite 1" + invite.key + terms, bytes.fromhex(signature)):
            yield invite
