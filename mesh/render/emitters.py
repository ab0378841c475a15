"""Light that a scattered ray hits: the environment and emissive surfaces. It is weighted against light
sampling, so that it is not counted twice (balance heuristic, Veach 1997)."""

from __future__ import annotations

import numpy as np

from mesh.render.direct import lights_drawn
from mesh.render.environment import density_at, map_position, radiance_at
from mesh.render.geometry import FIRST_LIGHT
from mesh.render.kernel import merged
from mesh.render.light_tree import chance_in_tree
from mesh.render.materials import emission
from mesh.render.math import ONE

f32 = np.float32


@merged
def environment_met(world, direction, density, bounce):
    """Return the environment's radiance and its MIS weight. `density` is the density with which the
    previous vertex sampled this direction."""
    environment = world.environment
    u, v = map_position(environment, direction)
    radiance = radiance_at(environment, u, v)
    if bounce == 0:
        return radiance, ONE
    asked = (
        f32(lights_drawn(bounce - 1)) * world.lights.chance[0] * density_at(environment, u, v, direction.y)
    )
    return radiance, density / (density + asked)


@merged
def emitter_met(world, vertex, receiver, density, travelled, bounce):
    """Return the radiance of an emissive surface and its MIS weight.

    `receiver` is the previous vertex, as it was used to choose lights. `density` is the density with which it
    sampled the direction to this vertex, and `travelled` is the distance between the two.
    """
    lights = world.lights
    radiance = emission(world.materials, vertex.material, vertex.spot)
    first_light = world.geometry.ints[vertex.hit.instance, FIRST_LIGHT]
    if bounce == 0 or first_light < 0:
        return radiance, ONE
    row = first_light + vertex.hit.triangle
    chosen = lights.chance[lights.entries - 1] * chance_in_tree(
        lights.tree, lights.first_triangle + row, receiver
    )
    chosen = chosen * f32(lights_drawn(bounce - 1))
    # Convert the density over the light's area to a density over solid angle.
    asked = chosen * travelled * travelled / (lights.triangles[row, 9] * vertex.cosine)
    return radiance, density / (density + asked)
