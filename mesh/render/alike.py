"""Compares two renderings of the same pixels, and decides whether honest engines could differ that much.

An engine's tolerance (`mesh/model/tolerance.py`) is measured with the same quantities that audits use: `measured`
turns honest renderings of the same buckets into a tolerance that all of them pass. The module loads neither numba nor
an image library.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import combinations

import numpy as np
from numpy.typing import NDArray

from mesh.model.tolerance import EXACT, Tolerance

Values = NDArray[np.float64]
"""(pixels, channels)."""

HEADROOM = 4.0
"""The factor by which future renderings may differ more than the measured ones did."""

_RARE = 0.01
"""The fraction of a bucket's pixels that a measurement may treat as outliers."""
_FALSE = 0.25
"""A pixel that deviates by more than this shows something else."""
_BLACK = 1e-3
"""The minimum divisor when means are compared, because so little light is invisible."""
_SPREAD = 4.0
"""By chance, a bucket may have more outliers than expected: this many standard deviations, plus one."""


def alike(one: Values, other: Values, tolerance: Tolerance) -> bool:
    """Whether honest engines may have rendered both."""
    apart = deviations(one, other)
    same = apart <= tolerance.apart
    expected = tolerance.pixels * len(same)
    most = expected + _SPREAD * math.sqrt(expected) + 1.0 if expected else 0.0
    # With few pixels, honest differences do not average out.
    moved = tolerance.mean + tolerance.apart / math.sqrt(max(1, int(np.count_nonzero(same))))
    return bool(np.count_nonzero(~same) <= most and shift(one[same], other[same]) <= moved)


def deviations(one: Values, other: Values) -> NDArray[np.float64]:
    """Return each pixel's largest difference in any channel, relative to 1 + the larger magnitude.

    It is infinite if the values differ and one of them is infinite or NaN, as depth is at the edges of objects.
    """
    finite = np.isfinite(one) & np.isfinite(other)
    ours, theirs = np.where(finite, one, 0.0), np.where(finite, other, 0.0)
    apart = np.abs(ours - theirs) / (1.0 + np.maximum(np.abs(ours), np.abs(theirs)))
    unlike = ~finite & (one != other) & ~(np.isnan(one) & np.isnan(other))
    worst: NDArray[np.float64] = np.where(unlike, np.inf, apart).max(axis=1, initial=0.0)
    return worst


def shift(one: Values, other: Values) -> float:
    """Return the largest difference between the means of a channel, relative to that channel's mean magnitude."""
    if not len(one):
        return 0.0
    finite = np.isfinite(one) & np.isfinite(other)
    ours, theirs = np.where(finite, one, 0.0), np.where(finite, other, 0.0)
    size = np.maximum(np.abs(ours), np.abs(theirs)).mean(axis=0)
    return float((np.abs((ours - theirs).mean(axis=0)) / np.maximum(size, _BLACK)).max())


def measured(renderings: Sequence[Sequence[Values]]) -> Tolerance:
    """Return the tolerance to declare, from honest renderings of the same buckets. More renderings give a better one.

    It is EXACT if they do not differ. Raises ValueError if they differ so much that an incorrect result could not be
    told from them.
    """
    pairs = [
        (mine, yours, deviations(mine, yours))
        for one, other in combinations(renderings, 2)
        for mine, yours in zip(one, other, strict=True)
    ]
    if not any(apart.any() for _, _, apart in pairs):
        return EXACT
    common = max(float(np.quantile(apart, 1.0 - _RARE, method="lower")) for _, _, apart in pairs)
    limit = HEADROOM * common
    if limit > _FALSE:
        raise ValueError(f"honest pixels are {common:.3g} apart: a false one would not be known from them")
    outliers = max(int(np.count_nonzero(apart > limit)) / len(apart) for _, _, apart in pairs)
    # The rule of three: an event with a probability below 3 / n may well not occur in n trials.
    unseen = 3.0 / sum(len(apart) for _, _, apart in pairs)
    moved = max(shift(mine[apart <= limit], yours[apart <= limit]) for mine, yours, apart in pairs)
    return Tolerance(limit, max(HEADROOM * outliers, unseen), HEADROOM * moved)
