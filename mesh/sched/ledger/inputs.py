"""Reads a source job's ledger on behalf of a job that has its results as inputs."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from mesh.model.ids import Digest, NodeId
from mesh.model.units import cover
from mesh.sched.ledger.facts import Facts
from mesh.sched.ledger.layout import Layout
from mesh.sched.notifications import JobResult


def frame_results(
    facts: Facts, layout: Layout, frame: int, online: Callable[[NodeId], bool]
) -> list[JobResult] | None:
    """Return valid results that make up a whole frame, in order, or None if online nodes do not have all of it."""
    results = [facts.result(index) for index in _indices(facts, layout, frame) if facts.counts(index)]
    results = [result for result in results if any(map(online, result.holders))]
    # The result of post-processing is the whole frame, so the newest one is enough.
    if layout.has_post_processing:
        return [result for result in results if layout.is_progressive or result.unit.stop == layout.buckets][
            -1:
        ] or None
    chosen = cover([(result.unit.start, result.unit.stop) for result in results], layout.buckets)
    return None if chosen is None else [results[index] for index in chosen]


def invalid_results(facts: Facts, layout: Layout, frames: Iterable[int]) -> set[Digest]:
    """Return the results of these frames that are incorrect or replaced, unless a valid one has the same bytes."""
    results = [facts.results[index] for frame in frames for index in _indices(facts, layout, frame)]
    valid = {
        fact.pixels
        for author, fact in results
        if facts.is_trusted(author, fact) and not facts.is_replaced(fact)
    }
    return {fact.pixels for _, fact in results} - valid


def _indices(facts: Facts, layout: Layout, frame: int) -> tuple[int, ...]:
    try:
        return facts.results_of(layout.place(frame))
    except KeyError:  # any member may have written the list of inputs
        return ()
