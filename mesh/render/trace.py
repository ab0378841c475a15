"""Logs the events along one path, so that a sample can be explained to the user. Kernels write the log only
for a sample that is being traced.

A log is a float64 array (rows, COLUMNS), which holds both IDs and float32 values exactly. Its first row holds
the number of rows that follow.
"""

from __future__ import annotations

from enum import IntEnum

import numpy as np
from llvmlite import ir
from numba.core import cgutils, types
from numba.extending import intrinsic
from numpy.typing import NDArray

from mesh.render.kernel import step
from mesh.render.vector import address, index

ROWS = 4096
"""The maximum number of events in a log. Later events are dropped."""
COLUMNS = 16
"""kind, bounce, instance, triangle, material, and eleven numbers that `Event` explains."""
FIRST_NUMBER = 5
NO_PLACE = (-1, -1, -1)

CAMERA, PASS, VERTEX, EMIT, LIGHT, BOUNCE, MISS, END, RESULT = range(9)
DEEP, UNLIT_SURFACE, ABSORBED, ROULETTE, PASSED_MANY = range(5)


class Event(IntEnum):
    """The kinds of row, and the numbers that each holds."""

    CAMERA = CAMERA
    """A ray leaves the camera: origin (3), direction (3), film position (2)."""
    PASS = PASS
    """It passes a surface with alpha: position (3), coverage there."""
    VERTEX = VERTEX
    """It hits a surface: position (3), normal (3), distance, 1 or -1 for the side, throughput (3)."""
    EMIT = EMIT
    """That surface emits light: radiance (3), MIS weight, contribution (3)."""
    LIGHT = LIGHT
    """A light is sampled: direction (3), distance, contribution without shadows (3), density as in
    `LightSample`, visibility from 0 to 1, and the MIS weight divided by the density of light sampling."""
    BOUNCE = BOUNCE
    """The path scatters: direction (3), density, throughput from here on (3), and the cosine to the shading
    normal, which is negative for transmission."""
    MISS = MISS
    """The ray escapes to the environment: radiance (3), MIS weight, contribution (3), direction (3)."""
    END = END
    """The path ends for the reason `Why`."""
    RESULT = RESULT
    """The sample's result: radiance (3), the factor by which the firefly clamp scaled the light that was
    not seen directly, and the direct lighting (3)."""


class Why(IntEnum):
    DEEP = DEEP
    UNLIT_SURFACE = UNLIT_SURFACE
    ABSORBED = ABSORBED
    ROULETTE = ROULETTE
    PASSED_MANY = PASSED_MANY


def make_log(rows: int = ROWS) -> NDArray[np.float64]:
    return np.zeros((rows + 1, COLUMNS))


@intrinsic
def _write(_context, base, numbers):  # noqa: ARG001 - an intrinsic's parameters are types
    """Write a tuple of numbers, `Vec3` and `Color` from an address on, one float64 for each float32."""

    def codegen(context, builder, signature, args):
        parts = []
        for place, kind in enumerate(signature.args[1]):
            value = builder.extract_value(args[1], place)
            parts += (
                cgutils.unpack_tuple(builder, value, len(kind))
                if isinstance(kind, types.BaseTuple)
                else [value]
            )
        double = ir.DoubleType()
        start = builder.bitcast(args[0], double.as_pointer())
        for place, number in enumerate(parts):
            builder.store(builder.fpext(number, double), builder.gep(start, [index(place)]))
        return context.get_dummy_value()

    return types.void(types.voidptr, numbers), codegen


@step
def note(log, kind, bounce, place, numbers):
    """Append a row unless the log is full. If `log` is None, the compiler removes the body, because None is a
    type of its own.

    `place` is (instance, triangle, material) or NO_PLACE. `numbers` is a tuple of float32, `Vec3` and
    `Color`: see `Event`.
    """
    if log is not None:
        row = np.int64(log[0, 0]) + 1
        if row < log.shape[0]:
            log[0, 0] = row
            log[row, 0], log[row, 1] = kind, bounce
            log[row, 2], log[row, 3], log[row, 4] = place
            _write(address(log, row * COLUMNS + FIRST_NUMBER), numbers)
