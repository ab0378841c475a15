"""The render order of a job whose frames are not rendered in ascending order.

The order takes a few kilobytes, however many frames there are. That matters because a job of a million frames is
announced in a few hundred bytes, and every node holds it. A job with more than `MAX_RUNS` frames is divided into that
many *runs* of consecutive frames. The runs are reordered, and each is rendered in ascending order.
"""

from __future__ import annotations

from array import array
from bisect import bisect_right
from collections.abc import Iterator
from itertools import accumulate

from mesh.model.policy import FrameOrder

MAX_RUNS = 4096


class Order:
    """Converts between a frame's *index* in ascending order and its *place* in the render order."""

    __slots__ = ("_count", "_runs", "_starts", "_turns")

    def __init__(self, count: int, order: FrameOrder) -> None:
        """`count` is the number of frames, which must be at least 1."""
        self._count = count
        run_count = min(count, MAX_RUNS)
        self._runs = array(
            "l", _bit_reversed(run_count) if order is FrameOrder.SCATTERED else _halving(run_count)
        )
        """The runs in render order. A run's index in this array is its *turn*."""
        self._turns = array("l", self._runs)
        """The turn of each run, which is the inverse of `_runs`."""
        for turn, run in enumerate(self._runs):
            self._turns[run] = turn
        sizes = (self._first_index(run + 1) - self._first_index(run) for run in self._runs)
        self._starts = array("l", accumulate(sizes, initial=0))
        """How many frames are rendered before each turn."""

    def index(self, place: int) -> int:
        """Return the index of the frame that is rendered at `place`."""
        turn = bisect_right(self._starts, place) - 1
        return self._first_index(self._runs[turn]) + place - self._starts[turn]

    def place(self, index: int) -> int:
        """Return the place of the frame with this index."""
        run = self._run_of(index)
        return self._starts[self._turns[run]] + index - self._first_index(run)

    def places(self, start: int, stop: int) -> Iterator[tuple[int, int]]:
        """Yield the places of the frames with indices from `start` up to `stop`, as half-open intervals."""
        while start < stop:
            end = min(stop, self._first_index(self._run_of(start) + 1))
            place = self.place(start)
            yield place, place + end - start
            start = end

    def _run_of(self, index: int) -> int:
        return ((index + 1) * len(self._runs) - 1) // self._count

    def _first_index(self, run: int) -> int:
        return run * self._count // len(self._runs)


def _bit_reversed(count: int) -> list[int]:
    """0 to count - 1 in the order of their reversed bits (van der Corput's sequence)."""
    order = [0]
    while len(order) < count:
        order = [2 * index for index in order] + [2 * index + 1 for index in order]
    return [index for index in order if index < count]


def _halving(count: int) -> list[int]:
    """Return 0 to count - 1 by repeated bisection: the first, the last, and then the middle of every gap, level by
    level."""
    order = [0, count - 1][: min(count, 2)]
    gaps = [(0, count - 1)]
    while gaps:
        smaller = []
        for low, high in gaps:
            middle = (low + high) // 2
            if low < middle < high:
                order.append(middle)
                smaller += [(low, middle), (middle, high)]
        gaps = smaller
    return order
