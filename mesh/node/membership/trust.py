"""Decides which certificates and warrants are valid, according to the current roster.

A removed node is never a member. Any other node is a member if an admin signed for it. If that admin has
since been revoked, the signature is valid only for nodes that the roster lists as admitted, in their
admitted role. Revoking an admin therefore interrupts no member, and a stolen issuing key cannot admit new
ones.

A pool's worker is a member while its pool is open. Its own warrant is valid only for gossip.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping

from cryptography import x509

from mesh.identity.certificates import (
    BACKDATED,
    WORKER_LIFE,
    key_in,
    names_pool_as_issuer,
    node_id_of,
    parse_der,
    role_in,
    signed_by,
)
from mesh.identity.errors import Untrusted
from mesh.identity.identity import KEY_SIZE, MeshKey, is_mesh_key
from mesh.identity.roles import RIGHTS, Right, Role, from_byte
from mesh.identity.warrants import Warrants, is_pool_warrant, warrant_in
from mesh.model.ids import NodeId
from mesh.model.pools import is_pooled
from mesh.roster.standing import RosterState
from mesh.wire.messages import encode
from mesh.wire.roster import RosterNews, Statement

_MAX_WORKER_LIFE = (WORKER_LIFE + BACKDATED).total_seconds()
"""A worker dates its own certificate, and its clock may be ahead."""
_REMEMBERED_WORKERS = 4096


class Trust:
    def __init__(
        self, root: bytes, standing: Callable[[], RosterState], format1_issuer: bytes | None = None
    ) -> None:
        """`root` is the public root key, and `standing` returns the current state of the roster.

        `format1_issuer` is the key that signed this node's certificate under release b57ee70, which had no roster. It is
        trusted unless the roster ends it, so that upgraded members work together before their founder is upgraded.
        """
        self._format1_issuers = frozenset(() if format1_issuer is None else (format1_issuer,))
        self.root = root
        self._ask = standing
        self._judged: RosterState | None = None
        self._valid = self._ended = self._pooled = Warrants(())

    @property
    def standing(self) -> RosterState:
        return self._ask()

    @property
    def issuers(self) -> Mapping[bytes, NodeId]:
        """The keys that may sign for the mesh, and the nodes that own them."""
        return self.standing.issuers

    def removal(self, node: NodeId) -> Statement | None:
        """Return the statement that removed `node`, if any."""
        return self.standing.removed.get(node)

    def dismissal(self, node: NodeId) -> bytes | None:
        """Return the signed proof to show to a removed node, or None. A node does not accept an unsigned
        claim."""
        removal = self.removal(node)
        return None if removal is None else encode(RosterNews((removal,)))

    def pool_dismissal(self, shown: bytes) -> bytes | None:
        """Return the signed proof that the pool of the certificate `shown` (DER) has ended, or None."""
        standing = self.standing
        ended = {one.key: end for pool, one in standing.pools.items() if (end := standing.end_of_pool(pool))}
        key = signed_by(parse_der(shown), ended) if ended else None
        return None if key is None else encode(RosterNews((ended[key],)))

    def admission(self, node: NodeId) -> Statement | None:
        """Return the latest statement that admitted `node`, if known."""
        return self.standing.admitted.get(node)

    def role(self, public_key: bytes, warrant: bytes, now: float) -> Role | None:
        """Return the role of `public_key` at the Unix time `now`, or None if it is not a member."""
        if node_id_of(public_key) in self.standing.removed:
            return None
        if is_pooled(warrant):
            self._refresh()
            return self._pooled.role(public_key, warrant, now)
        return self.former_role(public_key, warrant, now)

    def _refresh(self) -> None:
        standing = self.standing
        if standing is not self._judged:
            self._judged = standing
            self._valid, self._ended = Warrants(self._signers()), Warrants(standing.ended)
            self._pooled = Warrants(
                standing.open_pools(), max_life=_MAX_WORKER_LIFE, remembered=_REMEMBERED_WORKERS
            )

    def former_role(self, public_key: bytes, warrant: bytes, now: float = 0.0) -> Role | None:
        """Like `role`, but include removed members, whose past actions remain valid."""
        standing = self.standing
        self._refresh()
        role = self._valid.role(public_key, warrant, now)
        if role is None:
            role = self._ended.role(public_key, warrant, now)
            members = standing.pools if is_pool_warrant(warrant) else standing.admitted
            admitted = members.get(node_id_of(public_key))
            if admitted is None or role is None or admitted.role != role:
                return None
        return Role.ADMIN if public_key in standing.issuers else role

    def role_of(self, node: NodeId, warrant: bytes) -> str:
        """Return the role to display for a member whose warrant has already been verified."""
        role = Role.ADMIN if node in self.issuers.values() else from_byte(warrant[:1])
        if role is None and (admission := self.admission(node)):  # an absent member has no warrant
            return Role.ARTIST.value if admission.role == Role.ADMIN else admission.role
        return "" if role is None else role.value

    def was_admin(self, public_key: bytes) -> bool:
        """Return whether the key belonged to an admin that has been removed."""
        standing = self.standing
        return public_key in standing.ended and node_id_of(public_key) in standing.removed

    def may(self, right: Right, public_key: bytes, warrant: bytes) -> bool:
        """Return whether the key's owner has or had the right."""
        role = self.former_role(public_key, warrant)
        return role is not None and right in RIGHTS[role]

    def belongs(self, shown: bytes) -> bool:
        """Return whether the certificate `shown` (DER) belongs to a member. TLS has already verified its
        chain.

        If its issuer is not yet known here, the chain is enough. Otherwise a node that was offline for
        long could never learn about new admins.
        """
        try:
            certificate = parse_der(shown)
            node, role = node_id_of(key_in(certificate)), role_in(certificate)
            if names_pool_as_issuer(certificate):
                return role is Role.WORKER and self._is_pool_worker(certificate)
        except Untrusted:
            return False
        standing = self.standing
        if node in standing.removed:
            return False
        if signed_by(certificate, standing.ended) is None:
            return True
        admitted = standing.admitted.get(node)
        return admitted is not None and admitted.role == role

    def _is_pool_worker(self, certificate: x509.Certificate) -> bool:
        """A pool cannot certify a permanent member, because an admin would renew that certificate. Raises Untrusted."""
        key, warrant = key_in(certificate), warrant_in(certificate)
        is_permanent = node_id_of(key) in self.standing.admitted
        return not is_permanent and is_pooled(warrant) and self.role(key, warrant, time.time()) is not None

    def is_mesh_key(self, key: MeshKey) -> bool:
        """Return whether `key` is a valid mesh key. Its number must not exceed the Unix time. Otherwise a
        stolen admin key could issue the highest possible number, and that key could never be replaced."""
        sound = key.number <= time.time() and len(key.secret) == KEY_SIZE
        return sound and is_mesh_key(key, self._signers())

    def _signers(self) -> tuple[bytes, ...]:
        """The keys whose warrants and mesh keys are valid."""
        standing = self.standing
        return (*standing.issuers, *(self._format1_issuers - standing.ended - standing.issuers.keys()))
