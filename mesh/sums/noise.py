"""Estimates the noise of merged sums by comparing two groups of their samples.

Consecutive samples of a low-discrepancy sequence complement each other, so groups of even and odd samples would
overestimate the noise. The groups therefore alternate at powers of two: samples 16 to 31 and 64 to 127 are in the
control group, and samples 32 to 63 and 128 to 255 are not. This needs no knowledge of when the render will stop.
"""

from __future__ import annotations

import math
from dataclasses import replace

import numpy as np

from mesh.sums.sums import Sums


def with_control(part: Sums) -> Sums:
    """Assign a newly rendered slice to one of the two groups, by its last sample."""
    last = part.samples.runs[-1][1] - 1
    if last.bit_length() % 2 == 0:
        return part
    return replace(part, control=(part.values[:3] / part.one).astype(np.float32), control_count=part.count)


def noise_of(sums: Sums) -> float | None:
    """Return the estimated RMS error of the colours after the tone curve x / (1 + x), so 0.01 is 1 % of white.

    Returns None until both groups have samples.
    """
    count, controls = sums.count, sums.control_count
    if sums.control is None or not 0 < controls < count:
        return None
    squares = 0.0
    for values, control in zip(sums.values[:3], sums.control, strict=True):
        mean = values / (sums.one * count)
        slope = 1.0 / np.square(1.0 + np.abs(mean))
        squares += float(np.square((control / controls - mean) * slope).mean())
    # The control group's deviation from the mean has (count - controls) / controls times the variance of the mean.
    return min(1.0, math.sqrt(squares / 3 * controls / (count - controls)))
