"""Derives from a job's log entries what is done, which node did it, which nodes hold it, and what has failed.

The facts are a pure function of the set of entries, and are updated incrementally. The order of arrival affects
only the order of `results`. Results may overlap, because two nodes may have split a frame differently. A bucket is
done if any result covers it.

If frames have post-processing, its result covers the whole frame. That result counts as long as none of its input
pieces was found incorrect, whether or not any node still holds those pieces.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterable, Iterator
from dataclasses import field

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Boot, Digest, NodeId
from mesh.model.rerenders import Rerenders
from mesh.model.reuse import is_copy
from mesh.model.scene_parts import ALL_PARTS, unpack_parts
from mesh.sched.ledger.audit_votes import AuditVotes
from mesh.sched.ledger.effort import Effort
from mesh.sched.ledger.failures import Failures
from mesh.sched.ledger.holders import Holders
from mesh.sched.ledger.index import Index
from mesh.sched.ledger.intervals import Interval, IntervalSet
from mesh.sched.ledger.layout import Layout
from mesh.sched.ledger.phases import NodePhases
from mesh.sched.ledger.reuse import ReuseFacts
from mesh.sched.notifications import JobResult
from mesh.wire.ledger import (
    AuditFact,
    AwayFact,
    Entry,
    FailureFact,
    HolderFact,
    ResultFact,
    SceneFact,
    SpeculationFact,
    ThumbnailFact,
    is_named,
)

FIRST_BOOT = Boot(0)
_MAX_WARNINGS = 20
_MAX_ABSENT_FILES = 10_000


@dataclass(slots=True)
class Change:
    """What one entry changed."""

    result: ResultFact | None = None
    failure: FailureFact | None = None
    frames_failed: list[int] = field(default_factory=list)
    audit: AuditFact | None = None
    recounted: bool = False
    """The set of results that count has changed."""
    lost: Digest | None = None
    """A result that the entry's author no longer holds."""
    away: AwayFact | None = None


