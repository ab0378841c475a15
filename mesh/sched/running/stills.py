"""Chooses the pieces in which a node renders its share of a split still."""

from __future__ import annotations

import math
from collections.abc import Sequence

from mesh.model.traits import MAX_PIECES
from mesh.model.units import Grid
from mesh.sched.ledger.intervals import Interval

_PIECE_SECONDS = 4.0
_MAX_PIECES_PER_STILL = 256
"""Sets the minimum size of a piece once the speed is known: the still's size divided by this. Post-processing has
to fetch every piece."""
_MIN_PIECES_PER_STILL, _FEW_BUCKETS = 24, 8
"""The maximum size of a piece is the still's size divided by the first number, or the second number of
buckets if that is more."""


def next_piece(mine: Sequence[Interval], grid: Grid, speed: float) -> Interval:
    """Return the next piece to render of the spans in `mine`. `speed` is in buckets per second, or 0 if unknown.

    - Pieces go from the middle row outwards. Users look there first, and it usually costs most, so no node
      should be left alone with it at the end.
    - A piece takes a few seconds, because it becomes visible only when its unit ends.
    - A piece is never a large part of what is left. Quick buckets say little about the next ones, and other
      nodes can steal only what is not started.
    - A node's first piece is as small as possible, because a user is waiting at an empty window. The middle
      row starts at the picture's edge, which usually costs least.
    """
    positions, middle = grid.count + 1, grid.rows // 2 * grid.columns
    start, stop = min(mine, key=lambda span: max(span[0] - middle, middle - span[1]))
    size = int(_PIECE_SECONDS * speed)
    if positions > _FEW_BUCKETS:
        left = sum(last - first for first, last in mine)
        size = min(size, max(_FEW_BUCKETS, positions // _MIN_PIECES_PER_STILL), math.ceil(left / 3))
    min_size = 1 + positions // (_MAX_PIECES_PER_STILL if speed else MAX_PIECES)
    size = min(max(size, min_size), stop - start)
    first = max(start, min(middle, stop - size))
    return first, first + size
