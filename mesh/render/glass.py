"""Energy compensation for rough glass whose albedo cannot be taken from a table.

Like the other lobes, glass is divided by its directional albedo E. For anisotropic glass, E depends on four
parameters besides the index of refraction, and bends sharply where total internal reflection begins. It also
bends sharply for an index close to 1.

But only 1 / E is needed. A random microfacet gives the fraction x of its scattered light that escapes, and E
is the mean of x. Over independent microfacets, the mean of

    1 + (1 - x1) + (1 - x1)(1 - x2) + (1 - x1)(1 - x2)(1 - x3) + ...

is 1 / E (Booth, "Unbiased Monte Carlo Estimation of the Reciprocal of an Integral", Nuclear Science and
Engineering 156, 2007). This adds half as much variance again to very rough glass, so tables are used wherever
possible.
"""

from __future__ import annotations

import numpy as np

from mesh.render.fresnel import dielectric
from mesh.render.ggx import sample_visible, stretched
from mesh.render.kernel import step
from mesh.render.math import ONE, TWO, ZERO
from mesh.render.sampler import mix, to_unit
from mesh.render.vec3 import dot

f32 = np.float32
u32 = np.uint32

_LEAST_TABLED = f32(1.2)
_MOST_TERMS = 512
"""Enough terms for a view half a degree above rough glass with an index close to 1, which loses 98 % of
the light."""
_ENOUGH = f32(1e-3)
"""The series ends when the product of the losses is below this. The omitted terms then total less than
0.1 % of the sum."""


@step
def is_tabled(anisotropy, ior):
    """Return whether the tables of albedo.py give the albedo of such glass to within 0.5 %."""
    return anisotropy <= ZERO and ior >= _LEAST_TABLED


@step
def glass_recovered(o, length, ax, ay, eta, seed):
    """Return a random estimate whose mean is 1 / E, for the view that `got_away` describes. `seed` (uint32)
    is its only source of randomness."""
    total = ONE
    lost = ONE
    for _ in range(_MOST_TERMS):
        seed = mix(u32(seed + u32(0x9E3779B9)))
        u, v = to_unit(seed), to_unit(mix(u32(seed ^ u32(0x68BC21EB))))
        lost *= max(ONE - got_away(o, length, ax, ay, eta, u, v), ZERO)
        total += lost
        if lost < _ENOUGH:
            break
    return total


@step
def got_away(o, length, ax, ay, eta, u, v):
    """The visible microfacet (u, v) reflects and refracts light. Return the fraction of that light that no
    other microfacet blocks. `o` is the unit view direction, and `length` is its length after stretching."""
    h = sample_visible(o, ax, ay, u, v)
    oh = dot(o, h)
    fresnel, beyond = dielectric(oh, eta)
    away = ZERO
    i = TWO * oh * h - o
    if i.z > ZERO:
        away = fresnel * i.z * (o.z + length) / (i.z * length + o.z * stretched(i, ax, ay))
    i = (oh / eta - beyond) * h - o / eta
    if i.z < ZERO:
        away += (ONE - fresnel) * TWO * (-i.z) / (stretched(i, ax, ay) - i.z)
    return away
