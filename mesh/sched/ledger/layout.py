"""Numbers a job's buckets in render order (*positions*), and converts between positions, frames and units.

A frame's *place* is its index in the render order. Position p is bucket `p % buckets` of the frame at place
`p // buckets`. All nodes compute the same order from the manifest and the policy.

If the renderer post-processes whole frames, that step is one more position after the frame's buckets. A frame is
either rendered whole, including its post-processing, or in pieces. In that case the post-processing is a separate
unit, which runs when all pieces have results. Its result is the finished frame, however the frame was split.

The positions of a progressive still are its samples, followed by post-processing that is always a separate unit.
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
        "has_post_processing",
        "is_progressive",
        "step",
        "total",
    )

    def __init__(self, manifest: Manifest, order: FrameOrder) -> None:
        self.has_inputs = manifest.inputs is not None
        """Each frame is one position that reads results of another job. It is assigned like post-processing, and
        never owned."""
        self.buckets = 1 if self.has_inputs else manifest.picture.positions
        """The positions of one frame, including its post-processing."""
        self.has_post_processing = manifest.picture.has_last_step and not self.has_inputs
        """Whether the last position of each frame is post-processing."""
        self.is_progressive, self.step = manifest.is_progressive, 1
        if manifest.progressive is not None and self.is_progressive:
            self.buckets, self.has_post_processing = manifest.traits.samples + 1, True
            self.step = manifest.progressive.step
        self._frames = FrameSet.of(manifest.frames)
        forward = order is FrameOrder.FORWARD or not self._frames
        self._order = None if forward else Order(len(self._frames), order)
        self.total = len(self._frames) * self.buckets

    def frame(self, place: int) -> int:
        """Return the number of the frame at `place` in the render order."""
        return self._frames[self._order.index(place) if self._order else place]

    def place(self, frame: int) -> int:
        """Return a frame's place in the render order. Raises KeyError if the job does not have the frame."""
        return self.place_of_index(self._frames.place(frame))

    def positions(self, ranges: Iterable[range]) -> IntervalSet:
        """Return the positions of the frames in `ranges`, ignoring frames that the job does not have. Consecutive
        frames are converted together, not one by one."""
        found = IntervalSet()
        for frames in ranges:
            consecutive = [frames] if frames.step == 1 else (range(frame, frame + 1) for frame in frames)
            for block in consecutive:
                start, stop = self._frames.before(block.start), self._frames.before(block.stop)
                places = self._order.places(start, stop) if self._order else [(start, stop)]
                found.add_all((first * self.buckets, last * self.buckets) for first, last in places)
        return found

    def whole_frames(self, positions: Iterable[Interval]) -> FrameSet:
        """Return the frames whose positions are all in `positions`."""
        size = self.buckets
        return self._frames_at((-(-start // size), stop // size) for start, stop in positions)

    def touched_frames(self, positions: Iterable[Interval]) -> FrameSet:
        """Return the frames that have at least one position in `positions`."""
        size = self.buckets
        return self._frames_at((start // size, -(-stop // size)) for start, stop in positions)

    def place_of_index(self, index: int) -> int:
        """Return the place of the frame that has this index in ascending frame order."""
        return self._order.place(index) if self._order else index

    def consecutive_frames(self, place: int, positions: IntervalSet) -> int:
        """Count the consecutive frames from `place` on that lie entirely in one interval of `positions`. The count is
        at most 1 unless the job renders its frames in ascending order."""
        start = place * self.buckets
        whole = (positions.end(start) - start) // self.buckets
        return min(whole, 1) if self._order else whole

    def _frames_at(self, places: Iterable[Interval]) -> FrameSet:
        """Return the frames at these intervals of places."""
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

    def is_post_processing(self, position: int) -> bool:
        return self.has_post_processing and position % self.buckets == self.buckets - 1

    def is_sum(self, unit: Unit) -> bool:
        """Return whether the unit is a range of samples."""
        return self.is_progressive and unit.stop < self.buckets

    def needs_fetched_inputs(self, position: int) -> bool:
        """Return whether the work at this position needs results that are fetched first."""
        return self.has_inputs or self.is_post_processing(position)

    def covered_by(self, start: int, stop: int) -> Interval:
        """Return the positions that a result for this range completes: the range itself, or the whole frame if the
        range includes the post-processing."""
        return self.bounds(start // self.buckets) if self.is_post_processing(stop - 1) else (start, stop)

    def without_post_processing(self, start: int, stop: int) -> Interval:
        """Return the range without the frame's post-processing, unless the range consists of nothing else."""
        return start, stop - (stop - start > 1 and self.is_post_processing(stop - 1))

    def separate_steps(self, spans: Iterable[Interval]) -> IntervalSet:
        """Return the positions in `spans` that must be assigned as separate units, instead of being owned.

        These are the post-processing of frames that `spans` does not contain whole, the post-processing of a
        progressive still, and every position of a job with inputs. The spans must not overlap or touch.
        """
        if self.has_inputs:
            return IntervalSet(spans)
        if self.is_progressive:
            return IntervalSet([(self.total - 1, self.total)]).intersection(spans)
        if not self.has_post_processing:
            return IntervalSet()
        # Only the first frame of a span can have its last position in the span without its first.
        ends = ((start, self.frame_end(start)) for start, stop in spans if self.frame_end(start) <= stop)
        return IntervalSet((end - 1, end) for start, end in ends if end - start < self.buckets)

    def units(self, start: int, stop: int, max_size: int) -> Iterator[Interval]:
        """Split a range of positions into units of at most `max_size` positions, each within one frame.

        A unit includes post-processing only if it is the whole frame. Other post-processing is skipped.
        """
        while start < stop:
            end = min(stop, self.frame_end(start), start + max_size)
            whole = end - start == self.buckets
            last = end if whole or not self.is_post_processing(end - 1) else end - 1
            if start < last:
                yield start, last
            start = end

    def buckets_in(self, spans: IntervalSet) -> int:
        """Count the positions in `spans` that are not post-processing."""
        if not self.has_post_processing:
            return spans.size
        return sum(self._buckets_before(stop) - self._buckets_before(start) for start, stop in spans)

    def tail(self, spans: IntervalSet, count: int) -> list[Interval]:
        """Return the last `count` buckets of `spans`, plus the post-processing of each frame that is among them whole.

        In a progressive still, the cut is rounded to a multiple of `step` samples.
        """
        if not self.has_post_processing:
            return spans.tail(count)
        taken = IntervalSet()
        for start, stop in reversed(spans):
            if count <= 0:
                break
            # Find the first bucket to take, and convert it to a position by adding the post-processing before it.
            bucket = self._buckets_before(stop) - count
            cut = max(
                start, (bucket + bucket // (self.buckets - 1) + self.step // 2) // self.step * self.step
            )
            if cut >= stop:
                break
            taken.add(cut, stop)
            count -= self._buckets_before(stop) - self._buckets_before(cut)
        return list(taken.without(self.separate_steps(taken)))

    def _buckets_before(self, position: int) -> int:
        """Count the positions before this one that are not post-processing. The job must have post-processing."""
        return position - position // self.buckets

    def span(self, unit: Unit) -> Interval:
        """Return the positions of `unit`.

        Raises KeyError if the job does not have that frame or those buckets, or if the unit combines
        post-processing with only a part of the frame, or with samples.
        """
        if not 0 <= unit.start < unit.stop <= self.buckets:
            raise KeyError(unit)
        may_end_frame = unit.size == 1 or (unit.start == 0 and not self.is_progressive)
        if self.has_post_processing and unit.stop == self.buckets and not may_end_frame:
            raise KeyError(unit)
        base = self.place(unit.frame) * self.buckets
        return base + unit.start, base + unit.stop

    def has(self, unit: Unit) -> bool:
        """Return whether a unit, which another node may have sent, is valid for this job."""
        try:
            self.span(unit)
        except KeyError:
            return False
        return True

    def spans(self, units: Iterable[Unit]) -> IntervalSet:
        """Return the positions of units that another node has sent, ignoring those that are not valid for this job."""
        return IntervalSet(self.span(unit) for unit in units if self.has(unit))

    def unit(self, start: int, stop: int) -> Unit:
        """The unit of an interval that lies within one frame."""
        place, first = divmod(start, self.buckets)
        return Unit(self.frame(place), first, first + stop - start)
