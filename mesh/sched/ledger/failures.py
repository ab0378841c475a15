"""Tracks which nodes have failed at which units of a job, and which positions have no attempts left.

A retry starts a new epoch. Failures of earlier epochs stay on record, but are forgiven. A rerender does the same
for its frames.

If a scene does not fit into a node's memory, or its files onto the disk, the unit does not lose an attempt. Only
that node stops trying. A reported memory requirement applies to other nodes only once two nodes have reported it,
because a single lying node could otherwise keep all nodes from the job.
"""

from __future__ import annotations

from heapq import nlargest
from itertools import pairwise

from mesh.model.ids import NodeId
from mesh.model.rerenders import Rerenders
from mesh.sched.ledger.intervals import Interval, IntervalSet
from mesh.sched.ledger.layout import Layout
from mesh.wire.ledger import FailureFact


class Failures:
    def __init__(self, layout: Layout, attempts: int) -> None:
        """A position is given up after `attempts` failures."""
        self._layout = layout
        self._attempts = attempts
        self.epoch = 0
        """The counter of the latest retry edit. Only failures of this epoch count."""
        self.rerenders = Rerenders()
        self.all: list[tuple[NodeId, FailureFact]] = []
        """Every failure, including forgiven ones, in the order in which this node learned of them."""
        self.by_node: dict[NodeId, int] = {}
        """The number of failures that each node is blamed for in this epoch."""
        self.memory_too_small: dict[NodeId, int] = {}
        """The nodes that ran out of memory for the scene in this epoch, each with the bytes that it reported the
        scene to need."""
        self.memory = 0
        """The bytes that the scene needs according to at least two nodes: the second highest report."""
        self.disk_too_small: set[NodeId] = set()
        """Nodes whose disks the scene's files do not fit onto, in this epoch."""
        self.small_cards: set[NodeId] = set()
        """Nodes that have left the job in this epoch, because it does not fit onto their graphics cards."""
        self.overflows: dict[NodeId, IntervalSet] = {}
        """By node, the positions that did not fit onto its card in this epoch."""
        self.for_files: list[tuple[NodeId, FailureFact]] = []
        """The failures of this epoch that name missing files. No node is blamed for them."""
        self._by_frame: dict[int, list[tuple[NodeId, FailureFact]]] = {}
        self._failure_levels: dict[int, list[IntervalSet]] = {}
        """For each frame, `attempts` sets of positions: those that have failed at least once in this epoch, at least
        twice, and so on. A node can report any number of failures, and this structure does not grow with that number."""

    def learn(self, author: NodeId, fact: FailureFact, place: int) -> None:
        """Record a failure of the frame that is at `place` in the render order."""
        self.all.append((author, fact))
        self._by_frame.setdefault(place, []).append((author, fact))
        self._blame(author, fact)
        self._use_attempt(fact, place)

    def forgive(self, epoch: int) -> None:
        """Make `epoch` the current epoch, and rebuild all counts from the failures that are not forgiven."""
        self.epoch = epoch
        self.by_node.clear()
        self.memory_too_small.clear()
        self.disk_too_small.clear()
        self.small_cards.clear()
        self.overflows.clear()
        self.for_files.clear()
        self.memory = 0
        self._failure_levels.clear()
        for author, fact in self.all:
            self._blame(author, fact)
        for place, tries in self._by_frame.items():
            for _, fact in tries:
                self._use_attempt(fact, place)

    def _blame(self, author: NodeId, fact: FailureFact) -> None:
        """Record what a failure says about its node: too little memory, disk space or card memory, missing files, or
        an ordinary failure. Forgiven failures are ignored."""
        if self.forgives(fact):
            return
        if fact.memory:
            self.memory_too_small[author] = max(fact.memory, self.memory_too_small.get(author, 0))
            # Each node reports a lower bound for the bytes that the scene needs. The second highest counts, so that
            # one node's report cannot exclude others.
            _, self.memory = nlargest(2, (*self.memory_too_small.values(), 0))
        elif fact.no_room and fact.card_full:
            self.small_cards.add(author)
        elif fact.no_room:
            self.disk_too_small.add(author)
        elif fact.missing:
            self.for_files.append((author, fact))
        else:
            self.by_node[author] = self.by_node.get(author, 0) + 1
            if fact.card_full:
                self.overflows.setdefault(author, IntervalSet()).add(*self._layout.span(fact.unit))

    def forgives(self, fact: FailureFact) -> bool:
        """Return whether the failure is not of its frame's current epoch. Its epoch may be an earlier one, or one
        that never existed."""
        return fact.epoch != self.epoch_of(fact.unit.frame)

    def epoch_of(self, frame: int) -> int:
        """The epoch in which failures of this frame count."""
        return max(self.epoch, self.rerenders.epoch(frame))

    def places(self) -> list[int]:
        """Return the places of the frames that have ever had a failure."""
        return list(self._by_frame)

    def tried_by(self, start: int, stop: int) -> list[NodeId]:
        """Return the nodes that have failed at any of these positions of one frame in this epoch, once for each
        failure."""
        return [
            author
            for author, (first, last), _ in self._tries(start // self._layout.buckets)
            if first < stop and start < last
        ]

    def exhausted(self, start: int, stop: int) -> list[Interval]:
        """Return the parts of this range of one frame that have no attempts left in this epoch. They have failed
        often enough, or once in a way that would recur on any node."""
        levels = self._failure_levels.get(start // self._layout.buckets)
        return [] if levels is None else levels[-1].within(start, stop)

    def _use_attempt(self, fact: FailureFact, place: int) -> None:
        """Use up one attempt of the failure's positions, or all attempts if no other node could succeed. A failure
        that is forgiven, or that only shows the node to be too small, uses none."""
        if self.forgives(fact) or fact.is_scene_too_large or fact.card_full:
            return
        span = self._layout.span(fact.unit)
        levels = self._failure_levels.setdefault(place, [IntervalSet() for _ in range(self._attempts)])
        # Promote the positions by one level, from the top down so that none is promoted twice.
        for fewer, more in reversed(list(pairwise(levels))):
            more.add_all(fewer.within(*span))
        for failed in levels if not fact.retryable or fact.missing else levels[:1]:
            failed.add(*span)

    def _tries(self, place: int) -> list[tuple[NodeId, Interval, FailureFact]]:
        return [
            (author, self._layout.span(fact.unit), fact)
            for author, fact in self._by_frame.get(place, ())
            if not self.forgives(fact) and not fact.is_scene_too_large
        ]
