"""Reads a job's ledger frame by frame, for previews and downloads. It changes nothing."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from hashlib import blake2b

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId
from mesh.model.rerenders import Rerenders
from mesh.model.units import Unit, cover
from mesh.sched.ledger.facts import Facts
from mesh.sched.ledger.layout import Layout
from mesh.sched.notifications import JobResult
from mesh.wire.ledger import ResultFact, ThumbnailFact

_RECENT_RESULTS = 256


@dataclass(frozen=True, slots=True)
class FinishedFrame:
    frame: int
    epoch: int
    results: tuple[JobResult, ...]
    """What the frame's files are made of. The units are trimmed so that they do not overlap."""
    nodes: tuple[NodeId, ...]
    phases: tuple[float, ...]
    """In seconds, in the order of `mesh.model.previews.PHASES`."""

    @property
    def version(self) -> str:
        """The same on all nodes that know the same results."""
        digests = b"".join(result.pixels for result in self.results)
        return blake2b(digests + self.epoch.to_bytes(8), digest_size=8).hexdigest()


@dataclass(frozen=True, slots=True)
class FrameLedger:
    """Two of these are equal if they read the same ledger. Its methods raise KeyError for a frame that the job lacks."""

    facts: Facts
    layout: Layout

    @property
    def changes(self) -> Sequence[int]:
        """The frames whose state may have changed, oldest first. The sequence only grows."""
        return self.facts.changed_frames

    @property
    def thumbnails(self) -> Sequence[tuple[NodeId, ThumbnailFact]]:
        """In the order in which this node learned of them. The sequence only grows."""
        return self.facts.thumbnails

    @property
    def rerenders(self) -> Rerenders:
        """A new request replaces this object."""
        return self.facts.rerenders

    @property
    def frames_done(self) -> int:
        return self.facts.frames_done

    def is_done(self, frame: int) -> bool:
        return self.facts.done.covers(*self._bounds(frame))

    def has_failed(self, frame: int) -> bool:
        return self.facts.failed_for_good.overlaps(*self._bounds(frame))

    def positions_done(self, frame: int) -> int:
        return sum(stop - start for start, stop in self.facts.done.within(*self._bounds(frame)))

    def last_done(self) -> int | None:
        """Return the frame that was finished last, if it is among the recent results."""
        recent = (fact.unit.frame for _, fact in reversed(self.facts.results[-_RECENT_RESULTS:]))
        return next(filter(self.is_done, recent), None)

    def rendered(self, frame: int) -> list[tuple[NodeId, Unit]]:
        """Return the units that were rendered of a frame, including pieces that post-processing has replaced."""
        results = (self.facts.results[index] for index in self._valid(frame))
        return [(node, fact.unit) for node, fact in results]

    def reuse(self, frame: int) -> tuple[bool | None, str]:
        """Return whether the frame was unchanged, or None if it was not compared, and why it was rendered."""
        found = [reuse for index in self._valid(frame) if (reuse := self.facts.results[index][1].reuse)]
        if any(reuse.outcome.is_unchanged for reuse in found):
            return True, ""
        return next(((False, reuse.reason) for reuse in found if reuse.reason), (None, ""))

    def builds(self, frame: int) -> set[str]:
        """Return `ResultFact.build` of the frame's current results. If two nodes raced, either may have been delivered."""
        return {self.facts.results[index][1].build for index in self._valid(frame)}

    def finished(self, frame: int) -> FinishedFrame | None:
        """Return the results that make up a finished frame, the nodes that rendered them and the time of each phase.
        Return None if the frame is not done."""
        if not self.is_done(frame):
            return None
        facts, valid = self.facts, self._valid(frame)
        # The frame's files are made of `output`. The nodes and times are taken from `credited`.
        output = credited = self._cover(
            [index for index in valid if facts.counts(index)], self.layout.buckets
        )
        if self.layout.has_post_processing:
            last = [index for index in valid if facts.counts(index) and self._ends_frame(index)][-1]
            output = credited = [last]
            # Post-processing ran as a separate unit, so the pieces that it read are credited too.
            if facts.results[last][1].unit.start:
                pieces = [index for index in valid if not self._ends_frame(index)]
                credited = [*self._cover(pieces, self.layout.buckets - 1), last]
        results: list[JobResult] = []
        for result in map(facts.result, output):
            start = results[-1].unit.stop if results else 0
            results.append(replace(result, unit=Unit(frame, start, result.unit.stop)))
        nodes = dict.fromkeys(facts.results[index][0] for index in credited)
        phases = zip(*(self._phases(facts.results[index][1]) for index in credited), strict=True)
        epoch = self.rerenders.epoch(frame)
        return FinishedFrame(frame, epoch, tuple(results), tuple(nodes), tuple(map(sum, phases)))

    def _bounds(self, frame: int) -> tuple[int, int]:
        return self.layout.bounds(self.layout.place(frame))

    def _valid(self, frame: int) -> list[int]:
        """Return the indices of the frame's current, correct results, in an order that is the same on all nodes."""
        facts = self.facts
        found = ((index, *facts.results[index]) for index in facts.results_of(self.layout.place(frame)))
        keyed = sorted(
            (fact.pixels, node, index)
            for index, node, fact in found
            if not facts.is_replaced(fact) and facts.is_trusted(node, fact)
        )
        return [index for _, _, index in keyed]

    def _ends_frame(self, index: int) -> bool:
        return self.facts.results[index][1].unit.stop == self.layout.buckets

    def _cover(self, indices: list[int], stop: int) -> list[int]:
        """Choose from these results a sequence that covers the buckets up to `stop`. Return all of them if none does."""
        units = (self.facts.results[index][1].unit for index in indices)
        chosen = cover([(unit.start, unit.stop) for unit in units], stop)
        return indices if chosen is None else [indices[choice] for choice in chosen]

    def _phases(self, fact: ResultFact) -> tuple[float, ...]:
        """Split a result's time into loading, preparing, rendering and finishing. Separate post-processing has only
        the first and the last."""
        times = fact.phases
        if self.layout.is_post_processing(fact.unit.start):
            return times.loading, 0.0, 0.0, fact.seconds
        preparing = min(times.preparing, fact.seconds)
        finishing = min(times.finishing, fact.seconds - preparing)
        return times.loading, preparing, fact.seconds - preparing - finishing, finishing
