"""Rivals: results that collectors may take in place of others. They are audited even when the budget for audits is spent.

Otherwise a node could wait until a frame is finished and its job's budget is spent, and then publish false pixels of it.

Whoever puts a frame together goes from its first bucket to its last, and takes the result that reaches farthest each time
(`mesh/model/units.py`). So a result can take another's place only where the two share buckets and it reaches at least as
far. Which of them was published first does not matter, since nobody can tell who was not there.

Honest nodes seldom render anything twice, and where their engine is exact, the same unit has the same pixels. A
result that a user asked to render again is no rival of its replacement.
"""

from __future__ import annotations

import random
from collections.abc import Iterator

from mesh.model.ids import NodeId
from mesh.model.units import Unit
from mesh.sched.ledger.facts import Facts
from mesh.sched.ledger.intervals import IntervalSet
from mesh.sched.ledger.layout import Layout

ALWAYS = 64
"""So often a node may publish what was published before, and have each of these results audited. Of n beyond that about
`ALWAYS * (1 + log(n / ALWAYS))` are: a node that goes on without end cannot keep others from work, and never knows which of
them are audited."""


def may_replace(one: Unit, other: Unit) -> bool:
    """Whether collectors may take `one` where they would have taken `other`, of the same frame."""
    return one.start < other.stop <= one.stop


class Rivals:
    """Of one job."""

    __slots__ = ("_published", "_repeats")

    def __init__(self) -> None:
        self._published: dict[int, IntervalSet] = {}
        """By the epoch that the frame had when the result arrived."""
        self._repeats: dict[NodeId, int] = {}
        """How many results of each node shared buckets with earlier ones."""

    def found(self, facts: Facts, layout: Layout, index: int, rng: random.Random) -> Iterator[int]:
        """Indices of results to be looked at, now that there is this one; each result is asked about once."""
        author, fact = facts.results[index]
        start, stop = layout.span(fact.unit)
        published = self._published.setdefault(facts.rerenders.epoch(fact.unit.frame), IntervalSet())
        if published.add(start, stop) == stop - start:
            return
        number = self._repeats[author] = self._repeats.get(author, 0) + 1
        if number > ALWAYS and rng.random() * number >= ALWAYS:
            return
        others = [
            other
            for other in facts.results_of(layout.place(fact.unit.frame))
            if facts.results[other][1].pixels != fact.pixels
            and not facts.is_replaced(facts.results[other][1])
            and facts.verdicts.counts(facts.results[other][0], facts.results[other][1].pixels)
        ]
        if any(may_replace(fact.unit, facts.results[other][1].unit) for other in others):
            yield index
        replacing = [other for other in others if may_replace(facts.results[other][1].unit, fact.unit)]
        if replacing:
            yield rng.choice(replacing)  # one of them, for somebody may have published any number
