"""Checks that the results of a chained job come from one run, or from runs that agree (`mesh/model/lineage.py`)."""

from __future__ import annotations

from mesh.model.lineage import continues
from mesh.sched.ledger.facts import Facts
from mesh.sched.ledger.layout import Layout


def unbroken_frames(facts: Facts, layout: Layout) -> int:
    """Return how many frames from the first on have results that continue each other.

    Lost results count too, because other jobs may have read them before they were lost.
    """
    previous, count = None, layout.total // layout.buckets
    for place in range(count):
        results = (facts.results[index] for index in facts.results_of(place))
        found = {
            fact.pieces
            for author, fact in results
            if facts.is_trusted(author, fact) and not facts.is_replaced(fact)
        }
        if len(found) != 1 or not continues(previous, min(found)):
            return place
        previous = min(found)
    return count


def is_broken(facts: Facts, layout: Layout) -> bool:
    """Return whether all frames have results, but from runs that disagree."""
    is_whole = facts.complete and not facts.frames_failed
    return is_whole and unbroken_frames(facts, layout) < layout.total // layout.buckets
