"""Everything a frame is rendered from, as tuples of flat arrays: what the path tracer is given.

Steps that are inlined take the `World`. Those that are called take the parts that they read, since a call copies all
that it is given.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from mesh.render.accel_layout import Accel
from mesh.render.albedo import Albedos
from mesh.render.environment import Environment
from mesh.render.geometry import Geometry
from mesh.render.lights import Lights
from mesh.render.materials import Materials
from mesh.render.sampler import Sequence

F32 = NDArray[np.float32]


class Shade(NamedTuple):
    """The geometry that shadow rays are tested against. `solid` has the fully opaque instances, and `sheer`
    the rest, whose indices in the scene are in `sheer_ids`.

    If `has_sheer` is 0, `sheer` is ignored.
    """

    solid: Accel
    sheer: Accel
    sheer_ids: NDArray[np.int32]
    has_sheer: int


class Tables(NamedTuple):
    """The lookup tables of a render. `camera` is the camera's record, `pixel_filter` the filter's inverse
    distribution, and `albedo` the albedo of the lobes. `object_hashes` and `material_hashes` hold the
    Cryptomatte hashes, by ID."""

    camera: F32
    pixel_filter: F32
    albedo: Albedos
    object_hashes: F32
    material_hashes: F32


class Limits(NamedTuple):
    """max_depth in bounces; clamp of a sample's radiance, 0 for none; samples per pixel; noise: adaptive
    sampling's target of relative error, 0 for none."""

    max_depth: int
    clamp: np.float32
    samples: int
    noise: np.float32


class World(NamedTuple):
    """One frame."""

    everything: Accel
    shade: Shade
    geometry: Geometry
    materials: Materials
    environment: Environment
    lights: Lights
    sequence: Sequence
    tables: Tables
    limits: Limits
