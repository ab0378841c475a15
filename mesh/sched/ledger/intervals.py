"""Sets of integers, stored as sorted, disjoint, half-open intervals. A job may have millions of positions.

For n intervals, a lookup costs O(log n) and a change O(n). The change is a memory move and not a loop, so a job of
100,000 frames stays cheap in whatever order it is rendered. This module knows nothing about jobs.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator

Interval = tuple[int, int]


class IntervalSet:
    """`start <= position < stop` for each interval; touching intervals are merged."""

    __slots__ = ("_size", "_starts", "_stops")

    def __init__(self, intervals: Iterable[Interval] = ()) -> None:
        self._starts: list[int] = []
        self._stops: list[int] = []
        self._size = 0
        for start, stop in intervals:
            self.add(start, stop)

    @property
    def size(self) -> int:
        """The number of positions."""
        return self._size

    def __bool__(self) -> bool:
        return bool(self._starts)

    def __len__(self) -> int:
        """Return the number of intervals, not of positions."""
        return len(self._starts)

    def __iter__(self) -> Iterator[Interval]:
        return iter(list(zip(self._starts, self._stops, strict=True)))

    def __reversed__(self) -> Iterator[Interval]:
        return iter(list(zip(reversed(self._starts), reversed(self._stops), strict=True)))

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, IntervalSet):
            return NotImplemented
        return self._starts == other._starts and self._stops == other._stops

    __hash__ = None  # type: ignore[assignment]  # a mutable set must not be hashable

    def __repr__(self) -> str:
        return f"IntervalSet({list(self)})"

    def copy(self) -> IntervalSet:
        duplicate = IntervalSet()
        duplicate._starts, duplicate._stops, duplicate._size = self._starts[:], self._stops[:], self._size
        return duplicate

    def clear(self) -> None:
        self._starts.clear()
        self._stops.clear()
        self._size = 0

    def add(self, start: int, stop: int) -> int:
        """Adds positions and returns how many of them were new."""
        if start >= stop:
            return 0
        low = bisect_left(self._stops, start)
        # The intervals from `low` up to `high` overlap or touch the new one, and are merged with it.
        high = bisect_right(self._starts, stop)
        already_present = 0
        if low < high:
            start = min(start, self._starts[low])
            already_present = sum(self._stops[low:high]) - sum(self._starts[low:high])
            stop = max(stop, self._stops[high - 1])
        self._starts[low:high] = [start]
        self._stops[low:high] = [stop]
        new = stop - start - already_present
        self._size += new
        return new

    def remove(self, start: int, stop: int) -> int:
        """Removes positions and returns how many of them were there."""
        if start >= stop:
            return 0
        low = bisect_right(self._stops, start)
        high = bisect_left(self._starts, stop)
        if low >= high:
            return 0
        first, last = self._starts[low], self._stops[high - 1]
        overlapping_size = sum(self._stops[low:high]) - sum(self._starts[low:high])
        # Of the overlapping intervals, only the parts before `start` and after `stop` remain.
        rest = [(a, b) for a, b in ((first, min(start, last)), (max(stop, first), last)) if a < b]
        self._starts[low:high] = [a for a, _ in rest]
        self._stops[low:high] = [b for _, b in rest]
        removed = overlapping_size - sum(b - a for a, b in rest)
        self._size -= removed
        return removed

    def __contains__(self, position: int) -> bool:
        at = bisect_right(self._starts, position) - 1
        return at >= 0 and position < self._stops[at]

    def covers(self, start: int, stop: int) -> bool:
        """Whether every position of the interval is here."""
        if start >= stop:
            return True
        at = bisect_right(self._starts, start) - 1
        return at >= 0 and stop <= self._stops[at]

    def end(self, position: int) -> int:
        """Return the end of the interval that contains `position`, or `position` itself if none does."""
        at = bisect_right(self._starts, position) - 1
        return max(position, self._stops[at]) if at >= 0 else position

    def overlaps(self, start: int, stop: int) -> bool:
        """Whether any position of the interval is here."""
        at = bisect_right(self._stops, start)
        return at < len(self._starts) and self._starts[at] < stop

    def within(self, start: int, stop: int) -> list[Interval]:
        """Return the parts of the interval that are in the set."""
        low = bisect_right(self._stops, start)
        high = bisect_left(self._starts, stop)
        if low >= high:
            return []
        return [
            (max(a, start), min(b, stop))
            for a, b in zip(self._starts[low:high], self._stops[low:high], strict=True)
        ]

    def outside(self, start: int, stop: int) -> list[Interval]:
        """Return the parts of the interval that are not in the set."""
        gaps = []
        for covered_start, covered_stop in self.within(start, stop):
            if start < covered_start:
                gaps.append((start, covered_start))
            start = covered_stop
        if start < stop:
            gaps.append((start, stop))
        return gaps

    def add_all(self, others: Iterable[Interval]) -> int:
        return sum(self.add(start, stop) for start, stop in others)

    def remove_all(self, others: Iterable[Interval]) -> int:
        return sum(self.remove(start, stop) for start, stop in others)

    def intersection(self, others: Iterable[Interval]) -> IntervalSet:
        """The positions that are here and in `others`."""
        both = IntervalSet()
        for start, stop in others:
            both.add_all(self.within(start, stop))
        return both

    def without(self, others: Iterable[Interval]) -> IntervalSet:
        """The positions that are here and not in `others`."""
        rest = self.copy()
        rest.remove_all(others)
        return rest

    def tail(self, count: int) -> list[Interval]:
        """The last `count` positions, in ascending intervals."""
        taken: list[Interval] = []
        for start, stop in zip(reversed(self._starts), reversed(self._stops), strict=True):
            if count <= 0:
                break
            cut = max(start, stop - count)
            taken.append((cut, stop))
            count -= stop - cut
        return taken[::-1]

    def to_numbers(self, max_numbers: int) -> tuple[int, ...]:
        """Flatten the set to (start, stop, start, stop, ...) for a message. If that would exceed `max_numbers`, only
        the largest intervals are kept."""
        pairs = list(self)
        if 2 * len(pairs) > max_numbers:
            pairs = sorted(sorted(pairs, key=lambda pair: pair[0] - pair[1])[: max_numbers // 2])
        return tuple(number for pair in pairs for number in pair)


def from_numbers(numbers: tuple[int, ...], limit: int) -> IntervalSet:
    """Invert `IntervalSet.to_numbers`. Positions from `limit` on, empty intervals and an unpaired last number are
    dropped."""
    return IntervalSet(
        (start, min(stop, limit)) for start, stop in zip(numbers[::2], numbers[1::2], strict=False)
    )
