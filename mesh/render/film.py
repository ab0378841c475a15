"""Accumulates samples into pixels, so that the order of work cannot change a single bit.

Samples are added in order, in blocks of 16. Each block's sum is converted to a 64-bit integer, and the
integers are added. So a pixel's sum does not depend on how its blocks are grouped. Adaptive sampling uses
only the pixel's own blocks, and stops only at a power of two.

`add_samples` fills a `Tally`, and is called once for each time step of the shutter. `resolve` converts the
tally to pixels.
"""

from __future__ import annotations

import numpy as np

from mesh.render.kernel import inlined, kernel, merged, step
from mesh.render.layers import ALWAYS
from mesh.render.light_passes import RECORD
from mesh.render.matte import RANKS, count_id, rank_ids
from mesh.render.paths import trace_path
from mesh.render.tally import (
    DIRECT,
    EXTRA,
    INDIRECT,
    LIGHT,
    LOBE_CHANNELS,
    LOBE_SUMS,
    MATTE_CHANNELS,
    SEEN,
    UNIT,
)
from mesh.render.vec3 import Color, Vec3, at_least, at_most, luminance, normalize

f32 = np.float32
i64 = np.int64

BLOCK = 16
_LARGEST = f32(65504.0)
"""The largest half-precision number; nothing brighter can be written anyway."""
_LEAST = 4 * BLOCK
"""The minimum number of samples before a pixel may stop."""
_NINE_OF_TEN = 1.2815515655446004
"""The normal distribution's 90 % quantile."""
_IDS = ALWAYS.index("object.I")


@merged
def _whole(value):
    return np.floor(value * UNIT + 0.5)


@merged
def _fixed(value):
    return i64(_whole(value))


@merged
def _bounded(value):
    return min(max(value, -_LARGEST), _LARGEST)


@step
def _make_up(block, by_lobe):
    """Round a block's light layers to fixed-point integers that sum exactly to the beauty pass, and its lobes
    so that they sum to the direct and the indirect light.

    The error from rounding and from `_bounded` is spread proportionally over the parts. Parts that are 0 stay
    0.
    """
    for group in range(3 if by_lobe else 1):
        whole_at = DIRECT if group == 1 else INDIRECT
        first = LIGHT if group == 0 else LOBE_SUMS + 3 * (group - 1)
        stride, parts = (3, 4) if group == 0 else (6, 3)
        for color in range(3):
            whole = _whole(block[color]) if group == 0 else block[whole_at + color]
            total = 0.0
            for part in range(parts):
                total += block[first + stride * part + color]
            running, given = 0.0, 0.0
            for part in range(parts):
                at = first + stride * part + color
                running += block[at]
                upto = np.floor(whole * (running / total) + 0.5) if total != 0.0 else 0.0
                upto = whole if part == parts - 1 else upto
                block[at] = upto - given
                given = upto


@step
def _at_most(variance, freedom):
    """Return the 90 % upper confidence bound of a variance that was estimated with `freedom` degrees of
    freedom.

    The chi-square quantile uses the approximation of Wilson and Hilferty ("The Distribution of Chi-Square",
    1931).
    """
    ninth = 2.0 / (9.0 * freedom)
    root = 1.0 - ninth - _NINE_OF_TEN * np.sqrt(ninth)
    return variance / (root * root * root)


@step
def _may_stop(samples):
    """Return whether an adaptive pixel checks its error after this many samples.

    It does so only at powers of two, where a Sobol sequence is complete and its error is smallest. A check
    after every block would sooner or later underestimate the error by chance, and stop too early. With these
    rare checks, nine pixels in ten reach the target error instead of seven in eight, for an eighth more
    samples.
    """
    return samples >= _LEAST and samples & (samples - 1) == 0


@step
def average_and_variance(spread, samples, blocks):
    """Return a pixel's mean luminance so far, and an upper confidence bound on the variance of that mean.

    A few blocks may agree by chance, and a pixel that stopped whenever its error looked small would stop
    exactly when the error is underestimated. So two upper bounds are computed, and the smaller is used. The
    variance between blocks reflects how well the samples are stratified, but is unreliable with few blocks.
    The variance of single samples rests on many values, but treats them as independent, which overestimates
    the error of a stratified sequence.
    """
    average = spread[0] / blocks
    between = max(spread[1] / blocks - average * average, 0.0) / (blocks - 1)
    single = max(spread[2] / samples - average * average, 0.0) / (samples - 1)
    return average, min(_at_most(between, blocks - 1), _at_most(single, samples - 1))


@inlined
def _add(block, at, triple):
    """Add three numbers, bounded, to a block's sums from `at` on."""
    block[at] += _bounded(triple[0])
    block[at + 1] += _bounded(triple[1])
    block[at + 2] += _bounded(triple[2])


