"""The mesh-wide list of bans. A node that has published an incorrect result gets no work until a user pardons it.

When audits find a result incorrect, each node that follows the job's ledger collects the signed findings into
a ban and gossips it. Every receiver verifies the findings itself, persists the ban, and forwards what is new
to it. So no single node can ban another, and a cheating node cannot suppress its ban. Anti-entropy repairs
what gossip misses when nodes compare their lists of jobs. The list is a CRDT: two nodes that have exchanged
their bans agree, in whatever order those arrived.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from hashlib import blake2b

from mesh.model.extensible import features_of
from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.units import Unit
from mesh.sched.ledger.audit_votes import QUORUM, Ballot, is_incorrect
from mesh.sched.ledger.edits import is_valid_edit
from mesh.sched.notifications import ConvictionRefused, NodeConvicted, NodePardoned, SelfConvicted
from mesh.sched.rights import Rights
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.wire.jobs import Edit, EditName, Participation
from mesh.wire.records import OF_MESH, ConvictionsRecord
from mesh.wire.trust import MAX_CONVICTIONS, MAX_FINDINGS, Conviction, Convictions, Finding

Key = tuple[JobId, NodeId]
"""The job in which a node was caught, and that node."""

_MAX_REFUSED = 256


class BanList:
    def __init__(self, core: Core, rights: Rights) -> None:
        self._core = core
        self._rights = rights
        self._known: dict[Key, Conviction] = {}
        self._refused: dict[tuple[NodeId, Key], None] = {}
        """The invalid bans that were reported already, because they keep arriving."""
        self.banned: frozenset[NodeId] = frozenset()
        """The banned nodes. They get no work of any job that has not explicitly included them."""
        self.on_change: Callable[[], None] = lambda: None
        """Called when `banned` has changed."""

    def bans_in_force(self, node: NodeId) -> list[Conviction]:
        """Return the node's bans that are in force."""
        return [
            known for (_, whom), known in sorted(self._known.items()) if whom == node and is_in_force(known)
        ]

    def is_banned_from(self, job: JobId, node: NodeId) -> bool:
        """Return whether the node was banned for this job and has not been pardoned since."""
        known = self._known.get((job, node))
        return known is not None and is_in_force(known)

    def checksum(self, *, extensions: bool = True) -> int:
        """Return a checksum of all bans for anti-entropy, or 0 if there are none. Without `extensions`, it
        covers only those that 0.1.0 can read."""
        digest = blake2b(digest_size=7)
        covered = sorted(item for item in self._known.items() if extensions or not features_of(item[1]))
        for (job, node), known in covered:
            pardon = 0 if known.pardon is None else known.pardon.counter
            digest.update(b"%b%b%d" % (job, node, pardon))
            for finding in known.findings:
                digest.update(b"%b%b%d" % (finding.auditor, finding.fact.pixels, finding.fact.equal))
        return int.from_bytes(digest.digest(), "big") if covered else 0

    # --- updates ------------------------------------------------------------------------------------

    def update_from_ballot(self, job: Job, node: NodeId, ballot: Ballot) -> None:
        """Create or update a ban from the audits of a result of `node`. Later votes can also overturn a ban.

        Only findings that their auditors signed individually are used, because other nodes must be able to verify them.
        """
        known = self._known.get((job.id, node))
        findings = [
            Finding(auditor, fact)
            for auditor, fact in sorted(ballot.votes.items())
            if self._rights.verify_finding(job.id, job.submitter, auditor, fact)
        ]
        # Findings against the result come first, so that enough of them survive the cut to MAX_FINDINGS.
        findings.sort(key=lambda finding: finding.fact.equal)
        ban = Conviction(job.id, job.submitter, tuple(findings[:MAX_FINDINGS]))
        if findings and (_is_proven(ban) or (known is not None and _pixels(known) == _pixels(ban))):
            self._merge([ban], None)

    def pardon(self, job: Job, node: NodeId, edit: Edit) -> None:
        """Attach an edit to the node's ban for this job, if it is a valid pardon and newer than the findings."""
        known = self._known.get((job.id, node))
        new = known is not None and edit.counter > _pardon_threshold(known) and edit != known.pardon
        if known is not None and new and self._is_pardon(known, node, edit):
            self._merge([replace(known, pardon=edit)], None)

    def receive(self, sender: NodeId, message: Convictions) -> None:
        """Merge the valid bans in a message from another node."""
        valid = [
            ban
            for ban in message.convictions
            if ban.findings and (self._known.get(_key(ban)) == ban or self._verify(sender, ban))
        ]
        self._merge(valid, sender)

    def send_all(self, to: NodeId) -> None:
        """Send all bans to a node whose checksum differs."""
        self._core.send(to, Convictions(self.known()))

    def known(self) -> tuple[Conviction, ...]:
        return tuple(self._known.values())

    def restore(self, record: ConvictionsRecord) -> None:
        """Load the persisted bans. They are verified again, because this node may have joined another mesh since."""
        self._known = {_key(ban): ban for ban in record.convictions if self._is_signed(ban)}
        self._refresh()

    def _merge(self, bans: list[Conviction], sender: NodeId | None) -> None:
        """Merge verified bans into the list. Changes are reported, persisted, and gossiped to nodes other
        than `sender`."""
        core = self._core
        changed = []
        for ban in bans:
            key = _key(ban)
            mine = self._known.get(key)
            joined = ban if mine is None else _join(mine, ban)
            if joined == mine or (mine is None and not self._make_space()):
                continue
            self._known[key] = joined
            changed.append(joined)
            self._notify_change(key[1], mine, joined)
        if not changed:
            return
        core.persist(OF_MESH, ("convictions",), ConvictionsRecord(self.known()))
        is_small = len(core.peers) <= core.config.small_mesh
        audience = core.peers.nodes() if is_small else core.peers.sample(core.rng, core.config.fanout)
        # The banned node should learn of it soon, because its owner can fix the cause.
        concerned = [node for ban in changed if (node := _key(ban)[1]) in core.peers]
        for to in dict.fromkeys([*audience, *concerned]):
            if to != sender:
                core.send(to, Convictions(tuple(changed)))
        self._refresh()

    def _make_space(self) -> bool:
        """Return whether one more ban fits into the list. If it is full, a ban that is no longer in force is dropped."""
        if len(self._known) < MAX_CONVICTIONS:
            return True
        pardoned = next((key for key, known in self._known.items() if not is_in_force(known)), None)
        if pardoned is not None:
            del self._known[pardoned]
        return pardoned is not None

    def _refresh(self) -> None:
        before = self.banned
        self.banned = frozenset(node for (_, node), known in self._known.items() if is_in_force(known))
        if self.banned != before:
            self.on_change()

    def _notify_change(self, node: NodeId, before: Conviction | None, after: Conviction) -> None:
        """Notify clients if the node's ban has come into force or was lifted."""
        core = self._core
        stood, stands = before is not None and is_in_force(before), is_in_force(after)
        if stands and not stood:
            unit, witnesses = evidence_of(after)
            if node == core.me:
                core.notify(SelfConvicted(after.job, unit, witnesses))
            else:
                core.notify(NodeConvicted(after.job, node, unit, witnesses))
        elif stood and not stands:
            core.notify(NodePardoned(after.job, node, None if after.pardon is None else after.pardon.author))

    # --- verification -------------------------------------------------------------------------------

    def _verify(self, sender: NodeId, ban: Conviction) -> bool:
        """Return whether a received ban is valid. An invalid one is reported once, with the node that sent it.

        A valid ban has signed findings about one result from a quorum of distinct other nodes. A ban that is dated
        so far ahead that no pardon could follow it yet is ignored for now, as such edits are.
        """
        if _pardon_threshold(ban) > self._core.max_edit_counter():
            return False
        node = ban.findings[0].fact.renderer
        auditors = [finding.auditor for finding in ban.findings]
        is_valid = (
            len(set(auditors)) == len(auditors)
            and node not in auditors
            and len({(finding.fact.renderer, finding.fact.pixels) for finding in ban.findings}) == 1
            and len(_against(ban)) >= QUORUM
            and self._is_signed(ban)
            and (ban.pardon is None or self._is_pardon(ban, node, ban.pardon))
        )
        refused = (sender, (ban.job, node))
        if not is_valid and refused not in self._refused and len(self._refused) < _MAX_REFUSED:
            self._refused[refused] = None
            self._core.notify(ConvictionRefused(ban.job, node, sender))
        return is_valid

    def _is_signed(self, ban: Conviction) -> bool:
        """Return whether every finding is signed by its auditor, and that auditor was once admitted to the mesh."""
        return all(
            self._rights.verify_finding(ban.job, ban.submitter, finding.auditor, finding.fact)
            for finding in ban.findings
        )

    def _is_pardon(self, ban: Conviction, node: NodeId, edit: Edit) -> bool:
        """Return whether the edit includes `node` again, and its author has the right to pardon it."""
        actual = (edit.name, edit.subject, edit.number)
        expected = (EditName.EXCLUDED, node, Participation.INCLUDED.value)
        return (
            actual == expected
            and is_valid_edit(edit)
            and self._rights.may_pardon(ban.job, ban.submitter, node, edit)
        )


