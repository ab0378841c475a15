"""A job's buckets numbered through in render order: positions, and the way between them and units.

Position p is bucket `p % buckets` of the frame that is rendered `p // buckets`-th. All nodes compute the
same order from manifest and policy.

Where the renderer has a last step over the whole frame, that is one more position behind the frame's buckets. A frame is
rendered whole, with it; or in pieces, and then the last step is done by itself when all of them have results. What a last
step makes is the finished frame, whatever the pieces were.

The positions of a progressive still are its samples, followed by a last step that is always done by itself.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from mesh.model.frames import FrameSet
from mesh.model.manifest import Manifest
from mesh.model.policy import FrameOrder
from mesh.model.units import Unit
from mesh.sched.ledger.intervals import Interval, IntervalSet
from mesh.sched.ledger.order import Order


class Layout:
    __slots__ = (
        "_frames",
        "_order",
        "buckets",
        "has_inputs",
        "has_last_step",
        "is_progressive",
        "step",
        "total",
    )

    def __init__(self, manifest: Manifest, order: FrameOrder) -> None:
        self.has_inputs = manifest.inputs is not None
        """Each frame is one position that reads results of another job. It is assigned like a last step, and never owned."""
        self.buckets = 1 if self.has_inputs else manifest.picture.positions
        """Of one frame, its last step among them."""
        self.has_last_step = manifest.picture.has_last_step and not self.has_inputs
        """Frames have one."""
        self.is_progressive, self.step = manifest.is_progressive, 1
        if manifest.progressive is not None and self.is_progressive:
            self.buckets, self.has_last_step = manifest.traits.samples + 1, True
            self.step = manifest.progressive.step
        self._frames = FrameSet.of(manifest.frames)
        forward = order is FrameOrder.FORWARD or not self._frames
        self._order = None if forward else Order(len(self._frames), order)
        self.total = len(self._frames) * self.buckets

    def frame(self, place: int) -> int:
        """The frame rendered `place`-th."""
        return self._frames[self._order.index(place) if self._order else place]

    def place(self, frame: int) -> int:
        """The reverse of `frame`. Raises KeyError for a frame that is not of the job."""
        return self.turn(self._frames.place(frame))

    def positions(self, ranges: Iterable[range]) -> IntervalSet:
        """The positions of those frames that are of the job. Frames in a row take no longer than one."""
        found = IntervalSet()
        for each in ranges:
            rows = [each] if each.step == 1 else (range(frame, frame + 1) for frame in each)
            for row in rows:
                start, stop = self._frames.before(row.start), self._frames.before(row.stop)
                places = self._order.places(start, stop) if self._order else [(start, stop)]
                found.add_all((first * self.buckets, last * self.buckets) for first, last in places)
        return found

    def whole(self, positions: Iterable[Interval]) -> FrameSet:
        """The frames that lie in `positions` with all of their buckets."""
        size = self.buckets
        return self._at((-(-start // size), stop // size) for start, stop in positions)

    def touched(self, positions: Iterable[Interval]) -> FrameSet:
        """The frames of which any bucket is in `positions`."""
        size = self.buckets
        return self._at((start // size, -(-stop // size)) for start, stop in positions)

    def turn(self, index: int) -> int:
        """The place of the `index`-th frame, ascending."""
        return self._order.place(index) if self._order else index

    def run(self, place: int, positions: IntervalSet) -> int:
        """How many frames from this one on, ascending, lie in one interval of `positions` with all of their buckets; one at
        most where frames are rendered in another order."""
        start = place * self.buckets
        whole = (positions.end(start) - start) // self.buckets
        return min(whole, 1) if self._order else whole

    def _at(self, places: Iterable[Interval]) -> FrameSet:
        distinct = IntervalSet(places)
        if self._order:
            return FrameSet.of(self.frame(place) for span in distinct for place in range(*span))
        return FrameSet(frames for span in distinct for frames in self._frames.part(*span))

    def bounds(self, place: int) -> Interval:
        """The positions of one frame."""
        return place * self.buckets, (place + 1) * self.buckets

    def frame_end(self, position: int) -> int:
        """One past the last position of the frame that `position` belongs to."""
        return (position // self.buckets + 1) * self.buckets

    def is_last_step(self, position: int) -> bool:
        return self.has_last_step and position % self.buckets == self.buckets - 1

    def is_sum(self, unit: Unit) -> bool:
        """Return whether the unit is a range of samples."""
        return self.is_progressive and unit.stop < self.buckets

    def is_gathered(self, position: int) -> bool:
        """Return whether the work at this position needs results that are fetched first."""
        return self.has_inputs or self.is_last_step(position)

    def covered_by(self, start: int, stop: int) -> Interval:
        """What is done once this run has a result: the run itself, or the whole frame where its last step is in it."""
        return self.bounds(start // self.buckets) if self.is_last_step(stop - 1) else (start, stop)

    def without_last_step(self, start: int, stop: int) -> Interval:
        """A run without the frame's last step, unless that is all of it."""
        return start, stop - (stop - start > 1 and self.is_last_step(stop - 1))

    def loose_last_steps(self, spans: Iterable[Interval]) -> IntervalSet:
        """Last steps in `spans` that are there without all buckets of their frames. Spans are disjoint and do not touch."""
        if self.has_inputs:
            return IntervalSet(spans)
        if self.is_progressive:
            return IntervalSet([(self.total - 1, self.total)]).common(spans)
        if not self.has_last_step:
            return IntervalSet()
        ends = ((start, self.frame_end(start)) for start, stop in spans if self.frame_end(start) <= stop)
        return IntervalSet((end - 1, end) for start, end in ends if end - start < self.buckets)

    def units(self, start: int, stop: int, most: int) -> Iterator[Interval]:
        """What a run of positions is rendered in: units of at most `most`, each of one frame, and with its last step only
        where they have all of it."""
        while start < stop:
            end = min(stop, self.frame_end(start), start + most)
            whole = end - start == self.buckets
            last = end if whole or not self.is_last_step(end - 1) else end - 1
            if start < last:
                yield start, last
            start = end

    def buckets_in(self, spans: IntervalSet) -> int:
        """How many buckets are in `spans`, without last steps."""
        if not self.has_last_step:
            return spans.size
        return sum(self._buckets_before(stop) - self._buckets_before(start) for start, stop in spans)

    def back(self, spans: IntervalSet, count: int) -> list[Interval]:
        """The last `count` buckets of `spans`, and the last steps of frames that are among them as a whole."""
        if not self.has_last_step:
            return spans.back(count)
        taken = IntervalSet()
        for start, stop in reversed(spans):
            if count <= 0:
                break
            bucket = self._buckets_before(stop) - count
            cut = max(
                start, (bucket + bucket // (self.buckets - 1) + self.step // 2) // self.step * self.step
            )
            if cut >= stop:
                break
            taken.add(cut, stop)
            count -= self._buckets_before(stop) - self._buckets_before(cut)
        return list(taken.without(self.loose_last_steps(taken)))

    def _buckets_before(self, position: int) -> int:
        """How many positions before this one are no last steps, where frames have one."""
        return position - position // self.buckets

    def span(self, unit: Unit) -> Interval:
        """The positions of `unit`. Raises KeyError for a frame or buckets that are not of the job, and for a last step
        together with some of the others."""
        if not 0 <= unit.start < unit.stop <= self.buckets:
            raise KeyError(unit)
        may_end_frame = unit.size == 1 or (unit.start == 0 and not self.is_progressive)
        if self.has_last_step and unit.stop == self.buckets and not may_end_frame:
            raise KeyError(unit)
        base = self.place(unit.frame) * self.buckets
        return base + unit.start, base + unit.stop

    def has(self, unit: Unit) -> bool:
        """Whether a unit that somebody else named is of the job."""
        try:
            self.span(unit)
        except KeyError:
            return False
        return True

    def spans(self, units: Iterable[Unit]) -> IntervalSet:
        """The positions of units that somebody else named; those that are not of the job are left out."""
        return IntervalSet(self.span(unit) for unit in units if self.has(unit))

    def unit(self, start: int, stop: int) -> Unit:
        """The unit of an interval that lies within one frame."""
        place, first = divmod(start, self.buckets)
        return Unit(self.frame(place), first, first + stop - start)
