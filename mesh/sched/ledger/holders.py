"""Tracks which nodes hold each result, from their statements about themselves. The order of arrival does not matter.

A result's entry names its first holders. Later, any node may state that it also holds the result, or has lost it.
Of two statements by one node the later counts: the one from the later boot, or the later one within a boot.

If all holders of a result have been offline for too long, an `AwayFact` has it rendered again. Those nodes then
count as not holding it until they return and state otherwise. To order these events, every node counts the
`AwayFact`s for each holder and result. A holder's statement repeats that count, and is believed only while the two
are equal.

Each statement causes a recount of all results with the same digest. There may be very many of those, such as black
buckets. A node that has made too many statements about one digest is therefore ignored, and counts as having lost
the result.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Boot, Digest, NodeId
from mesh.wire.ledger import AwayFact, HolderFact, ResultFact

MAX_STATEMENTS = 32
"""How many statements of one node about one result are accepted. An honest node makes only a few."""
MAX_AWAY_REPORTS = 16
"""How many of one node's reports that the holders of a result are offline are accepted."""


@dataclass(frozen=True, slots=True)
class _Statement:
    """A node's latest statement about whether it holds a result."""

    boot: Boot
    held: bool
    after: int
    """The number of `AwayFact`s about this node and result that the node knew of."""
    number: int = 0
    """How many statements the node has made about the result in total."""


_NO_STATEMENT = _Statement(Boot(0), held=True, after=0)


class Holders:
    def __init__(self) -> None:
        self._statements: dict[Digest, dict[NodeId, _Statement]] = {}
        """For each result, each node's latest statement about whether it holds it."""
        self._away_counts: dict[Digest, dict[NodeId, int]] = {}
        """For each result, how often each holder was reported offline."""
        self._away_reports: dict[tuple[NodeId, Digest], int] = {}
        """How many such reports each node has made about each result."""
        self.ever_lost: dict[Digest, None] = {}
        """The results that any node has ever reported as lost or unreachable. All others still have their first
        holders."""

    def record_statement(self, author: NodeId, boot: Boot, fact: HolderFact) -> None:
        """Record a node's statement that it holds or has lost a result. One from an earlier boot than the current
        statement only adds to the count of statements."""
        statements = self._statements.setdefault(fact.pixels, {})
        before = statements.get(author, _NO_STATEMENT)
        latest = _Statement(boot, fact.held, fact.after) if before.boot <= boot else before
        statements[author] = replace(latest, number=before.number + 1)
        if not fact.held or fact.after or self.exceeds_statement_limit(author, fact.pixels):
            self.ever_lost[fact.pixels] = None

    def exceeds_statement_limit(self, node: NodeId, pixels: Digest) -> bool:
        """Return whether the node has made so many statements about this result that they are ignored."""
        return self._statements.get(pixels, {}).get(node, _NO_STATEMENT).number > MAX_STATEMENTS

    def admit_away_report(self, author: NodeId, fact: AwayFact) -> AwayFact:
        """Count a report of offline holders against its author's limit. Return the report without the results that
        `author` has already reported too often."""
        accepted = []
        for pixels in dict.fromkeys(fact.pixels):
            reports = self._away_reports.get((author, pixels), 0)
            if reports < MAX_AWAY_REPORTS:
                self._away_reports[author, pixels] = reports + 1
                accepted.append(pixels)
        return replace(fact, pixels=tuple(accepted))

    def record_away(self, fact: AwayFact) -> None:
        """Record that the fact's nodes are offline, so that they no longer count as holders of its results."""
        for pixels in fact.pixels:
            away = self._away_counts.setdefault(pixels, {})
            for node in fact.nodes:
                away[node] = away.get(node, 0) + 1
            self.ever_lost[pixels] = None

    def away_count(self, node: NodeId, pixels: Digest) -> int:
        """Return how often `node` was reported offline as a holder of this result."""
        return self._away_counts.get(pixels, {}).get(node, 0)

    def statement(self, node: NodeId, pixels: Digest) -> HolderFact:
        """Return the fact that `node` must publish to count as a holder of this result, whatever was reported before."""
        return HolderFact(pixels, held=True, after=self.away_count(node, pixels))

    def of(self, author: NodeId, fact: ResultFact) -> tuple[NodeId, ...]:
        """Return the nodes that are believed to hold a result that `author` published."""
        return self.believed(fact.pixels, (author, *fact.holders, *self._statements.get(fact.pixels, ())))

    def believed(self, pixels: Digest, nodes: Iterable[NodeId]) -> tuple[NodeId, ...]:
        """Filter the reported holders `nodes` down to those that have not lost the result, without duplicates."""
        return tuple(node for node in dict.fromkeys(nodes) if not self.has_lost(node, pixels))

    def is_held(self, author: NodeId, fact: ResultFact) -> bool:
        """Return whether any node holds the result. An offline node counts until an `AwayFact` names it, because it
        may return with its disk."""
        return fact.pixels not in self.ever_lost or bool(self.of(author, fact))

    def has_lost(self, node: NodeId, pixels: Digest) -> bool:
        """Return whether `node` last stated that it lost the result, has been reported offline since its last
        statement, or is ignored."""
        latest = self._statements.get(pixels, {}).get(node, _NO_STATEMENT)
        return (
            not latest.held
            or self.away_count(node, pixels) != latest.after
            or self.exceeds_statement_limit(node, pixels)
        )
