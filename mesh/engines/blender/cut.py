"""Maps buckets to the areas of a frame that Blender renders, and reassembles their pixels into a frame.
Imports numpy.

Buckets are numbered from the top, but Blender counts rows from the bottom. Areas use Blender's coordinates:
(left, bottom, right, top).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import numpy as np

from mesh.engines.blender.inside.pass_rules import SAMPLE_COUNT
from mesh.engines.blender.pass_files import unstacked
from mesh.lazy.dataclasses import dataclass
from mesh.model.units import Grid, Rect
from mesh.render.pixels import Payload, Pixels

Area = tuple[int, int, int, int]

MARGIN = 4
"""With adaptive sampling, this many extra pixels are rendered around an area, because a pixel's neighbours
decide whether it gets more samples. Cycles uses the same margin around its own tiles."""


@dataclass(frozen=True, slots=True)
class Cut:
    """Describes how a scene's frames are split, as Blender reports it (`about` in `inside/pieces.py`)."""

    grid: Grid
    passes: tuple[tuple[str, str], ...]
    """The name and channels of each pass of a piece, such as ("Normal", "XYZ")."""
    finished: tuple[tuple[str, str], ...]
    """The passes of the whole frame, as the compositor receives it."""
    adaptive: bool
    tile: int
    """The side of Cycles' own tiles, or 0 if it renders a whole frame as one tile."""
    denoises: bool
    moves: bool
    """Whether the camera moves. Each area then costs a pass over the whole scene, so areas should be
    large."""

    @classmethod
    def read(cls, grid: Grid, about: Mapping[str, Any]) -> Cut:
        passes, finished = (tuple(map(tuple, about[name])) for name in ("passes", "finished"))
        return cls(
            grid, passes, finished, about["adaptive"], about["tile"], about["denoises"], about["moves"]
        )

    @property
    def counts_samples(self) -> bool:
        """Whether Cycles would count each pixel's samples if it rendered the whole frame."""
        return self.adaptive or self.tile > 0 or SAMPLE_COUNT in dict(self.finished)

    @property
    def rows(self) -> int:
        """The height of the largest area."""
        return self.grid.height if self.moves else min(self.grid.height, self.grid.bucket + 2 * MARGIN)

    def run_end(self, start: int, stop: int, most: int) -> int:
        """Return the end of the run of buckets from `start` that is rendered in one call.

        A run is at most `most` buckets of one row. If the camera moves, it is the rest of the row, or all the
        complete rows before `stop`.
        """
        columns = self.grid.columns
        if self.moves and start % columns == 0 and stop - start > columns:
            return stop - stop % columns
        row_end = start - start % columns + columns
        return min(stop, row_end, row_end if self.moves else start + max(1, most))

    def rect(self, start: int, stop: int) -> Rect:
        """The pixels of a run."""
        first, last = self.grid.rect(start), self.grid.rect(stop - 1)
        return Rect(first.x0, first.y0, last.x1, last.y1)

    def areas(self, rect: Rect) -> Iterator[tuple[Area, Area]]:
        """Yield each part of `rect`, with the area to render for it, which includes the margin for adaptive
        sampling.

        There is one part for each Cycles tile, because Cycles also ignores neighbours beyond a tile's margin.
        """
        width, height = self.grid.width, self.grid.height
        wanted = (rect.x0, height - rect.y1, rect.x1, height - rect.y0)
        if not self.adaptive:
            yield wanted, wanted
            return
        side = self.tile or max(width, height)
        for bottom in range(wanted[1] // side * side, wanted[3], side):
            for left in range(wanted[0] // side * side, wanted[2], side):
                part = _common(wanted, (left, bottom, left + side, bottom + side))
                near = part[0] - MARGIN, part[1] - MARGIN, part[2] + MARGIN, part[3] + MARGIN
                yield part, _common(near, (0, 0, width, height))

    def buckets(self, start: int, stop: int, pixels: Pixels) -> Iterator[Pixels]:
        """Split the pixels of a run's rectangle (height, width, planes) into its buckets."""
        whole = self.rect(start, stop)
        for index in range(start, stop):
            one = self.grid.rect(index)
            rows = slice(one.y0 - whole.y0, one.y1 - whole.y0)
            yield np.ascontiguousarray(pixels[rows, one.x0 - whole.x0 : one.x1 - whole.x0])

    def put_together(self, pieces: Sequence[Payload]) -> dict[str, Pixels]:
        """The passes of the whole frame (height, width, channels), rows from the bottom."""
        planes = sum(len(channels) for _, channels in self.passes)
        frame = np.zeros((self.grid.height, self.grid.width, planes), np.float32)
        for piece in pieces:
            for index, pixels in enumerate(piece.buckets, piece.unit.start):
                rect = self.grid.rect(index)
                frame[rect.y0 : rect.y1, rect.x0 : rect.x1] = pixels
        return unstacked(frame, self.passes)


def _common(one: Area, other: Area) -> Area:
    return max(one[0], other[0]), max(one[1], other[1]), min(one[2], other[2]), min(one[3], other[3])
