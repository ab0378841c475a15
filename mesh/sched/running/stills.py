"""In which pieces a node renders its part of a still that is cut."""

from __future__ import annotations

import math
from collections.abc import Sequence

from mesh.model.traits import MAX_PIECES
from mesh.model.units import Grid
from mesh.sched.ledger.intervals import Interval

_PIECE_SECONDS = 4.0
_PIECES = 256
"""A piece is no less than one of so many parts of its still: the last step has to fetch each."""
_PARTS, _FEW = 24, 8
"""A piece is one of so many parts of its still at most, or so few buckets."""


def next_piece(mine: Sequence[Interval], grid: Grid, speed: float) -> Interval:
    """Of the spans that are `mine`, of a still that is cut by `grid`, at `speed` buckets a second (0 unknown).

    From the middle row outwards: there is what people look at, and mostly what costs most, which nobody should be left alone with at
    the end. A few seconds at a time, since a piece is seen only when its unit ends. And never much of what is left: buckets that
    were quick say little of the next, and others can take only what is not begun. Somebody waits before an empty
    window for a node's first piece: that is as small as can be, and the middle row is begun at the picture's edge, which mostly
    costs least."""
    positions, middle = grid.count + 1, grid.rows // 2 * grid.columns
    start, stop = min(mine, key=lambda span: max(span[0] - middle, middle - span[1]))
    size = int(_PIECE_SECONDS * speed)
    if positions > _FEW:
        left = sum(last - first for first, last in mine)
        size = min(size, max(_FEW, positions // _PARTS), math.ceil(left / 3))
    least = 1 + positions // (_PIECES if speed else MAX_PIECES)
    size = min(max(size, least), stop - start)
    first = max(start, min(middle, stop - size))
    return first, first + size
