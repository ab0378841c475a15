"""How albedos are tabled: where the entries of a table stand, and over which points each is a mean.

An albedo bends where the cosine of the view comes down to the roughness, and at little roughness; entries stand
closer there. Tables hold its root: towards the horizon an albedo may go down to nothing as fast as the cosine, which
its root does evenly along these axes. So lookups are linear and square what they find.
"""

from __future__ import annotations

import numpy as np

from mesh.render.fresnel import schlick_weight
from mesh.render.ggx import sample_visible, stretched
from mesh.render.kernel import step
from mesh.render.math import ONE, TWO, ZERO, floor, sqrt
from mesh.render.vec3 import Vec3, dot

f32 = np.float32

LEAST_COSINE = f32(1e-4)
_GRAZING = f32(5.0)
"""Views whose cosine is below this multiple of the perceptual roughness get most of the entries."""
_GOLDEN = f32(0.618034)
_POINTS = 384


@step
def cosine_of(place, roughness):
    """Return the cosine of the entry at `place`, from 0 to 1, given the perceptual `roughness` in the
    view's direction."""
    bend = _GRAZING * roughness
    square = place * place
    return min(max(bend * square / (bend + ONE - square), LEAST_COSINE), ONE)


@step
def cosine_place(cosine, roughness):
    """The inverse of `cosine_of`."""
    bend = _GRAZING * roughness
    cosine = min(max(cosine, ZERO), ONE)
    return sqrt(cosine * (ONE + bend) / (cosine + bend))


@step
def roughness_of(place, least):
    """Return the perceptual roughness of the entry at `place`, from 0 to 1. `least` is the square root of
    the roughness at 0."""
    root = least + place * (ONE - least)
    return root * root


@step
def roughness_place(roughness, least):
    """The inverse of `roughness_of`."""
    return max(sqrt(min(max(roughness, ZERO), ONE)) - least, ZERO) / (ONE - least)


@step
def spiral(i, n):
    """Point i of n of the unit square, and the share it counts with: a golden spiral about the cap of directions that
    u turns about and v goes down, dense at pole and rim, where what is integrated bends."""
    x = (f32(i) + f32(0.5)) / f32(n)
    u = f32(i) * _GOLDEN
    return u - floor(u), x * x * (f32(3.0) - TWO * x), f32(6.0) * x * (ONE - x)


@step
def whole_and_slope(cosine, c, s, ax, ay):
    """The mean of G2 / G1 over visible normals, and its part weighted by Schlick's (1 - cos)^5, for a view at this
    cosine whose azimuth has cosine c and sine s."""
    sine = sqrt(max(ZERO, ONE - cosine * cosine))
    o = Vec3(sine * c, sine * s, cosine)
    length = stretched(o, ax, ay)
    whole = 0.0
    slope = 0.0
    for point in range(_POINTS):
        u, v, share = spiral(point, _POINTS)
        h = sample_visible(o, ax, ay, u, v)
        oh = dot(o, h)
        i = TWO * oh * h - o
        if i.z > ZERO:
            weight = share * i.z * (cosine + length) / (i.z * length + cosine * stretched(i, ax, ay))
            whole += weight
            slope += weight * schlick_weight(oh)
    return f32(whole / _POINTS), f32(slope / _POINTS)
