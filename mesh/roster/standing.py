"""Derives the admins, removed nodes and invites from a set of statements, whatever their order of arrival.

An admin signs with an *issuing key*. A *termination* ends such a key: it is a revocation, or the admin's removal.

1. Only the root key grants issuing keys.
2. Any key that was ever granted can terminate another, so that a stolen key can be stopped from any admin's machine.
   A termination is void if its author was itself terminated by a third party: the root key, or an admin other than
   its target. Two admins therefore prevail over one, and a terminated admin cannot take others with it.
3. If admins terminate each other, as a pair or in a longer cycle, the one with the earliest grant stays. The dates of
   the terminations cannot decide, because a stolen key can sign any date, but only the root key dates grants. The
   others' terminations of that admin are ignored entirely.
4. All other statements of an issuing key are valid until it is terminated. After that, only those that a termination
   lists stay valid. A thief can therefore admit and remove no one with the key, and the admin's earlier actions stand.
   The exception is a removed admin's invites, which end with it, because a thief may have made them.
5. A grant cancels the revocations that it lists. It also lists what the key signed while it was revoked, which stays
   void. Nothing cancels a removal.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import field, replace
from hashlib import blake2b

from mesh.identity.certificates import is_pool, node_id_of
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId
from mesh.wire.codec import encode_record
from mesh.wire.roster import Deed, Statement

_TERMINATING_DEEDS = (Deed.REMOVED, Deed.REVOKED)


@dataclass(frozen=True, slots=True)
class RosterState:
    """The state of the mesh's membership, as derived from the statements."""

    valid: frozenset[bytes]
    """The names of the valid statements."""
    issuers: Mapping[bytes, NodeId]
    """The issuing keys that may sign for the mesh, and the admin node of each."""
    ended: frozenset[bytes]
    """The issuing keys that have been revoked, or whose admin has been removed."""
    removed: Mapping[NodeId, Statement]
    """The removed nodes, each with its earliest removal."""
    invites: Mapping[bytes, Statement]
    """The invites by public key, including spent and expired ones. Withdrawn ones and those of removed
    admins are left out."""
    admitted: Mapping[NodeId, Statement]
    """The latest admission of each node."""
    pools: Mapping[NodeId, Statement] = field(default_factory=dict)
    """The worker pools, including those that have ended. They are not in `admitted`."""

    def end_of_pool(self, pool: NodeId) -> Statement | None:
        """The statement that has ended a pool, if any: its own removal, or that of its creator, who knows its
        invite."""
        created = self.pools.get(pool)
        return self.removed.get(pool) or (created and self.removed.get(node_id_of(created.author)))

    def open_pools(self) -> dict[bytes, Statement]:
        """The pools that accept workers, by their public keys."""
        return {
            admission.key: admission
            for pool, admission in self.pools.items()
            if self.end_of_pool(pool) is None
        }

    def uses(self, invite: bytes) -> int:
        """How many nodes the invite has admitted."""
        return sum(admission.invite == invite for admission in self.admitted.values())


def signed_bytes(statement: Statement) -> bytes:
    """The bytes that a statement's signature covers."""
    return b"render-mesh roster" + encode_record(replace(statement, signature=b""))


def name_of(statement: Statement) -> bytes:
    """A statement's name: a 16-byte hash of all but its signature."""
    return blake2b(signed_bytes(statement), digest_size=16).digest()


@dataclass(frozen=True, slots=True)
class _Termination:
    """A statement that terminates issuing keys: a revocation, or the removal of an admin."""

    author: bytes
    keys: frozenset[bytes]
    standing: frozenset[bytes]
    """The names of the statements by those keys that stay valid."""


def evaluate(root: bytes, statements: Mapping[bytes, Statement]) -> RosterState:
    """Derives the admins, removed nodes, invites and admissions from a set of statements, by the rules above.

    `statements` are keyed by name, and their signatures have been verified. `root` is the public root key.
    """
    in_order = sorted(statements.items(), key=lambda item: (item[1].at_ms, item[0]))
    grants = [
        statement for _, statement in in_order if statement.deed is Deed.GRANTED and statement.author == root
    ]
    granted = {statement.key for statement in grants}
    taken_back = {(statement.key, name) for statement in grants for name in statement.standing}
    """The statements that grants cancel, as (granted key, name). Each is a revocation of that key, or was
    signed by it while it was revoked."""
    terminations: dict[bytes, _Termination] = {}
    for name, statement in in_order:
        if statement.deed in _TERMINATING_DEEDS and (statement.author == root or statement.author in granted):
            keys = _keys_ended(statement, grants)
            if keys and taken_back.isdisjoint({(statement.subject, name), (statement.author, name)}):
                terminations[name] = _Termination(statement.author, keys, frozenset(statement.standing))
    terminations = _effective_terminations(
        terminations, list(dict.fromkeys(statement.key for statement in grants))
    )
    ended: dict[bytes, set[bytes]] = {}
    """The terminated issuing keys, each with the names of its statements that stay valid."""
    for termination in terminations.values():
        for key in termination.keys:
            ended.setdefault(key, set()).update(termination.standing)

    def counts(name: bytes, statement: Statement) -> bool:
        """Whether a statement is valid. A cancelled revocation is, although it no longer terminates a key."""
        if statement.author == root or name in terminations or (statement.subject, name) in taken_back:
            return True
        if (
            statement.deed is Deed.GRANTED
            or statement.author not in granted
            or (statement.author, name) in taken_back
        ):
            return False
        # It would terminate a key, but is not among the terminations that prevailed.
        if statement.deed in _TERMINATING_DEEDS and _keys_ended(statement, grants):
            return False
        return statement.author not in ended or name in ended[statement.author]

    counting = {name: statement for name, statement in in_order if counts(name, statement)}

    def valid(deed: Deed) -> list[Statement]:
        return [statement for statement in counting.values() if statement.deed is deed]

    withdrawn = {statement.subject for statement in valid(Deed.WITHDRAWN)}
    removed = {NodeId(statement.subject): statement for statement in reversed(valid(Deed.REMOVED))}
    removed_keys = {statement.key for statement in grants if statement.subject in removed}
    return RosterState(
        frozenset(counting),
        {statement.key: NodeId(statement.subject) for statement in grants if statement.key not in ended},
        frozenset(ended),
        removed,
        {
            statement.subject: statement
            for statement in valid(Deed.INVITED)
            if statement.subject not in withdrawn and statement.author not in removed_keys
        },
        {NodeId(statement.subject): statement for statement in valid(Deed.ADMITTED) if not statement.is_pool},
        {
            NodeId(statement.subject): statement
            for statement in reversed(valid(Deed.ADMITTED))
            if _is_valid_pool(statement)
        },
    )


