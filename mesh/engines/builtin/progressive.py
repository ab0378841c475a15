"""Sums of any range of a frame's samples, which add up to the plain render bit for bit.

The film rounds each block of 16 samples to fixed point, so two halves of a block would round differently from the
whole. A range that begins inside a block is therefore computed as a difference: the block up to the range's end, minus
the block up to its start. When adjacent ranges are merged, those partial blocks cancel exactly.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import accumulate
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from mesh.engines.builtin.frame import BuiltinRenderer
from mesh.engines.builtin.shutter import Moment, moments
from mesh.engines.builtin.tracing import ID_PLANES, SampleRun, summed_planes, tally_of, trace
from mesh.engines.contract import Control
from mesh.model.samples import SampleSet
from mesh.model.units import Unit
from mesh.render.film import BLOCK, resolve
from mesh.render.layers import channels_of
from mesh.render.pixels import Payload
from mesh.render.tally import columns_of, make_bench
from mesh.sums.sums import FIXED_ONE, BadSums, Sums


class FilmBlock(NamedTuple):
    """Samples that the film rounds together, at one moment of the shutter."""

    moment: int
    start: int
    stop: int


def block_order(shutter: Sequence[Moment]) -> list[FilmBlock]:
    """Return a frame's blocks in the order in which a progressive still numbers their samples.

    A plain render takes the moments one after another. Here they take turns, in bit-reversed order, so that a still
    that stops early is blurred over the whole shutter time. Short blocks come last, which keeps the others aligned.
    """
    keyed = (
        (start + BLOCK > moment.stop, start - moment.start, f"{number:08b}"[::-1], number, start, moment.stop)
        for number, moment in enumerate(shutter)
        for start in range(moment.start, moment.stop, BLOCK)
    )
    return [FilmBlock(number, start, min(start + BLOCK, end)) for *_, number, start, end in sorted(keyed)]


class ProgressiveStill:
    def __init__(self, renderer: BuiltinRenderer) -> None:
        self._renderer = renderer
        self._settings = settings = renderer.settings
        self._planes = (*summed_planes(settings.layers), *ID_PLANES)
        self._blocks = block_order(moments(1, settings))
        self._starts = [0, *accumulate(block.stop - block.start for block in self._blocks)]
        self._partial: dict[tuple[int, int], NDArray[np.int64]] = {}
        """The block that the last range ended in, by frame and stop. The next range usually has to subtract it."""

    def render(self, unit: Unit, control: Control, progress: Callable[[float], None]) -> Sums:
        """Return the sums of the unit's samples. Raises GivenUp."""
        settings = self._settings
        first = bisect_right(self._starts, unit.start) - 1

        def traced_until(stop: int, report: Callable[[float], None]) -> NDArray[np.int64]:
            runs, size = self._runs(unit.frame, first, stop), (settings.width, settings.height)
            return trace(
                self._renderer, runs, size, self._planes, report, lambda: control.limit() > unit.start
            )

        before = self._partial.get((unit.frame, unit.start))
        if before is None and unit.start > self._starts[first]:
            before = traced_until(unit.start, lambda _: progress(0.0))
        values = traced_until(unit.stop, progress)
        self._partial = {(unit.frame, unit.stop): values} if unit.stop < self._starts[first + 1] else {}
        if before is not None:
            values = values - before
        samples = SampleSet.of(unit.start, unit.stop)
        return Sums(unit.frame, settings.samples, samples, self._planes, values, self._renderer.exposure)

    def _runs(self, frame: int, first: int, stop: int) -> list[SampleRun]:
        """Return the samples from the beginning of block `first` to `stop`, with consecutive blocks joined."""
        worlds, last = self._renderer.shot(frame).worlds, bisect_right(self._starts, stop - 1) - 1
        blocks = self._blocks[first : last + 1]
        blocks[-1] = blocks[-1]._replace(stop=blocks[-1].start + stop - self._starts[last])
        runs: list[SampleRun] = []
        for moment, start, end in sorted(blocks):
            world = worlds[moment][1]
            if runs and runs[-1].world is world and runs[-1].stop == start:
                runs[-1] = runs[-1]._replace(stop=end)
            else:
                runs.append(SampleRun(world, start, end))
        return runs

    def finish(self, sums: Sums) -> Payload:
        """Return the frame's pixels. Raises BadSums."""
        if (sums.planes, sums.one) != (self._planes, FIXED_ONE):
            raise BadSums(reason="they do not have the layers of this job")
        settings, bench = self._settings, make_bench()
        grid, columns = settings.grid, columns_of(settings.layers)
        buckets = []
        for rect in map(grid.rect, range(grid.count)):
            buckets.append(np.zeros((rect.height, rect.width, len(columns)), np.float32))
            resolve(tally_of(sums, rect), columns, bench, buckets[-1])
        notes = self._renderer.notes(sums.frame, buckets)
        facts = tuple((dict(notes.facts) | {"mesh:samples": str(sums.count)}).items())
        whole = Unit(sums.frame, 0, grid.count)
        return Payload(whole, grid, channels_of(settings.layers), tuple(buckets), replace(notes, facts=facts))
