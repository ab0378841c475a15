"""The rules for renewing a node's certificate: when to ask which issuer, what it signs, and what the node accepts.

A certificate is renewed in the last third of its life, as ACME clients do (RFC 8555 leaves the choice to them). That
leaves a month in which the issuers may be offline. An issuer relies on the certificate that TLS verified on the
request's own connection. The requesting node verifies the new certificate's chain, and does not take the issuer's
word for it. This module does no I/O.
"""

from __future__ import annotations

import random
from collections.abc import Sequence
from datetime import datetime, timedelta

from cryptography import x509

from mesh.identity import certificates
from mesh.identity.certificates import common_name, key_in, parse_der, role_in
from mesh.identity.errors import Untrusted
from mesh.identity.identity import Identity
from mesh.identity.roles import Role
from mesh.identity.warrants import Warrants, is_format1, warrant_in
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId

WARN_BEFORE = timedelta(days=14)
FIRST_PAUSE = 1.0
LONGEST_PAUSE = 3600.0
"""The maximum back-off in seconds. It starts short, because a node that has just started knows no
peers yet."""


# --- when to renew, and which issuer to ask ---------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Wait:
    """Renewal is not due before `until`."""

    until: datetime


@dataclass(frozen=True, slots=True)
class SignOwn:
    """This node can sign its own new certificate."""


@dataclass(frozen=True, slots=True)
class Ask:
    issuer: NodeId


@dataclass(frozen=True, slots=True)
class NoIssuerReachable:
    """Renewal is due, but no issuer can be reached."""


@dataclass(frozen=True, slots=True)
class CertificateExpired:
    """The certificate has expired, so no peer accepts a connection to renew it."""


Step = Wait | SignOwn | Ask | NoIssuerReachable | CertificateExpired


def due(begins: datetime, ends: datetime) -> datetime:
    """When the last third of a certificate's life begins."""
    return ends - (ends - begins) / 3


def next_step(
    now: datetime,
    begins: datetime,
    ends: datetime,
    *,
    signs: bool,
    issuers: Sequence[NodeId],
    turn: int,
    void: bool = False,
) -> Step:
    """Decide what to do about a certificate that is valid from `begins` to `ends`.

    `signs` means that this node can sign its own. `issuers` are the other reachable issuers, which are
    asked in turn. `void` means that the certificate's issuer was revoked.
    """
    if now < due(begins, ends) and not void:
        return Wait(due(begins, ends))
    if signs:
        return SignOwn()
    if now > ends:
        return CertificateExpired()
    return Ask(issuers[turn % len(issuers)]) if issuers else NoIssuerReachable()


def pause(failures: int, rng: random.Random) -> float:
    """Return the seconds until the next attempt, with exponential back-off and jitter."""
    return min(LONGEST_PAUSE, FIRST_PAUSE * 2.0 ** min(failures, 12)) * rng.uniform(0.5, 1.0)


# --- issuing and accepting a new certificate --------------------------------------------------------


def sign_own(identity: Identity, now: datetime) -> tuple[x509.Certificate, x509.Certificate]:
    """Renew this node's certificate with its own issuer key or pool key. Return it and its issuer's certificate.

    Raises NotIssuer, or Untrusted if the issuer's certificate has expired.
    """
    if identity.pool_key is not None:
        key, name, pool = identity.public_key, identity.node_name, identity.issuer
        return certificates.make_node(identity.pool_key, pool, key, name, Role.WORKER, now, pooled=True), pool
    certificate = identity.issue(identity.public_key, identity.node_name, identity.role, now)
    return certificate, identity.own_issuer or identity.issuer


def renew_for(identity: Identity, shown: bytes, now: datetime) -> tuple[x509.Certificate, x509.Certificate]:
    """Issue a certificate with the name, key and role of `shown` (DER). Return it and its issuer's certificate.

    TLS must have verified the chain of `shown`. Raises NotIssuer, or Untrusted if `shown` has no node role or is not
    valid at `now`.
    """
    old = parse_der(shown)
    if not certificates.holds_at(old, now):
        raise Untrusted(f"the certificate of {common_name(old)} is not valid now")
    certificate = identity.issue(key_in(old), common_name(old), role_in(old), now)
    return certificate, identity.own_issuer or identity.issuer


def check_renewal(
    identity: Identity, certificate: x509.Certificate, issuer: x509.Certificate, now: datetime
) -> None:
    """Raises Untrusted unless `certificate` may take the place of this node's own."""
    certificates.check_chain(
        certificate, issuer, identity.issuer if identity.is_pool_worker else identity.root, now
    )
    if key_in(certificate) != identity.public_key:
        raise Untrusted("the new certificate is for another key")
    if common_name(certificate) != identity.node_name:
        raise Untrusted("the new certificate has another name")
    if role_in(certificate) is not role_in(identity.certificate):
        raise Untrusted("the new certificate has another role")
    replaces_format1 = is_format1(identity.certificate) and not is_format1(certificate)
    if certificate.not_valid_after_utc <= identity.certificate.not_valid_after_utc and not replaces_format1:
        raise Untrusted("the new certificate expires no later")
    warrant = Warrants((key_in(issuer),)).role(identity.public_key, warrant_in(certificate), now.timestamp())
    if warrant is not role_in(certificate):
        raise Untrusted("the new certificate's warrant does not hold")
