"""4 x 4 transforms as 16 Python floats, row by row, multiplied in a fixed order.

numpy's matrix products use kernels that differ between CPUs, and these do not. Vectors are columns, so
`multiply(parent, child)` applies the child first. A parameter of type `Numbers` may also hold arrays, to compute many
transforms at once with the same bits.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    from mesh.scenes.geometry import F64

Numbers = TypeVar("Numbers", float, "F64")
Matrix = tuple[float, ...]
Vector = tuple[float, float, float]
Quaternion = tuple[float, float, float, float]

IDENTITY: Matrix = (1.0, 0.0, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0, 0.0, 1.0)


def multiply(a: Matrix, b: Sequence[Numbers]) -> tuple[Numbers, ...]:
    return tuple(
        ((a[r] * b[c] + a[r + 1] * b[c + 4]) + a[r + 2] * b[c + 8]) + a[r + 3] * b[c + 12]
        for r in (0, 4, 8, 12)
        for c in range(4)
    )


def from_columns(columns: Sequence[float]) -> Matrix:
    """Convert a matrix from glTF's column-major order."""
    return tuple(columns[column * 4 + row] for row in range(4) for column in range(4))


def compose(translation: Sequence[float], rotation: Sequence[float], scale: Sequence[float]) -> Matrix:
    """Scale, then rotate by the quaternion (x, y, z, w), then translate. The quaternion is normalised here."""
    upper = upper_rows(translation, normalize_quaternion(rotation), scale)
    return (*upper, 0.0, 0.0, 0.0, 1.0)


def decompose(m: Matrix) -> tuple[Vector, Quaternion, Vector]:
    """Return the translation, rotation and scale from which `compose` builds `m`. Shear is lost."""
    columns = [(m[column], m[column + 4], m[column + 8]) for column in range(3)]
    scale = [math.sqrt((x * x + y * y) + z * z) for x, y, z in columns]
    if determinant3(m) < 0.0:
        scale[0] = -scale[0]
    (a, d, g), (b, e, h), (c, f, i) = (
        (x / s, y / s, z / s) if s != 0.0 else axis
        for (x, y, z), s, axis in zip(
            columns, scale, ((1.0, 0.0, 0.0), (0.0, 1.0, 0.0), (0.0, 0.0, 1.0)), strict=True
        )
    )
    # All four quaternions are the same rotation. Choose the one that avoids small divisors (Shepperd, 1978).
    rotation = max(
        (1.0 + (a + e) + i, (h - f, c - g, d - b, 1.0 + (a + e) + i)),
        (1.0 + (a - e) - i, (1.0 + (a - e) - i, b + d, c + g, h - f)),
        (1.0 - (a - e) - i, (b + d, 1.0 - (a - e) - i, f + h, c - g)),
        (1.0 - (a + e) + i, (c + g, f + h, 1.0 - (a + e) + i, d - b)),
    )[1]
    return (m[3], m[7], m[11]), normalize_quaternion(rotation), (scale[0], scale[1], scale[2])


def upper_rows(
    translation: Sequence[Numbers], unit: Sequence[Numbers], scale: Sequence[Numbers]
) -> tuple[Numbers, ...]:
    """The first three rows of `compose`, for a quaternion of unit length."""
    x, y, z, w = unit
    sx, sy, sz = scale
    tx, ty, tz = translation
    return (
        (1.0 - 2.0 * (y * y + z * z)) * sx,
        (2.0 * (x * y - z * w)) * sy,
        (2.0 * (x * z + y * w)) * sz,
        tx,
        (2.0 * (x * y + z * w)) * sx,
        (1.0 - 2.0 * (x * x + z * z)) * sy,
        (2.0 * (y * z - x * w)) * sz,
        ty,
        (2.0 * (x * z - y * w)) * sx,
        (2.0 * (y * z + x * w)) * sy,
        (1.0 - 2.0 * (x * x + y * y)) * sz,
        tz,
    )


def normalize_quaternion(q: Sequence[float]) -> Quaternion:
    """Scale a quaternion to unit length. Return the identity if its length is zero or not finite."""
    x, y, z, w = q
    length = math.sqrt(((x * x + y * y) + z * z) + w * w)
    if length == 0.0 or not math.isfinite(length):
        return (0.0, 0.0, 0.0, 1.0)
    return (x / length, y / length, z / length, w / length)


def determinant3(m: Sequence[Numbers]) -> Numbers:
    """Return the determinant of the upper left 3 x 3."""
    return (m[0] * (m[5] * m[10] - m[6] * m[9]) - m[1] * (m[4] * m[10] - m[6] * m[8])) + m[2] * (
        m[4] * m[9] - m[5] * m[8]
    )
