"""This node's own place in the mesh, as the roster has it: a member, an admin's, or out. Keeps the roster on disk."""

from __future__ import annotations

import logging
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path

from mesh.errors import ExitCode, MeshError
from mesh.identity.certificates import key_in, parse_der, signed_by
from mesh.identity.errors import IdentityBroken
from mesh.identity.files import read_private, write_private
from mesh.identity.folder import ROSTER_FILE, damage
from mesh.identity.identity import Identity
from mesh.identity.keys import has_root_key
from mesh.model.ids import NodeId
from mesh.node.deeds import founding
from mesh.node.journal import Journal
from mesh.node.seals import Seals
from mesh.roster.roster import RosterChanged
from mesh.roster.standing import Standing, judge, name_of
from mesh.wire.codec import BadMessage, decode_record, encode_record
from mesh.wire.roster import Deed, RosterRecord, Statement

logger = logging.getLogger(__name__)

_MOST_BYTES = 64 << 20


class RemovedFromMesh(MeshError):
    """{who} removed this machine from the mesh {mesh} on {when}, so other nodes no longer share work with it. The
    other nodes keep what it has rendered. To join again as a new node, run `mesh invite` on an admin's machine,
    then run `mesh join --code` here and enter the code."""

    kind = "RemovedFromMesh"
    exit_code = ExitCode.NO_MESH


def kept_statements(identity: Identity) -> tuple[Statement, ...]:
    """The roster as this node last had it. A mesh begins with its founder, who has the root key."""
    kept = _read(identity.folder) or ()
    granted = {one.key for one in kept if one.deed is Deed.GRANTED}
    if identity.can_issue and has_root_key(identity.folder) and identity.public_key not in granted:
        return (*kept, *founding(identity))
    return kept


def _read(folder: Path) -> tuple[Statement, ...] | None:
    """None where the roster is damaged; the other nodes have it, too."""
    path = folder / ROSTER_FILE
    if not path.exists():
        return ()
    try:
        return decode_record(RosterRecord, read_private(path), _MOST_BYTES).statements
    except (BadMessage, IdentityBroken) as error:
        logger.warning("%s is damaged and will be fetched again from other nodes: %s.", path, error)
        return None


def keep_statements(identity: Identity, statements: tuple[Statement, ...]) -> None:
    """Raises OSError."""
    write_private(identity.folder / ROSTER_FILE, encode_record(RosterRecord(statements)))


class Belonging:
    def __init__(
        self,
        seals: Seals,
        journal: Journal,
        cut: Callable[[Callable[[NodeId], bool]], None],
        renew: Callable[[], None],
        out: Callable[[], None],
    ) -> None:
        """`cut` closes the connections to all nodes of a kind, `renew` has this node's certificate looked at now, and `out` ends this
        node, which was removed."""
        self._seals = seals
        self._journal = journal
        self._cut = cut
        self._renew = renew
        self._out = out
        self._ended: frozenset[bytes] = frozenset()
        self.removal: Statement | None = None
        """What put this node out."""
        self.damage = ""
        """What is wrong with this node's keys on its disk."""

    def look_at_keys(self) -> bool:
        """Whether they are no longer as they were."""
        before, self.damage = self.damage, damage(self._seals.identity).rstrip(".")
        if self.damage not in ("", before):
            self._journal.warn("keys-damaged", self.damage)
        return self.damage != before

    def notice(self, changed: RosterChanged) -> None:
        """Called before anybody else hears of it."""
        identity = self._seals.identity
        try:
            keep_statements(identity, changed.statements)
        except OSError as error:
            logger.warning("The roster cannot be saved in %s: %s.", identity.folder, error.strerror)
        self._cut(lambda node: node in changed.out)
        if changed.standing.ended - self._ended:
            # That admin may have certified some without a word. Who is only not heard of yet dials again.
            self._cut(lambda node: node not in changed.standing.admitted)
        self.settle(changed.standing, changed.statements)

    def settle(self, standing: Standing, statements: tuple[Statement, ...]) -> None:
        """Takes the place that the roster gives this node."""
        identity = self._seals.identity
        self._ended = standing.ended
        self.removal = standing.removed.get(identity.node_id)
        if self.removal is not None:
            self._out()
            return
        is_admin = identity.public_key in standing.issuers
        if is_admin != identity.can_issue:
            self._appoint(statements if is_admin else ())
        if is_void(self._seals.identity, standing):
            self._renew()

    def _appoint(self, statements: tuple[Statement, ...]) -> None:
        me = self._seals.identity.public_key
        grants = [one for one in statements if one.deed is Deed.GRANTED and one.key == me]
        try:
            self._seals.appoint(parse_der(grants[-1].certificate) if grants else None)
        except OSError as error:
            logger.warning("This node's new role cannot be saved: %s.", error.strerror)
            return
        text = "this machine is now an admin" if grants else "this machine is no longer an admin"
        self._journal.say("admin", text)


def check_member(identity: Identity) -> None:
    """Raises RemovedFromMesh where this node knows that it was put out."""
    statements = kept_statements(identity)
    standing = judge(root_of(identity), {name_of(one): one for one in statements})
    removal = standing.removed.get(identity.node_id)
    if removal is not None:
        admins = {one.key: one.name for one in statements if one.deed is Deed.GRANTED}
        by = admins.get(removal.author) or admins.get(removal.behind)
        when = datetime.fromtimestamp(removal.at_ms / 1000, UTC)
        raise RemovedFromMesh(
            who="An admin" if by is None else f"An admin on {by}",
            mesh=identity.mesh_name,
            when=f"{when:%Y-%m-%d at %H:%M} UTC",
        )


def has_let_in(folder: Path) -> bool:
    """Whether anybody ever came into the mesh of this identity folder by an invite; so it is taken to be where the roster is
    damaged."""
    kept = _read(folder)
    return kept is None or any(one.deed is Deed.ADMITTED and one.invite for one in kept)


def is_void(identity: Identity, standing: Standing) -> bool:
    """Whether whoever signed this node's certificate may not sign any more."""
    return signed_by(identity.certificate, standing.ended) is not None


def root_of(identity: Identity) -> bytes:
    """The public key that makes admins."""
    return key_in(identity.root)