class Facts:
    """The state of a job according to its ledger. Each position is in exactly one of `done`, `failed` and `missing`.

    A frame's *place* is its index in the render order.
    """

    def __init__(self, layout: Layout, attempts: int) -> None:
        self._layout = layout
        self.done = IntervalSet()
        self.missing = IntervalSet([(0, layout.total)])
        """Neither done nor failed."""
        self.failed = IntervalSet()
        self.frames_done = 0
        self.awaiting_post_processing: dict[int, None] = {}
        """The places of the frames that lack only their post-processing."""
        self.results: list[tuple[NodeId, ResultFact]] = []
        """Each result with its author, in the order in which this node learned of them. `counts` decides which are
        valid."""
        self.effort = Effort()
        self.longest_frame = 0.0
        """The render time of the longest frame so far, summed over its pieces."""
        self.failures = Failures(layout, attempts)
        self.holders = Holders()
        self.audit_votes = AuditVotes()
        self.reuse = ReuseFacts()
        self.scene_holders: dict[NodeId, int] = {}
        """The nodes that have the scene, each with the mask of its parts there."""
        self.phases: dict[NodeId, NodePhases] = {}
        self.too_far: dict[NodeId, float] = {}
        """Nodes that the scene would reach only after the job's end, each with the seconds that the transfer would
        take."""
        self.nodes_without_space: dict[NodeId, None] = {}
        """The nodes that have no disk space for more results."""
        self._free_space_boots: dict[NodeId, Boot] = {}
        self.warnings: dict[str, NodeId] = {}
        """The first warnings of renderers, each with the node that reported it."""
        self.absent_files: dict[str, None] = {}
        """The first paths that renderers have looked for in vain. Any member may have named them."""
        self.thumbnails: list[tuple[NodeId, ThumbnailFact]] = []
        self.changed_frames = array("i")
        """Gains a frame whenever it may have become done or failed, or may have stopped being so."""
        self._by_frame: Index[int] = Index()
        self._by_pixels: Index[Digest] = Index()
        self.speculations: list[tuple[int, int, NodeId, SpeculationFact]] = []
        """Positions that were started again, each with the slow node that had them."""
        self.speculated = 0
        """How many buckets those were."""

    @property
    def complete(self) -> bool:
        return not self.missing and next(self.waiting_for_files(), None) is None

    def waiting_for_files(self) -> Iterator[tuple[NodeId, FailureFact]]:
        """The reports of missing files that hold up a frame. Its positions are in `failed`, so that no node starts them."""
        return (
            report
            for report in self.failures.for_files
            if self.failed.overlaps(*self._layout.span(report[1].unit))
        )

    @property
    def failed_for_good(self) -> IntervalSet:
        """`failed`, without the frames that wait for files."""
        places = [self._layout.place(fact.unit.frame) for _, fact in self.waiting_for_files()]
        return self.failed.without(map(self._layout.bounds, places)) if places else self.failed

    @property
    def rejections(self) -> int:
        """Increases when results are found incorrect. It is 0 if no result is rejected."""
        return len(self.audit_votes.banned) + self.reuse.is_refuted

    @property
    def rerenders(self) -> Rerenders:
        return self.failures.rerenders

    @property
    def frames_failed(self) -> int:
        size, failed = self._layout.buckets, self.failed_for_good
        return len({place for start, stop in failed for place in range(start // size, -(-stop // size))})

    def learn(self, author: NodeId, entry: Entry, boot: Boot = FIRST_BOOT) -> Change:
        """Apply one entry of the log (author, boot), and return what it changed.

        Pass each entry exactly once. Entries about frames that the job does not have are ignored.
        """
        change = Change()
        if entry.result is not None:
            was_refuted = self.reuse.is_refuted
            self._learn_result(author, entry.result, change)
            if self.reuse.is_refuted and not was_refuted:
                change.recounted = True
                self._recount_all_frames()
        elif entry.failure is not None:
            self._learn_failure(author, entry.failure, change)
        elif entry.holder is not None:
            self._learn_holder(author, boot, entry.holder, change)
        elif entry.away is not None:
            change.away = away = self.holders.admit_away_report(author, entry.away)
            self._change_holders(away.pixels, lambda: self.holders.record_away(away), change)
        elif entry.audit is not None:
            change.audit = entry.audit
            change.recounted = self.audit_votes.learn(author, entry.audit)
            if change.recounted:
                self._recount_all_frames()
        elif entry.speculation is not None:
            self._learn_speculation(author, entry.speculation)
        elif entry.scene is not None:
            self._learn_scene(author, entry.scene)
        elif entry.has_room is not None and boot >= self._free_space_boots.get(author, boot):
            self._learn_free_space(author, boot, has_room=entry.has_room)
        elif entry.thumbnail is not None:
            self.thumbnails.append((author, entry.thumbnail))
        elif self.takes_absent_file(entry.absent_file):
            self.absent_files[entry.absent_file] = None
        elif entry.warning.isprintable() and entry.warning and len(self.warnings) < _MAX_WARNINGS:
            self.warnings.setdefault(entry.warning, author)
        return change

    def takes_absent_file(self, path: str) -> bool:
        return bool(path) and path not in self.absent_files and len(self.absent_files) < _MAX_ABSENT_FILES

    def parts_of(self, node: NodeId) -> int:
        """Return the mask of the scene's parts that a node holds."""
        return self.scene_holders.get(node, 0)

    def retry(self, epoch: int) -> None:
        """Start a new epoch after a user's retry: forgive all earlier failures, so that their positions are missing
        again. An epoch that is not newer than the current one is ignored."""
        if epoch > self.failures.epoch:
            self.failures.forgive(epoch)
            self.missing.add_all(self.failed)
            self.failed.clear()
            for place in self.failures.places():
                self.changed_frames.append(self._layout.frame(place))
                self._mark_failed(*self._layout.bounds(place))
                self._update_post_processing(place)

    def rerender(self, rerenders: Rerenders) -> None:
        """Discount the results and forgive the failures that are older than the requests for their frames."""
        self.failures.rerenders = rerenders
        self.failures.forgive(self.failures.epoch)
        for place in dict.fromkeys((*self._by_frame, *self.failures.places())):
            self._recount_frame(place)

    def is_replaced(self, fact: ResultFact) -> bool:
        """Whether its frame was asked for again after it was rendered. That says nothing about its pixels."""
        return fact.epoch < self.rerenders.epoch(fact.unit.frame)

    def pardon(self, nodes: frozenset[NodeId]) -> None:
        """Set the nodes that users have included again despite incorrect results, and recount if that matters."""
        if self.audit_votes.pardon(nodes):
            self._recount_all_frames()

    def counts(self, index: int) -> bool:
        """Return whether the result at `index` is valid: it is trusted, some node holds it, and no rerender has
        replaced it."""
        author, fact = self.results[index]
        return self._counts(author, fact)

    def _counts(self, author: NodeId, fact: ResultFact) -> bool:
        if self.is_replaced(fact):
            return False
        return self.is_trusted(author, fact) and self.holders.is_held(author, fact)

    def is_trusted(self, author: NodeId, fact: ResultFact) -> bool:
        """Return whether a result is trusted: no audit or spot check has rejected it, its author or a piece that it
        was made from."""
        if not self.audit_votes.counts(author, fact.pixels) or self.reuse.rejects(fact):
            return False
        return not (fact.pieces and self.audit_votes.banned) or not self._has_rejected_piece(fact)

    def _has_rejected_piece(self, fact: ResultFact) -> bool:
        """Return whether a post-processed frame was made from a piece that no trusted node has published."""
        indices = self._by_frame.of(self._layout.place(fact.unit.frame))
        pieces = dict.fromkeys(self.results[index][1].pixels for index in indices)
        return any(not self.has_trusted_publisher(piece) and is_named(piece, fact.pieces) for piece in pieces)

    def has_trusted_publisher(self, pixels: Digest) -> bool:
        """Return whether a trusted node has published this result, or no publisher is known yet."""
        results = [self.results[index] for index in self._by_pixels.of(pixels)]
        return not results or any(self.audit_votes.counts(author, pixels) for author, _ in results)

    def lost(self) -> Iterator[Digest]:
        """Yield the results that are trusted and not replaced, but that no node is believed to hold any more."""
        for pixels in self.holders.ever_lost:
            results = [self.results[index] for index in self._by_pixels.of(pixels)]
            trusted = [(author, fact) for author, fact in results if self.is_trusted(author, fact)]
            if all(self.is_replaced(fact) for _, fact in trusted):
                continue
            if not any(self.holders.is_held(author, fact) for author, fact in trusted):
                yield pixels

    def out_of_reach(self, here: Callable[[NodeId], bool]) -> Iterator[int]:
        """Yield the indices of the valid results that the job needs but cannot fetch.

        Their holders are all offline, and reachable results do not cover all of their buckets. `here` returns
        whether a node is online.
        """
        reachable: dict[int, IntervalSet] = {}
        for index, (author, fact) in enumerate(self.results):
            if here(author) and fact.pixels not in self.holders.ever_lost:
                continue  # the common case: the author is online and still holds it
            if self._is_reachable(index, here) or not self.counts(index):
                continue
            start, stop = self._covered_by(fact)
            place = start // self._layout.buckets
            if place not in reachable:
                reachable[place] = IntervalSet(
                    self._covered_by(self.results[other][1])
                    for other in self._by_frame.of(place)
                    if self.counts(other) and self._is_reachable(other, here)
                )
            if not reachable[place].covers(start, stop):
                yield index

    def _is_reachable(self, index: int, here: Callable[[NodeId], bool]) -> bool:
        return any(map(here, self.holders.of(*self.results[index])))

    def _covered_by(self, fact: ResultFact) -> Interval:
        return self._layout.covered_by(*self._layout.span(fact.unit))

    def result(self, index: int) -> JobResult:
        author, fact = self.results[index]
        holders = self.holders.of(author, fact)
        return JobResult(
            fact.unit, fact.pixels, fact.size, author, fact.seconds, holders, fact.epoch, is_copy(fact.reuse)
        )

    def results_of(self, place: int) -> tuple[int, ...]:
        """Return the indices into `results` of one frame's results."""
        return self._by_frame.of(place)

    def check(self) -> None:
        total = self._layout.total
        assert self.done.size + self.failed.size + self.missing.size == total, (
            "done, failed and missing do not add up to the job's positions"
        )
        assert not self.missing.intersection(self.done), "a position is both done and missing"
        assert not self.missing.intersection(self.failed), "a position is both failed and missing"

    def facts_of(self, pixels: Digest) -> list[ResultFact]:
        """All results with these pixels."""
        return [self.results[index][1] for index in self._by_pixels.of(pixels)]

    def result_of(self, pixels: Digest) -> JobResult | None:
        """The newest result with these pixels."""
        indices = self._by_pixels.of(pixels)
        return self.result(indices[-1]) if indices else None

    def _learn_result(self, author: NodeId, fact: ResultFact, change: Change) -> None:
        """Record a result. If it counts, mark its positions as done and update the statistics of its author and its
        frame."""
        try:
            start, stop = self._layout.span(fact.unit)
        except KeyError:
            return
        place = start // self._layout.buckets
        if not self._counts(author, fact):
            self._remember_result(author, fact, place)
            if self._layout.has_post_processing:
                self._recount_frame(place)  # this may invalidate post-processing that was made from it
            return
        covered = self._layout.covered_by(start, stop)
        newly_done = self.done.add(*covered)
        self.missing.remove(*covered)
        self.failed.remove(*covered)
        size = stop - start
        if size == 1 and self._layout.is_post_processing(start):
            self.effort.add_post_processing(author, fact.seconds)
        else:
            self.effort.add_result(author, size, fact.seconds, redone=size - newly_done)
        self._remember_result(author, fact, place)
        self._update_post_processing(place)
        change.result = fact
        is_done = self.done.covers(*self._layout.bounds(place))
        if is_done:  # also if it was before, because the frame may now be made of this result
            self.changed_frames.append(fact.unit.frame)
        self.longest_frame = max(self.longest_frame, fact.seconds)
        if newly_done and is_done:
            self.frames_done += 1
            pieces = (self.results[index][1] for index in self._by_frame.of(place))
            seconds = sum(piece.seconds for piece in pieces if not self.is_replaced(piece))
            self.longest_frame = max(self.longest_frame, seconds)
            authors = {self.results[index][0] for index in self._by_frame.of(place)}
            if len(authors) == 1:
                self.effort.share(author).frames += 1

    def _remember_result(self, author: NodeId, fact: ResultFact, place: int) -> None:
        self._by_frame.add(place, len(self.results))
        self._by_pixels.add(fact.pixels, len(self.results))
        self.reuse.learn(len(self.results), fact)
        self.results.append((author, fact))

    def _recount_all_frames(self) -> None:
        """Recompute every frame that has results, because the set of results that count has changed."""
        for place in self._by_frame:
            self._recount_frame(place)

    def _recount_frame(self, place: int) -> None:
        """Recompute from scratch which positions of one frame are done, failed and missing."""
        start, stop = self._layout.bounds(place)
        was_done = self.done.covers(start, stop)
        self.done.remove(start, stop)
        self.failed.remove(start, stop)
        self.missing.add(start, stop)
        for index in self._by_frame.of(place):
            if self.counts(index):
                span = self._covered_by(self.results[index][1])
                self.done.add(*span)
                self.missing.remove(*span)
        self._mark_failed(start, stop)
        self._update_post_processing(place)
        is_done = self.done.covers(start, stop)
        self.frames_done += is_done - was_done
        if not (was_done and is_done):
            self.changed_frames.append(self._layout.frame(place))

    def _learn_failure(self, author: NodeId, fact: FailureFact, change: Change) -> None:
        """Record a failed attempt, and mark its positions as failed if they have no attempts left. A report of
        missing files is not blamed on the node, and is not listed in `change.frames_failed`."""
        try:
            start, stop = self._layout.span(fact.unit)
        except KeyError:
            return
        change.failure = fact
        self.changed_frames.append(fact.unit.frame)
        place = start // self._layout.buckets
        self.failures.learn(author, fact, place)
        self.effort.share(author).failures += not fact.missing
        if self._mark_failed(start, stop) and not fact.missing:
            change.frames_failed.append(fact.unit.frame)
        self._update_post_processing(place)

    def _mark_failed(self, start: int, stop: int) -> bool:
        """Mark as failed the positions in this range of one frame that are not done and have no attempts left. Return
        whether any position is newly failed."""
        newly_failed = 0
        for exhausted in self.failures.exhausted(start, stop):
            for undone in self.done.outside(*exhausted):
                newly_failed += self.failed.add(*undone)
                self.missing.remove(*undone)
        return newly_failed > 0

    def _update_post_processing(self, place: int) -> None:
        """Update the state of a frame's post-processing, unless it is done.

        It fails if it has no attempts left, or if a bucket has failed and no other is still missing. Otherwise it
        is missing, and is listed in `awaiting_post_processing` once all buckets are done.
        """
        if not self._layout.has_post_processing:
            return
        start, stop = self._layout.bounds(place)
        last = stop - 1
        self.awaiting_post_processing.pop(place, None)
        if last in self.done:
            return
        if self.failures.exhausted(last, stop) or (
            self.failed.overlaps(start, last) and not self.missing.overlaps(start, last)
        ):
            self.failed.add(last, stop)
            self.missing.remove(last, stop)
            return
        self.failed.remove(last, stop)
        self.missing.add(last, stop)
        if self.done.covers(start, last):
            self.awaiting_post_processing[place] = None

    def _learn_scene(self, author: NodeId, fact: SceneFact) -> None:
        """Record how long a node has spent on the scene, whether it is too far away, and which parts it holds."""
        self.phases[author] = self.phases.get(author, NodePhases()).plus(fact)
        self.too_far.pop(author, None)
        if fact.too_far:
            self.too_far[author] = fact.too_far
        if fact.held:
            self.scene_holders[author] = ALL_PARTS if fact.parts is None else unpack_parts(fact.parts)
        else:
            self.scene_holders.pop(author, None)

    def _learn_free_space(self, author: NodeId, boot: Boot, *, has_room: bool) -> None:
        """Record whether a node has disk space for more results. `learn` then ignores reports from its earlier boots."""
        self._free_space_boots[author] = boot
        self.nodes_without_space.pop(author, None)
        if not has_room:
            self.nodes_without_space[author] = None

    def _learn_speculation(self, author: NodeId, fact: SpeculationFact) -> None:
        try:
            start, stop = self._layout.span(fact.unit)
        except KeyError:
            return
        self.speculations.append((start, stop, author, fact))
        self.speculated += stop - start

    def _learn_holder(self, author: NodeId, boot: Boot, fact: HolderFact, change: Change) -> None:
        """Apply a node's statement that it holds or has lost a result, unless it has made too many such statements."""
        if self.holders.exceeds_statement_limit(author, fact.pixels):
            return
        if not fact.held:
            change.lost = fact.pixels
        self._change_holders(
            (fact.pixels,), lambda: self.holders.record_statement(author, boot, fact), change
        )

    def _change_holders(self, pixels: Iterable[Digest], apply: Callable[[], None], change: Change) -> None:
        """Call `apply`, which changes the holders of these results. Then recompute each frame in which a result has
        started or stopped counting."""
        indices = [index for digest in pixels for index in self._by_pixels.of(digest)]
        before = [self.counts(index) for index in indices]
        apply()
        changed = [
            index for index, counted in zip(indices, before, strict=True) if counted != self.counts(index)
        ]
        change.recounted = bool(changed)
        size = self._layout.buckets
        starts = (self._layout.span(self.results[index][1].unit)[0] for index in changed)
        for place in dict.fromkeys(start // size for start in starts):
            self._recount_frame(place)
