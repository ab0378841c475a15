"""Points, directions and colours: three float32, with the arithmetic that formulas are written in.

    light += throughput * radiance * weight

`+ - * /` act on each component, between two of a kind or with a number. They compile to what three lines of numbers
would, to the same bits and in less time. Only compiled code has them: to Python these are tuples.
"""

from __future__ import annotations

import operator
from typing import NamedTuple

import numpy as np
from numba.core import cgutils, types
from numba.core.typing.templates import AbstractTemplate, infer_global, signature
from numba.extending import lower_builtin

from mesh.render.kernel import inlined, kernel, step
from mesh.render.math import ONE, ZERO, sqrt

f32 = np.float32


class Vec3(NamedTuple):
    """A point or a direction."""

    x: np.float32
    y: np.float32
    z: np.float32


class Color(NamedTuple):
    """Light, or a share of it, in linear Rec. 709."""

    r: np.float32
    g: np.float32
    b: np.float32


BLACK = Color(ZERO, ZERO, ZERO)
WHITE = Color(ONE, ONE, ONE)
NOWHERE = Vec3(ZERO, ZERO, ZERO)


@step
def dot(a, b):
    return a.x * b.x + a.y * b.y + a.z * b.z


@step
def cross(a, b):
    return Vec3(a.y * b.z - a.z * b.y, a.z * b.x - a.x * b.z, a.x * b.y - a.y * b.x)


@step
def length(v):
    return sqrt(dot(v, v))


@kernel
def normalize(v):
    """The unit vector along v, and (0, 0, 1) for the zero vector."""
    length2 = v.x * v.x + v.y * v.y + v.z * v.z
    if not length2 > f32(1e-36):
        return Vec3(ZERO, ZERO, ONE)
    return v * (ONE / sqrt(length2))


@step
def largest(color):
    return max(color.r, color.g, color.b)


@step
def luminance(color):
    """Rec. 709 relative luminance."""
    return f32(0.2126) * color.r + f32(0.7152) * color.g + f32(0.0722) * color.b


@step
def at_least(color, low):
    """Each channel, or `low` where that is more."""
    return Color(max(color.r, low), max(color.g, low), max(color.b, low))


@step
def at_most(color, high):
    return Color(min(color.r, high), min(color.g, high), min(color.b, high))


@step
def mixed(a, b, share):
    """a where the share is 0, b where it is 1."""
    return a + share * (b - a)


@step
def component(v, index):
    return v[0] if index == 0 else v[1] if index == 1 else v[2]


@inlined
def vec3_at(table, row, column):
    """Three neighbours in a row of a table."""
    return Vec3(table[row, column], table[row, column + 1], table[row, column + 2])


@inlined
def color_at(table, row, column):
    return Color(table[row, column], table[row, column + 1], table[row, column + 2])


# --- the operators, as numba learns them ---------------------------------------------------------------------


def _is_triple(kind):
    return (
        isinstance(kind, types.NamedUniTuple)
        and kind.instance_class in (Vec3, Color)
        and kind.dtype == types.float32
    )


class _Elementwise(AbstractTemplate):
    """Infers the result type of an operator whose operands are `Vec3`, `Color` or float32."""

    # numba tries templates with a named target first. Trying its own templates in vain would take longer than
    # all the other work on an operator.
    metadata = {"target": "cpu"}  # noqa: RUF012 - numba's own name for it

    def generic(self, args, kws):  # noqa: ARG002
        triples = [kind for kind in args if _is_triple(kind)]
        if triples and all(kind in (triples[0], types.float32) for kind in args):
            return signature(triples[0], *args)
        return None


def _define(instruction, *operators):
    """Let the operators do one LLVM instruction on each component."""

    def lower(_context, builder, sig, args):
        columns = [
            cgutils.unpack_tuple(builder, value, 3) if _is_triple(kind) else [value] * 3
            for value, kind in zip(args, sig.args, strict=True)
        ]
        parts = [getattr(builder, instruction)(*numbers) for numbers in zip(*columns, strict=True)]
        return cgutils.pack_array(builder, parts)

    for symbol in operators:
        infer_global(symbol)(_Elementwise)
        triple, number = types.NamedUniTuple, types.Float
        for kinds in ((triple,), (triple, triple), (triple, number), (number, triple)):
            lower_builtin(symbol, *kinds)(lower)


_define("fadd", operator.add, operator.iadd)
_define("fsub", operator.sub, operator.isub)
_define("fmul", operator.mul, operator.imul)
_define("fdiv", operator.truediv, operator.itruediv)
_define("fneg", operator.neg)
