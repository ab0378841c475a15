"""The directional albedo of anisotropic metal, whose roughness differs along and across the tangent.

It depends on four parameters: the cosine of the view, its azimuth between tangent and bitangent, and both
roughnesses. The tables are filled only for scenes that have such materials. The azimuth ("turn") is
parametrised by the square root of the roughness in that direction (Heitz, "Understanding the
Masking-Shadowing Function", JCGT 2014, section 5.3). That varies evenly where the angle would not: strongly
brushed metal is smooth only within a few degrees of the bitangent.

Cosines and roughnesses are spaced as tabling.py describes. In addition, entries are denser at low anisotropy
and near the bitangent. How grazing a view is depends on the roughness in its direction.
"""

from __future__ import annotations

import os
from concurrent.futures import ThreadPoolExecutor
from functools import cache, partial

import numpy as np
from numpy.typing import NDArray

from mesh.render.ggx import SMALLEST_ALPHA
from mesh.render.kernel import kernel, step
from mesh.render.math import ONE, ZERO, sqrt
from mesh.render.tabling import (
    cosine_of,
    cosine_place,
    roughness_of,
    roughness_place,
    whole_and_slope,
)

f32 = np.float32
i32 = np.int32
F32 = NDArray[np.float32]

_SHAPE = 20, 22, 44, 16
"""The table's size: roughness across the tangent, roughness along it, cosine, azimuth."""
LEAST_ROOT = f32(0.1778)
"""The square root of the smallest perceptual roughness."""
_NOBODYS = np.zeros((1, 1, 1, 1, 2), np.float32)
_SAME = f32(1e-4)
"""A lower bound on differences of roughness that are used as divisors. Between two such close roughnesses,
the interpolation weight does not matter."""


@step
def along_tangent(alpha, anisotropy):
    """Return the roughness along the tangent from the roughness across it, as KHR_materials_anisotropy
    defines it."""
    return alpha + (ONE - alpha) * anisotropy * anisotropy


@step
def _view(table, row, j, k, m):
    """Return the parameters of a table entry: the view's cosine, the cosine and sine of its azimuth, and
    the roughnesses."""
    least = roughness_of(f32(row) / f32(table.shape[0] - 1), LEAST_ROOT)
    ay = max(least * least, SMALLEST_ALPHA)
    least = sqrt(ay)
    along = f32(j) / f32(table.shape[1] - 1)
    most = least + along * along * (ONE - least)
    ax = most * most
    turn = f32(m) / f32(table.shape[3] - 1)
    rough = least + turn * turn * (most - least)
    alpha = rough * rough
    c2 = min(max((alpha * alpha - ay * ay) / max(ax * ax - ay * ay, f32(1e-12)), ZERO), ONE)
    return cosine_of(f32(k) / f32(table.shape[2] - 1), rough), sqrt(c2), sqrt(ONE - c2), ax, ay


@kernel
def _fill(table, row):
    """The entries of one roughness across the tangent."""
    for j in range(table.shape[1]):
        for k in range(table.shape[2]):
            for m in range(table.shape[3]):
                cosine, c, s, ax, ay = _view(table, row, j, k, m)
                whole, slope = whole_and_slope(cosine, c, s, ax, ay)
                table[row, j, k, m, 0] = sqrt(whole)
                table[row, j, k, m, 1] = sqrt(slope)


@step
def brushed_albedo(table, o, roughness, anisotropy):
    """Return (whole, slope) as in albedo.py for the unit view direction `o`, whose x is along the tangent.
    The table is interpolated linearly in all four dimensions."""
    ay = roughness * roughness
    ax = along_tangent(ay, anisotropy)
    flat = max(o.x * o.x + o.y * o.y, f32(1e-12))
    root = sqrt(sqrt((o.x * o.x * ax * ax + o.y * o.y * ay * ay) / flat))
    most = sqrt(ax)
    turn = (root - roughness) / max(most - roughness, _SAME)
    x = roughness_place(roughness, LEAST_ROOT) * f32(table.shape[0] - 1)
    y = sqrt(min(max((most - roughness) / max(ONE - roughness, _SAME), ZERO), ONE)) * f32(table.shape[1] - 1)
    z = cosine_place(o.z, root) * f32(table.shape[2] - 1)
    w = sqrt(min(max(turn, ZERO), ONE)) * f32(table.shape[3] - 1)
    i, j = min(i32(x), i32(table.shape[0] - 2)), min(i32(y), i32(table.shape[1] - 2))
    k, m = min(i32(z), i32(table.shape[2] - 2)), min(i32(w), i32(table.shape[3] - 2))
    x, y, z, w = x - f32(i), y - f32(j), z - f32(k), w - f32(m)
    whole = ZERO
    slope = ZERO
    for corner in range(16):
        a, b, c, d = corner & 1, corner >> 1 & 1, corner >> 2 & 1, corner >> 3
        share = (x if a else ONE - x) * (y if b else ONE - y) * (z if c else ONE - z) * (w if d else ONE - w)
        whole += share * table[i + a, j + b, k + c, m + d, 0]
        slope += share * table[i + a, j + b, k + c, m + d, 1]
    return whole * whole, slope * slope


@cache
def brushed_metal(wanted: bool) -> F32:
    """Return the float32 table (roughnesses, along, cosines, turns, 2). If it is not `wanted`, return a
    placeholder with one entry, which is never read."""
    if not wanted:
        return _NOBODYS.copy()
    table = np.zeros((*_SHAPE, 2), np.float32)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for _ in pool.map(partial(_fill, table), range(_SHAPE[0])):
            pass
    return table
