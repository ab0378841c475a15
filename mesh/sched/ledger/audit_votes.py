"""Decides from the votes of audits which results are incorrect. The same votes give the same verdict on every node.

An audit renders a piece of another node's result again, and compares the two. One difference proves nothing,
because either node may be wrong, so more nodes vote on the same piece. A result is incorrect if at least two
auditors, and a majority of all who voted, found a difference.

The node that published an incorrect result is banned, and none of its results for the job count any more. If a user
includes the node again (`mesh include`), only the results that were found incorrect stay rejected.
"""

from __future__ import annotations

from dataclasses import field

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, NodeId
from mesh.model.units import Unit
from mesh.wire.ledger import AuditFact

QUORUM = 2
MAX_DIFFERENCES = 64
"""How many differences one auditor may report in a job. An honest auditor finds only a few, because a node that is
caught once takes no further part."""

ResultKey = tuple[NodeId, Digest]
"""The node that published a result, and the result's digest."""


def is_incorrect(against: int, votes: int) -> bool:
    """Return whether a result is incorrect if `against` of its `votes` found a difference."""
    return against >= QUORUM and 2 * against > votes


@dataclass(slots=True)
class Ballot:
    """The votes on one result, by auditor."""

    piece: Unit
    """The piece that further auditors should render: that of the first vote that differed, or else of the first vote."""
    votes: dict[NodeId, AuditFact] = field(default_factory=dict)

    def against(self) -> list[NodeId]:
        return [node for node, fact in self.votes.items() if not fact.equal]

    @property
    def is_incorrect(self) -> bool:
        return is_incorrect(len(self.against()), len(self.votes))

    @property
    def disputed(self) -> bool:
        """Whether an auditor found a difference, and the votes have not yet decided which side is wrong."""
        against = len(self.against())
        return against > 0 and not self.is_incorrect and len(self.votes) - against < QUORUM


class AuditVotes:
    """The audit votes of one job, and the bans that follow from them."""

    def __init__(self) -> None:
        self.ballots: dict[ResultKey, Ballot] = {}
        self.checked = 0
        """The number of buckets that audits have rendered."""
        self.confirmed: dict[NodeId, int] = {}
        """For each node, the number of audits that confirmed its results."""
        self.banned: frozenset[NodeId] = frozenset()
        self.pardoned: frozenset[NodeId] = frozenset()
        """The nodes that users have included again."""
        self._contested: dict[ResultKey, Ballot] = {}
        """The ballots in which an auditor found a difference. They stay few, however many ballots there are."""
        self._differences: dict[NodeId, int] = {}
        """How many differences each auditor has reported."""
        self._incorrect: frozenset[ResultKey] = frozenset()

    def learn(self, auditor: NodeId, fact: AuditFact) -> bool:
        """Record an auditor's vote, and return whether the set of incorrect results has changed.

        A vote is ignored if it is on the auditor's own result, is its second on that result, or exceeds its limit
        of differences.
        """
        key = (fact.renderer, fact.pixels)
        if auditor == fact.renderer:
            return False
        if not fact.equal and not self._admit_difference(auditor):
            return False
        self.checked += fact.unit.size
        ballot = self.ballots.setdefault(key, Ballot(fact.unit))
        if auditor in ballot.votes:
            return False
        if not fact.equal and key not in self._contested:
            ballot.piece = fact.unit
            self._contested[key] = ballot
        ballot.votes[auditor] = fact
        if fact.equal:
            self.confirmed[fact.renderer] = self.confirmed.get(fact.renderer, 0) + 1
        return key in self._contested and self._judge()

    def _admit_difference(self, auditor: NodeId) -> bool:
        """Count a difference that the auditor reports, and return whether it is within the auditor's limit."""
        found = self._differences[auditor] = self._differences.get(auditor, 0) + 1
        return found <= MAX_DIFFERENCES

    def pardon(self, nodes: frozenset[NodeId]) -> bool:
        """Set the nodes that users have included again, and return whether that changes which results count."""
        before = self.banned - self.pardoned
        self.pardoned = nodes
        return before != self.banned - self.pardoned

    def counts(self, author: NodeId, pixels: Digest) -> bool:
        """Return whether a result is trusted: it was not found incorrect, and its author is not banned or was
        included again."""
        if author in self.banned and author not in self.pardoned:
            return False
        return (author, pixels) not in self._incorrect

    def outvoted(self, node: NodeId) -> int:
        """Count the differences that `node` reported and that other auditors have refuted."""
        return sum(
            node in ballot.against()
            for ballot in self._contested.values()
            if not ballot.is_incorrect and not ballot.disputed
        )

    def disputes(self) -> list[tuple[ResultKey, Ballot]]:
        return [(key, ballot) for key, ballot in self._contested.items() if ballot.disputed]

    def _judge(self) -> bool:
        """Recompute the incorrect results and the banned nodes, and return whether the former have changed."""
        incorrect = frozenset(key for key, ballot in self._contested.items() if ballot.is_incorrect)
        changed = incorrect != self._incorrect
        self._incorrect = incorrect
        self.banned = frozenset(author for author, _ in incorrect)
        return changed


def audit_chance(budget: float, unit: int, piece: int, confirmed: int, auditors: int) -> float:
    """Return the probability with which each of `auditors` nodes audits a result of `unit` buckets.

    An audit renders `piece` buckets again, and all audits together should cost about the fraction `budget` of the
    work. A node without `confirmed` results is audited twice as often, and one with many half as often. Each
    auditor draws for itself, so no node can predict which of its results will be audited.
    """
    if auditors <= 0 or piece <= 0:
        return 0.0
    scrutiny = max(0.5, 2.0 / (1.0 + confirmed / 10.0))
    return min(1.0, budget * unit / piece * scrutiny) / auditors
