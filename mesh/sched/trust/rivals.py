"""Rivals are results that may be used in place of others. They are audited even when the audit budget is spent.

Otherwise a node could wait until a frame is finished and its job's budget is spent, and then publish an
incorrect result for it.

A frame is assembled from its first bucket to its last, each time with the result that reaches farthest
(`mesh/model/units.py`). So a result can replace another only if the two overlap and it reaches at least as
far. The order of publication does not matter, because a node that was offline cannot know it.

Honest nodes seldom render anything twice, and with an exact engine the same unit has the same pixels. A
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

ALWAYS_AUDITED = 64
"""This many overlapping results of a node are all audited. Of n results beyond that, about
`ALWAYS * (1 + log(n / ALWAYS))` are. A node that publishes endlessly therefore cannot keep the auditors busy, and
never knows which results are audited."""


def may_replace(unit: Unit, other: Unit) -> bool:
    """Return whether the assembly of a frame may use `unit` where it would have used `other`."""
    return unit.start < other.stop <= unit.stop


class Rivals:
    """Finds the rivals among one job's results."""

    __slots__ = ("_published", "_repeats")

    def __init__(self) -> None:
        self._published: dict[int, IntervalSet] = {}
        """The positions that have results, by the epoch that the frame had when the result arrived."""
        self._repeats: dict[NodeId, int] = {}
        """How many results of each node shared buckets with earlier ones."""

    def results_to_audit(self, facts: Facts, layout: Layout, index: int, rng: random.Random) -> Iterator[int]:
        """Yield the indices of the results to audit because of the new result at `index`. Call this once for
        each result.

        If it overlaps earlier results with other pixels, it is yielded if it may replace one of them, and so
        is one result that may replace it.
        """
        author, fact = facts.results[index]
        start, stop = layout.span(fact.unit)
        published = self._published.setdefault(facts.rerenders.epoch(fact.unit.frame), IntervalSet())
        if published.add(start, stop) == stop - start:
            return
        number = self._repeats[author] = self._repeats.get(author, 0) + 1
        if number > ALWAYS_AUDITED and rng.random() * number >= ALWAYS_AUDITED:
            return
        others = [
            other
            for other in facts.results_of(layout.place(fact.unit.frame))
            if facts.results[other][1].pixels != fact.pixels
            and not facts.is_replaced(facts.results[other][1])
            and facts.audit_votes.counts(facts.results[other][0], facts.results[other][1].pixels)
        ]
        if any(may_replace(fact.unit, facts.results[other][1].unit) for other in others):
            yield index
        replacing = [other for other in others if may_replace(facts.results[other][1].unit, fact.unit)]
        if replacing:
            yield rng.choice(replacing)  # only one, because a node may have published any number
