"""Next-event estimation: one light is sampled at each vertex of a path.

The first vertex causes most of an image's error, so two light samples are drawn there, and one is chosen in
proportion to its unshadowed contribution (resampled importance sampling: Talbot, Cline and Egbert,
"Importance Resampling for Global Illumination", 2005). For example, if one of two sky samples is below the
surface's horizon, the shadow ray goes to the other.
"""

from __future__ import annotations

import numpy as np

from mesh.render.bsdf import value_and_density
from mesh.render.frames import to_local
from mesh.render.kernel import inlined
from mesh.render.light_passes import note_asked
from mesh.render.math import HALF, ONE, ZERO
from mesh.render.sampler import FIRST_BOUNCE, LIGHT_CHOICE, LIGHT_POINT, PER_BOUNCE, draw
from mesh.render.shadows import NO_LIGHT, sample_light, visibility
from mesh.render.trace import LIGHT, NO_PLACE, note
from mesh.render.vec3 import BLACK, NOWHERE, largest

f32 = np.float32
i32 = np.int32


@inlined
def lights_drawn(bounce):
    """Return the number of light samples at a vertex. It is at most two, because one random number selects
    between them."""
    return i32(2) if bounce == 0 else i32(1)


@inlined
def _half_on(u):
    """Shift a random number in [0, 1) by half the interval, so that the second sample falls far from the
    first."""
    return u + HALF if u < HALF else u - HALF


@inlined
def light_asked(
    world, vertex, frame, lobes, receiver, throughput, sampler, bounce, which, scratch, record, log
):
    """Return the light that one sampled light sends to the camera through this vertex.

    `which` is a random number that selects among the drawn samples. For `record`, see `light_passes`.
    """
    pair = FIRST_BOUNCE + PER_BOUNCE * bounce
    choice, among = draw(sampler, pair + LIGHT_CHOICE)
    u, v = draw(sampler, pair + LIGHT_POINT)
    drawn = lights_drawn(bounce)
    total = ZERO
    asked, i, value, light, weight = NO_LIGHT, NOWHERE, BLACK, BLACK, ZERO
    for _ in range(drawn):
        sample = sample_light(world, receiver, choice, among, u, v)
        choice, among, u, v = _half_on(choice), _half_on(among), _half_on(u), _half_on(v)
        if not (sample.density > ZERO and largest(sample.radiance) > ZERO):
            continue
        towards = to_local(frame, sample.direction)
        scattered, found = value_and_density(lobes, towards)
        # Average the samples, each weighted by the balance heuristic. BSDF sampling cannot hit a delta light.
        share = ONE / (f32(drawn) * sample.density + (ZERO if sample.delta else found))
        brought = sample.radiance * scattered * share * throughput
        size = largest(brought)
        if not size > ZERO:
            continue
        total += size
        if which * total < size:
            asked, i, value, light, weight = sample, towards, scattered, brought, share
    if not total > ZERO:
        return BLACK
    light *= total / largest(light)
    visible = visibility(world, vertex, asked, scratch)
    note(
        log, LIGHT, bounce, NO_PLACE, (asked.direction, asked.distance, light, asked.density, visible, weight)
    )
    light *= visible
    if bounce == 0 and record.shape[0] > 0:
        note_asked(record, i, value, light)
    return light
