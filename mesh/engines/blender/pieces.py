"""Renders pieces of a frame in Blender, and assembles them into the passes that a whole-frame render would
give. Imports numpy."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from mesh.engines.blender.cut import Area, Cut
from mesh.engines.blender.denoise import denoise
from mesh.engines.blender.inside.pass_rules import COMBINED, NOISY, SAMPLE_COUNT
from mesh.engines.blender.pass_files import read_passes, write_passes
from mesh.engines.contract import Control, GivenUp
from mesh.model.units import Unit
from mesh.render.pixels import Payload, Pixels

_AREA_SECONDS = 2.0
"""Buckets of one row are rendered together up to this duration, because each area costs about 20 ms plus
its margins. It is not longer, because part of an area cannot be stolen."""


Ask = Callable[..., Any]
"""`ask(function, progress, **arguments)` calls a function in Blender and returns its result. `progress`
receives the completed fraction."""


class PieceRenderer:
    """Renders and assembles the pieces of one scene's frames."""

    def __init__(self, cut: Cut, planes: tuple[str, ...], work: Path, ask: Ask) -> None:
        """`planes` are the job's names for the planes, in the order of Blender's passes. `work` is a
        folder for temporary files."""
        self._cut, self._planes, self._ask = cut, planes, ask
        self._work = work
        self._file = work / "pixels"
        """The file that carries pixels to and from Blender: one pass after another, with rows from the
        bottom."""
        self._seconds = _AREA_SECONDS
        """The time per bucket in the last run."""

    def render(self, unit: Unit, control: Control) -> Payload:
        """Implements `Session.render`. A run that has started is always completed, because interrupting it
        would close the frame."""
        at, buckets = unit.start, list[Pixels]()
        while at < min(unit.stop, control.limit()):
            stop = self._cut.run_end(at, unit.stop, int(_AREA_SECONDS / self._seconds))
            done, size = (at - unit.start) / unit.size, (stop - at) / unit.size

            def tell(fraction: float, done: float = done, size: float = size) -> None:
                control.progress(done + fraction * size)

            began = time.perf_counter()
            buckets += self._cut.buckets(at, stop, self._run(unit.frame, at, stop, tell))
            self._seconds = (time.perf_counter() - began) / (stop - at)
            at = stop
        covered = Unit(unit.frame, unit.start, min(at, control.limit()))
        if covered.size <= 0:
            raise GivenUp
        return Payload(covered, self._cut.grid, self._planes, tuple(buckets[: covered.size]))

    def _run(self, frame: int, start: int, stop: int, tell: Callable[[float], None]) -> Pixels:
        """The pixels of a run of buckets (height, width, planes)."""
        rect = self._cut.rect(start, stop)
        pixels = np.empty((rect.height, rect.width, len(self._planes)), np.float32)
        top = self._cut.grid.height - rect.y0
        for (left, bottom, right, above), area in self._cut.areas(rect):
            rows = slice(top - above, top - bottom)
            part = self._area(frame, area, tell)
            inside = part[bottom - area[1] : above - area[1], left - area[0] : right - area[0]]
            pixels[rows, left - rect.x0 : right - rect.x0] = inside[::-1]
        return pixels

    def _area(self, frame: int, area: Area, tell: Callable[[float], None]) -> Pixels:
        """Render an area and return its pixels, with rows from the bottom."""
        answer = self._ask("piece", tell, frame=frame, area=area, rows=self._cut.rows, file=str(self._file))
        passes = read_passes(self._file, self._cut.passes, area[2] - area[0], area[3] - area[1])
        if SAMPLE_COUNT in passes:  # Cycles reports it as a fraction of the area's highest count
            passes[SAMPLE_COUNT] = np.round(passes[SAMPLE_COUNT] * np.float32(answer["samples"]))
        return np.concatenate(list(passes.values()), axis=2)

    def put_together(self, pieces: Sequence[Payload]) -> Path:
        """Assemble and, if the scene requires it, denoise the frame. Returns a file with all passes for
        the compositor."""
        passes = self._cut.put_together(pieces)
        if self._cut.denoises:
            passes[NOISY] = passes[COMBINED]
            passes[COMBINED] = denoise(passes, self._denoise, self._work, sums=not self._cut.counts_samples)
        if SAMPLE_COUNT in passes:
            passes[SAMPLE_COUNT] = passes[SAMPLE_COUNT] * (1 / passes[SAMPLE_COUNT].max())
        write_passes(self._file, (passes[name] for name, _ in self._cut.finished))
        return self._file

    def _denoise(self, noisy: Path, denoised: Path) -> None:
        self._ask("denoise", noisy=str(noisy), denoised=str(denoised))
