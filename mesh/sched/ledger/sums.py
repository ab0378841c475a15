"""Derives the state of a progressive still from its ledger (docs/design/progressive.md).

Its results are sums of samples, and the finished frame. Buckets may overlap, but sums must not, so the picture
consists of a disjoint choice of the sums that count. The choice depends only on the set of entries. All other
samples are missing.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, NodeId
from mesh.model.progressive import Progressive
from mesh.model.traits import Picture
from mesh.model.units import Unit
from mesh.sched.ledger.facts import Change, Facts
from mesh.sched.ledger.intervals import IntervalSet, from_numbers
from mesh.sched.ledger.layout import Layout
from mesh.sched.ledger.sessions import SamplingSession
from mesh.sched.notifications import JobResult
from mesh.wire.ledger import ResultFact, is_named

_PLACE = 0
"""A still has one frame."""


@dataclass(frozen=True, slots=True, eq=False)
class LedgerSum:
    index: int
    """Its place in `Facts.results`."""
    author: NodeId
    fact: ResultFact
    samples: IntervalSet

    @property
    def is_merged(self) -> bool:
        return self.fact.merged is not None

    @property
    def rank(self) -> tuple[bool, int, Digest, NodeId]:
        """Of two sums that overlap, the one with the lower rank is chosen."""
        return not self.is_merged, -self.samples.size, self.fact.pixels, self.author

    def overlaps(self, samples: IntervalSet) -> bool:
        return any(samples.overlaps(*span) for span in self.samples)


def choose_disjoint(sums: Iterable[LedgerSum]) -> tuple[list[LedgerSum], IntervalSet]:
    """Return the best sums that share no sample, best first, and all of their samples."""
    chosen, samples = [], IntervalSet()
    for candidate in sorted(sums, key=lambda candidate: candidate.rank):
        if not candidate.overlaps(samples):
            chosen.append(candidate)
            samples.add_all(candidate.samples)
    return chosen, samples


class SumFacts(Facts):
    """Entries take effect at the next `recount`. A node that catches up learns thousands of sums before it learns
    that they were freed, and choosing among them after each entry would take quadratic time."""

    def __init__(self, layout: Layout, attempts: int, picture: Picture, limits: Progressive) -> None:
        super().__init__(layout, attempts)
        self.session = SamplingSession(limits)
        self.chosen: list[LedgerSum] = []
        self.samples = IntervalSet()
        """Those of the chosen sums."""
        self._frame_unit = Unit(layout.frame(_PLACE), 0, picture.positions)
        self._sums: dict[int, LedgerSum] = {}
        self._candidates: dict[int, LedgerSum] = {}
        """The sums that may still count."""
        self._rendered = IntervalSet()
        self._frames: list[int] = []
        """The finished frames that count, as indices of results."""
        self._shown: tuple[list[LedgerSum], Counter[NodeId]] | None = None
        self._is_stale = False

    @property
    def is_stopped(self) -> bool:
        """A still that has no sample yet renders until it has one."""
        return bool(self.session.stopped_by and self.samples)

    def enter_session(self, session: SamplingSession) -> None:
        self.session, self._is_stale = session, True

    def recount(self) -> bool:
        """Apply the entries and edits since the last call, and return whether there were any.

        This chooses the disjoint sums again, and derives from them which positions are done, missing and failed.
        """
        if not self._is_stale:
            return False
        self._is_stale, self._shown = False, None
        self._candidates = {
            index: candidate for index, candidate in self._candidates.items() if self.counts(index)
        }
        self.chosen, self.samples = choose_disjoint(self._candidates.values())
        self._frames = list(filter(self.counts, self.results_of(_PLACE)))
        total = self._layout.total
        # A finished frame completes everything. A stopped still lacks only its post-processing, the last position.
        if self._frames or self.is_stopped:
            self.done = IntervalSet([(0, total if self._frames else total - 1)])
        else:
            self.done = self.samples.copy()
        rest = IntervalSet(self.done.outside(0, total))
        has_failed = any(self.failures.exhausted(*span) for span in rest)
        if self._frames or self.frames_done or has_failed or self.failed:
            self.changed_frames.append(self._frame_unit.frame)
        # If any remaining position has no attempts left, all of them fail.
        self.failed, self.missing = (rest, IntervalSet()) if has_failed else (IntervalSet(), rest)
        self.frames_done = int(bool(self._frames))
        self.awaiting_post_processing = {_PLACE: None} if self.missing.size == 1 else {}
        return True

    def shown(self) -> tuple[list[LedgerSum], Counter[NodeId]]:
        """Return the sums of the picture that users see, best first, and how many of its samples each node rendered."""
        if self._shown is None:
            current = [
                ledger_sum for ledger_sum in self._sums.values() if not self.is_replaced(ledger_sum.fact)
            ]
            sums = self.chosen[:1]
            if self._frames:
                names = self.results[self._frames[-1]][1].pieces
                sums, _ = choose_disjoint(
                    ledger_sum for ledger_sum in current if is_named(ledger_sum.fact.pixels, names)
                )
            uncredited = IntervalSet(span for ledger_sum in sums for span in ledger_sum.samples)
            shares = Counter[NodeId]()
            for ledger_sum in current:
                if not ledger_sum.is_merged:
                    shares[ledger_sum.author] += uncredited.remove_all(ledger_sum.samples)
            self._shown = sums, +shares
        return self._shown

    def is_superseded(self, pixels: Digest, here: Callable[[NodeId], bool]) -> bool:
        """Whether a blob is a sum that is no longer needed, because a rerender or a reachable merged sum replaces it."""
        sums = [self._sums.get(index) for index in self._by_pixels.of(pixels)]
        merged = [
            ledger_sum
            for ledger_sum in self.chosen
            if ledger_sum.is_merged and self._is_reachable(ledger_sum.index, here)
        ]

        def is_useless(ledger_sum: LedgerSum) -> bool:
            better = (other for other in merged if other.rank < ledger_sum.rank)
            return self.is_replaced(ledger_sum.fact) or any(
                ledger_sum.overlaps(other.samples) for other in better
            )

        return bool(sums) and all(ledger_sum is not None and is_useless(ledger_sum) for ledger_sum in sums)

    def reachable(self, here: Callable[[NodeId], bool]) -> list[LedgerSum]:
        """Return the chosen sums that have a holder online."""
        return [ledger_sum for ledger_sum in self.chosen if self._is_reachable(ledger_sum.index, here)]

    def out_of_reach(self, here: Callable[[NodeId], bool]) -> Iterator[int]:
        """Yield the needed results whose holders are all offline: the finished frames, or the chosen sums if there is
        no such frame yet. Yield nothing if a finished frame is reachable."""
        if not any(self._is_reachable(index, here) for index in self._frames):
            needed = self._frames or [ledger_sum.index for ledger_sum in self.chosen]
            yield from (
                index for index in needed if self.counts(index) and not self._is_reachable(index, here)
            )

    def lost(self) -> Iterator[Digest]:
        """Yield the current finished frames that no node holds. Sums are never reported."""
        frames = (self.results[index] for index in self.results_of(_PLACE))
        current = ((author, fact) for author, fact in frames if not self.is_replaced(fact))
        return (fact.pixels for author, fact in current if not self.holders.is_held(author, fact))

    def is_replaced(self, fact: ResultFact) -> bool:
        return fact.epoch < (
            self.session.sums_epoch if self._layout.is_sum(fact.unit) else self.session.epoch
        )

    def result(self, index: int) -> JobResult:
        """The finished frame has the unit of a frame that one node rendered whole, so clients need to know nothing of sums."""
        result = super().result(index)
        return result if index in self._sums else replace(result, unit=self._frame_unit)

    def _learn_result(self, author: NodeId, fact: ResultFact, change: Change) -> None:
        """Record a sum or a finished frame. The positions change only at the next `recount`."""
        if not self._layout.has(fact.unit):
            return
        index, self._is_stale = len(self.results), True
        if self._layout.is_sum(fact.unit):
            self._learn_sum(index, author, fact)
        else:
            self._remember_result(author, fact, _PLACE)
            self.effort.add_post_processing(author, fact.seconds)
        if self.counts(index):
            change.result = fact

    def _learn_sum(self, index: int, author: NodeId, fact: ResultFact) -> None:
        """Record a sum as a candidate for the picture. Only a rendered sum counts as render time, and a merged one
        does not.

        Sums are left out of `results_of`, whose callers look for the pixels of a frame.
        """
        samples = IntervalSet([self._layout.span(fact.unit)])
        if fact.merged is None:
            self.effort.add_result(
                author, samples.size, fact.seconds, redone=samples.size - self._rendered.add_all(samples)
            )
        else:
            samples.add_all(from_numbers(fact.merged.samples, self._layout.total - 1))
        self._sums[index] = self._candidates[index] = LedgerSum(index, author, fact, samples)
        self._by_pixels.add(fact.pixels, index)
        self.results.append((author, fact))

    def _change_holders(self, pixels: Iterable[Digest], apply: Callable[[], None], change: Change) -> None:  # noqa: ARG002 - `recount` recounts
        apply()
        indices = (index for digest in pixels for index in self._by_pixels.of(digest))
        self._candidates |= {index: self._sums[index] for index in indices if index in self._sums}
        self._is_stale = True

    def _recount_all_frames(self) -> None:
        self._candidates, self._is_stale = dict(self._sums), True

    def _recount_frame(self, place: int) -> None:  # noqa: ARG002 - there is only one
        self._is_stale = True

    _update_post_processing = _recount_frame