def _is_valid_pool(admission: Statement) -> bool:
    return (
        admission.is_pool
        and admission.subject == node_id_of(admission.key)
        and is_pool(admission.certificate, admission.key)
    )


def _prevailing(terminations: Mapping[bytes, _Termination]) -> dict[bytes, _Termination]:
    """Applies rule 2: returns the terminations that are not voided by another one that prevails.

    A termination is voided if a third party has terminated its author without listing it as still valid.
    This is resolved step by step. Terminations that void each other in a cycle all prevail.
    """
    against: dict[bytes, list[bytes]] = {}
    spared: dict[tuple[bytes, frozenset[bytes]], set[bytes]] = {}
    """The statements that an author keeps valid when it terminates some keys. The list may span several
    statements."""
    for name, termination in terminations.items():
        spared.setdefault((termination.author, termination.keys), set()).update(termination.standing)
        for key in termination.keys:
            against.setdefault(key, []).append(name)
    objections = {
        name: [
            other
            for other in against.get(termination.author, ())
            if name not in spared[terminations[other].author, terminations[other].keys]
            and terminations[other].author not in termination.keys
        ]
        for name, termination in terminations.items()
    }
    prevailing: set[bytes] = set()
    void: set[bytes] = set()
    while True:
        undecided = terminations.keys() - prevailing - void
        upheld = {name for name in undecided if void.issuperset(objections[name])}
        refuted = {name for name in undecided if not prevailing.isdisjoint(objections[name])}
        if not (upheld or refuted):
            return {name: termination for name, termination in terminations.items() if name not in void}
        prevailing |= upheld
        void |= refuted


def _effective_terminations(
    terminations: Mapping[bytes, _Termination], by_seniority: Sequence[bytes]
) -> dict[bytes, _Termination]:
    """Returns the terminations that take effect, by rules 2 and 3.

    One that loses by seniority must not void any other, so the rest are evaluated again without it.
    """
    while outranked := _outranked(prevailing := _prevailing(terminations), by_seniority):
        terminations = {
            name: termination for name, termination in terminations.items() if name not in outranked
        }
    return prevailing


def _outranked(terminations: Mapping[bytes, _Termination], by_seniority: Sequence[bytes]) -> set[bytes]:
    """Applies rule 3: where admins have terminated each other in a cycle, returns their terminations of its
    most senior admin."""
    ended_by = {
        author: {
            key
            for termination in terminations.values()
            if termination.author == author
            for key in termination.keys - {author}
        }
        for author in by_seniority
    }
    reached = {author: _transitively_ended(author, ended_by) for author in by_seniority}

    def is_outranked(termination: _Termination) -> bool:
        """Whether it terminates the most senior admin of a cycle that includes its author."""
        cycle = [
            key
            for key in by_seniority
            if key in reached.get(termination.author, ()) and termination.author in reached[key]
        ]
        return bool(cycle) and cycle[0] in termination.keys - {termination.author}

    return {name for name, termination in terminations.items() if is_outranked(termination)}


def _transitively_ended(author: bytes, ended_by: Mapping[bytes, Iterable[bytes]]) -> set[bytes]:
    """The keys that `author` has terminated, directly or through a chain of terminations."""
    found: set[bytes] = set()
    pending = [author]
    while pending:
        fresh = set(ended_by[pending.pop()]) - found
        found |= fresh
        pending += fresh
    return found


def _keys_ended(statement: Statement, grants: Iterable[Statement]) -> frozenset[bytes]:
    """The granted issuing keys that a removal or a revocation terminates."""
    if statement.deed is Deed.REVOKED:
        return frozenset(grant.key for grant in grants if grant.key == statement.subject)
    return frozenset(grant.key for grant in grants if grant.subject == statement.subject)
