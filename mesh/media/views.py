"""Converts linear light to display colours.

A renderer can bake any view transform into a lookup table. The table is an RGB image that holds a cube of 65 points a side:
the pixel in row `blue` and column `65 * green + red` is the display colour of that point. Point i of an axis stands for
the light 2^(i/4 - 10) - 2^-10 after exposure, so the points are a quarter of a stop apart and reach from 0 to 64.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import product
from typing import Any

import numpy as np
from numpy.typing import ArrayLike, NDArray

from mesh.media.settings import ViewTransform
from mesh.render.views import display_light, exposed, strips

Floats = NDArray[np.float32]

TABLE_POINTS = 65
_POINTS_PER_STOP = 4
_DARKEST_STOP = -10


def display_colors(linear: Floats, view: ViewTransform, table: Floats | None) -> Floats:
    """Convert pixels of the shape (height, width, 3) to values from 0 to 1. `table` has one row for each point."""
    shown = np.empty(linear.shape, np.float32)
    for part, out in zip(strips(linear), strips(shown), strict=True):
        if table is None:
            out[:] = srgb_encoded(display_light(part, view.view, view.exposure).astype(np.float32))
        else:
            light = exposed(part, view.exposure).astype(np.float32)
            position = (np.log2(light + 2.0**_DARKEST_STOP) - _DARKEST_STOP) * _POINTS_PER_STOP
            out[:] = interpolated(position, table, TABLE_POINTS)
    return shown


def mixed(pixels: NDArray[Any], matrix: Iterable[Iterable[float]]) -> Floats:
    """Apply a colour matrix without BLAS, whose sums differ among processors."""
    first, second, third = np.moveaxis(pixels, -1, 0)
    return np.stack([first * a + second * b + third * c for a, b, c in matrix], axis=-1)


def inverse(matrix: ArrayLike) -> list[list[float]]:
    """Invert a colour matrix without LAPACK, for the same reason."""
    rows = np.asarray(matrix)
    cofactors = np.cross(rows[[1, 2, 0]], rows[[2, 0, 1]])
    inverted: list[list[float]] = (cofactors.T / (rows[0] * cofactors[0]).sum()).tolist()
    return inverted


def srgb_encoded(light: Floats) -> Floats:
    light = np.minimum(light, 1)
    return np.where(light <= 0.0031308, light * 12.92, 1.055 * light ** (1 / 2.4) - 0.055)


def srgb_decoded(codes: Floats) -> Floats:
    return np.where(codes <= 0.04045, codes / 12.92, ((np.maximum(codes, 0) + 0.055) / 1.055) ** 2.4)


def interpolated(position: Floats, table: Floats, points: int) -> Floats:
    """Interpolate between the eight nearest points of a cube, in which red changes fastest."""
    position = np.clip(position, 0, points - 1.001)
    below = np.floor(position)
    weights = (1 - (position - below), position - below)
    strides = np.array([1, points, points**2])
    first = (below.astype(np.intp) * strides).sum(axis=-1)
    shown = np.zeros_like(position)
    for red, green, blue in product((0, 1), repeat=3):
        weight = weights[red][..., 0] * weights[green][..., 1] * weights[blue][..., 2]
        corner = first + (strides * (red, green, blue)).sum()
        shown += table.take(corner, axis=0) * weight[..., None]
    return shown