def is_in_force(ban: Conviction) -> bool:
    """Return whether the ban is in force. A pardon does not cover findings that were made after it."""
    pardoned = ban.pardon is not None and ban.pardon.counter > _pardon_threshold(ban)
    return not pardoned and _is_proven(ban)


def _is_proven(ban: Conviction) -> bool:
    return is_incorrect(len(_against(ban)), len(ban.findings))


def evidence_of(ban: Conviction) -> tuple[Unit, tuple[NodeId, ...]]:
    """Return the piece that was found incorrect, and the auditors that found it so."""
    against = _against(ban)
    return against[0].fact.unit, tuple(finding.auditor for finding in against)


def _against(ban: Conviction) -> list[Finding]:
    return [finding for finding in ban.findings if not finding.fact.equal]


def _pardon_threshold(ban: Conviction) -> int:
    """Return the edit counter that a pardon must exceed to cover this ban."""
    return min((finding.fact.after for finding in _against(ban)), default=0)


def _key(ban: Conviction) -> Key:
    return ban.job, ban.findings[0].fact.renderer


def _join(mine: Conviction, theirs: Conviction) -> Conviction:
    """Merge two bans of the same node and job. The result does not depend on their order.

    If they are about different results, a ban that the votes prove wins, and then the one that was found after the
    later pardon. Otherwise their findings are united, and an auditor that has signed both outcomes counts as
    confirming the result. The newest pardon is kept.
    """
    pardons = [ban.pardon for ban in (mine, theirs) if ban.pardon is not None]
    pardon = max(pardons, key=lambda edit: (edit.counter, edit.author, edit.proof), default=None)
    if _pixels(mine) != _pixels(theirs):
        return replace(max(mine, theirs, key=_precedence), pardon=pardon)
    votes: dict[NodeId, Finding] = {}
    for finding in sorted([*mine.findings, *theirs.findings], key=_rank):
        votes.setdefault(finding.auditor, finding)
    findings = sorted(votes.values(), key=lambda finding: (finding.fact.equal, finding.auditor))
    return Conviction(mine.job, mine.submitter, tuple(findings[:MAX_FINDINGS]), pardon)


def _precedence(ban: Conviction) -> tuple[bool, int, Digest]:
    return _is_proven(ban), _pardon_threshold(ban), _pixels(ban)


def _rank(finding: Finding) -> tuple[bool, int, bytes]:
    return not finding.fact.equal, finding.fact.after, finding.fact.proof


def _pixels(ban: Conviction) -> Digest:
    return ban.findings[0].fact.pixels
