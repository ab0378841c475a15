"""Frames about a surface's normal: made, and directions taken into them and out; and how rays leave a surface."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from mesh.render.kernel import inlined, step
from mesh.render.math import ONE, ZERO, sincos_turns, sqrt
from mesh.render.vec3 import Vec3, cross, dot, normalize

f32 = np.float32


class Frame(NamedTuple):
    """Shading tangent, bitangent and normal, and the clearcoat's normal; all unit, on the viewer's side."""

    tangent: Vec3
    bitangent: Vec3
    normal: Vec3
    coat: Vec3


@inlined
def to_local(frame, v):
    """Transform a world-space direction into the local frame, whose z is the normal."""
    return Vec3(dot(v, frame.tangent), dot(v, frame.bitangent), dot(v, frame.normal))


@inlined
def to_world(frame, v):
    return v.x * frame.tangent + v.y * frame.bitangent + v.z * frame.normal


@step
def basis(n):
    """Two unit vectors orthogonal to a unit one (Duff et al., "Building an Orthonormal Basis, Revisited")."""
    sign = ONE if n.z >= ZERO else -ONE
    a = -ONE / (sign + n.z)
    b = n.x * n.y * a
    return Vec3(ONE + sign * n.x * n.x * a, sign * b, -sign * n.x), Vec3(b, sign + n.y * n.y * a, -n.y)


@step
def tangent_basis(n, tangent, sign):
    """Tangent and bitangent orthogonal to n, as near `tangent` as can be; any basis where that is unusable."""
    t = tangent - dot(n, tangent) * n
    if not dot(t, t) > f32(1e-12):
        return basis(n)
    t = normalize(t)
    return t, cross(n, t) * sign


@step
def cosine_hemisphere(u, v):
    """A direction about +z with density cos/pi."""
    s, c = sincos_turns(u)
    r = sqrt(v)
    return Vec3(r * c, r * s, sqrt(max(ZERO, ONE - v)))


@step
def leave_surface(p, n, reach):
    """Move a point off the surface along n by more than its own rounding, so that rays miss what they left.

    `reach` is the length of the ray that found the point: its error adds to that of the coordinates.
    """
    size = max(abs(p.x), abs(p.y), abs(p.z), reach)
    return p + n * (size * f32(2e-6) + f32(1e-9))
