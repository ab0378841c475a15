"""The result of one sample: the record of a path, and how its light is summed and clamped."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from mesh.render.kernel import merged
from mesh.render.light_passes import divide_light
from mesh.render.math import ONE, ZERO
from mesh.render.trace import NO_PLACE, RESULT, note
from mesh.render.vec3 import BLACK, NOWHERE, Color, Vec3, largest

_FAR = np.float32(np.inf)


class FirstSurface(NamedTuple):
    """The first surface that the camera ray hits, for the layers that describe it. `alpha` is 1, or 0 if
    there is no surface."""

    alpha: np.float32
    albedo: Color
    normal: Vec3
    position: Vec3
    depth: np.float32
    object_id: np.int32
    material_id: np.int32


NO_SURFACE = FirstSurface(ZERO, BLACK, NOWHERE, NOWHERE, ZERO, np.int32(-1), np.int32(-1))


class Path(NamedTuple):
    """The result of one sample: its radiance, the first surface, and the components of the radiance.

    `emission` and `background` are the light that the camera sees directly, from surfaces and from the
    environment. `direct` has scattered at one surface, and `indirect` at more than one.
    """

    radiance: Color
    first: FirstSurface
    emission: Color
    background: Color
    direct: Color
    indirect: Color


@merged
def path_result(first, emission, background, light, direct, clamp, bounce, record, log):
    """Build the Path from the directly visible `emission` and `background`, and all other `light`, of which
    `direct` scattered at one surface.

    `light` is clamped as a whole, and dropped if it is not finite. If `record` is not empty, it receives that
    light by lobe.
    """
    most = largest(light)
    scale = ONE
    if not most < _FAR:
        light, direct = BLACK, BLACK
    elif clamp > ZERO and most > clamp:
        scale = clamp / most
    light, direct = light * scale, direct * scale
    indirect = light - direct
    if record.shape[0] > 0:
        divide_light(record, scale, direct, indirect)
    radiance = emission + background + light
    note(log, RESULT, bounce, NO_PLACE, (radiance, scale, direct))
    return Path(radiance, first, emission, background, direct, indirect)