@kernel
def add_samples(world, x0, y0, x1, y1, start, stop, tally, bench, log):
    """Add samples start <= s < stop of pixels x0 <= x < x1, y0 <= y < y1 to their tally, row by row. If
    `log` is not None, every sample is recorded in it."""
    tables, limits = world.tables, world.limits
    block = bench.block
    record = bench.record[: RECORD if tally.sums.shape[1] > LOBE_SUMS else 0]
    for y in range(y0, y1):
        for x in range(x0, x1):
            pixel = (y - y0) * (x1 - x0) + (x - x0)
            sums, taken, spread = tally.sums[pixel], tally.taken[pixel], tally.spread[pixel]
            ids, counts, used = tally.ids[pixel], tally.counts[pixel], tally.used[pixel]
            at = start
            while at < stop and taken[2] == 0:
                for k in range(sums.shape[0]):
                    block[k] = 0.0
                count = min(BLOCK, stop - at)
                for sample in range(at, at + count):
                    path = trace_path(world, x, y, sample, bench.scratch, record, log)
                    first = path.first
                    _add(block, 0, path.radiance)
                    if first.alpha > f32(0.0):
                        block[3] += first.alpha
                        _add(block, 4, first.albedo)
                        _add(block, 7, first.normal)
                        block[10] += _bounded(first.depth)
                        if ids.shape[1] > 0:
                            count_id(ids, counts, used, 0, tables.object_hashes[first.object_id])
                            count_id(ids, counts, used, 1, tables.material_hashes[first.material_id])
                    if sample == 0:
                        tally.first[pixel, 0], tally.first[pixel, 1] = first.object_id, first.material_id
                    if limits.noise > f32(0.0):
                        brightness = luminance(at_most(at_least(path.radiance, -_LARGEST), _LARGEST))
                        spread[2] += brightness * brightness
                    if sums.shape[0] == SEEN:
                        continue
                    if first.alpha > f32(0.0):
                        _add(block, SEEN, first.position)
                    _add(block, LIGHT, path.emission)
                    _add(block, LIGHT + 3, path.background)
                    _add(block, DIRECT, path.direct)
                    _add(block, INDIRECT, path.indirect)
                    for k in range(LOBE_SUMS, sums.shape[0]):
                        block[k] += _bounded(record[k - LOBE_SUMS])
                for k in range(min(sums.shape[0], LIGHT)):
                    sums[k] += _fixed(block[k])
                if sums.shape[0] > SEEN:
                    _make_up(block, sums.shape[0] > LOBE_SUMS)
                    for k in range(LIGHT, sums.shape[0]):
                        sums[k] += i64(block[k])
                at += count
                taken[0] += count
                taken[1] += 1
                if limits.noise > f32(0.0):
                    mean = luminance(Color(block[0], block[1], block[2])) / count
                    spread[0] += mean
                    spread[1] += mean * mean
                    if _may_stop(taken[0]):
                        average, variance = average_and_variance(spread, taken[0], taken[1])
                        if np.sqrt(variance) <= limits.noise * (average + 1e-2):
                            taken[2] = 1


@kernel
def resolve(tally, columns, bench, out):
    """Convert a tally to pixels, in its order. `out` is float32 (height, width, len(columns)), and
    receives the channels that `columns` select."""
    row = bench.row
    pixel = 0
    for y in range(out.shape[0]):
        for x in range(out.shape[1]):
            sums, taken = tally.sums[pixel], tally.taken[pixel, 0]
            for k in range(7):
                row[k] = f32(sums[k] / UNIT / taken)
            covered = sums[3] / UNIT
            if covered > 0.0:
                row[7], row[8], row[9] = normalize(
                    Vec3(
                        f32(sums[7] / UNIT / covered),
                        f32(sums[8] / UNIT / covered),
                        f32(sums[9] / UNIT / covered),
                    )
                )
                row[10] = f32(sums[10] / UNIT / covered)
                if sums.shape[0] > SEEN:
                    for k in range(3):
                        row[EXTRA + k] = f32(sums[SEEN + k] / UNIT / covered)
            else:
                row[7] = row[8] = row[9] = f32(0.0)
                row[10] = f32(np.inf)
                row[EXTRA] = row[EXTRA + 1] = row[EXTRA + 2] = f32(0.0)
            row[11] = f32(taken)
            row[_IDS], row[_IDS + 1] = f32(tally.first[pixel, 0]), f32(tally.first[pixel, 1])
            for k in range(LIGHT, sums.shape[0]):
                channel = k - SEEN + EXTRA if k < LOBE_SUMS else k - LOBE_SUMS + LOBE_CHANNELS
                row[channel] = f32(sums[k] / UNIT / taken)
            for kind in range(2 if tally.ids.shape[2] > 0 else 0):
                rank_ids(
                    tally.ids[pixel],
                    tally.counts[pixel],
                    tally.used[pixel],
                    kind,
                    taken,
                    row,
                    MATTE_CHANNELS + 2 * RANKS * kind,
                )
            for k in range(columns.shape[0]):
                out[y, x, k] = row[columns[k]]
            pixel += 1
