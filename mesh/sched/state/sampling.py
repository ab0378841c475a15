"""What one node tracks of a progressive still beside its ledger, and which sums are merged or finished next."""

from __future__ import annotations

from collections.abc import Callable

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId
from mesh.sched.ledger.intervals import IntervalSet
from mesh.sched.ledger.sums import LedgerSum, SumFacts
from mesh.wire.ledger import MAX_SUM_RANGES

MAX_BACKLOG = 5
"""A node with this many unmerged sums renders no more of the still, which bounds the disk space and the queues of links."""
_MAX_MERGED = 64
"""Sums in one merge."""


@dataclass(slots=True)
class SamplingState:
    """Written by `progressive`."""

    epoch: int = 0
    seconds: float = 0.0
    """The time in this epoch during which any node was rendering samples, up to `counted_at`."""
    counted_at: float | None = None
    """None while no node is rendering samples."""
    stopped_at: float | None = None
    is_drained: bool = False
    """No more sums are expected, so the still can be finished."""
    backlog: int = 0
    """The sums of this node that have not been merged yet."""
    merged_at: float = 0.0
    """The pause before the next merge counts from then."""

    @property
    def is_congested(self) -> bool:
        return self.backlog >= MAX_BACKLOG


def sums_to_merge(facts: SumFacts, here: Callable[[NodeId], bool]) -> list[LedgerSum]:
    """Return the inputs of the next merge, or none if it would gain nothing. A single sum is merged to estimate its noise."""
    sums: list[LedgerSum] = []
    samples = IntervalSet()
    for candidate in facts.reachable(here):
        samples.add_all(candidate.samples)
        # The ledger entry of a merged sum can list only a limited number of sample ranges.
        if len(samples) > MAX_SUM_RANGES:
            samples.remove_all(candidate.samples)
        elif len(sums) < _MAX_MERGED:
            sums.append(candidate)
        else:
            break
    return [] if len(sums) == 1 and sums[0].is_merged else sums


def sums_to_finish(facts: SumFacts, state: SamplingState, here: Callable[[NodeId], bool]) -> list[LedgerSum]:
    """Return the inputs of the post-processing, or none if it has to wait. A stopped still waits only for its best sum."""
    sums = facts.reachable(here)
    needed = facts.chosen[:1] if facts.is_stopped else facts.chosen
    return (
        sums if state.is_drained and sums[: len(needed)] == needed and not sums_to_merge(facts, here) else []
    )
