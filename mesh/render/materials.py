"""Materials as one table: glTF's factors in columns, and reading them with their textures at a hit."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from mesh.render.kernel import inlined, kernel, merged, step
from mesh.render.lobes import Surface
from mesh.render.math import ONE, TWO, ZERO, log, sqrt
from mesh.render.textures import UV_SET, Textures, look_up
from mesh.render.vec3 import Color, Vec3, at_most, color_at, component, largest, normalize

f32 = np.float32
F32 = NDArray[np.float32]

BASE, METALLIC, ROUGHNESS, NORMAL_SCALE, EMISSIVE, CUTOFF, IOR, SPECULAR, SPECULAR_COLOR = (
    0,
    4,
    5,
    6,
    7,
    10,
    11,
    12,
    13,
)
COAT, COAT_ROUGHNESS, TRANSMISSION, VOLUME, ABSORPTION, SHEEN, SHEEN_ROUGHNESS = 16, 17, 18, 19, 20, 23, 26
ANISOTROPY, ANISOTROPY_COS, ANISOTROPY_SIN, FILM, FILM_IOR, FILM_MIN, FILM_MAX = 27, 28, 29, 30, 31, 32, 33
FACTORS = 34
"""Columns of the factors; ABSORPTION is Beer's coefficient in 1/m, VOLUME solid glass's row of the albedo table, or 0."""
ALPHA_MODE, DOUBLE_SIDED, UNLIT, EMITS, FIRST_TEXTURE = 0, 1, 2, 3, 4
(
    BASE_MAP,
    METAL_MAP,
    NORMAL_MAP,
    EMISSIVE_MAP,
    SPECULAR_MAP,
    SPECULAR_COLOR_MAP,
    COAT_MAP,
    COAT_ROUGHNESS_MAP,
) = range(8)
COAT_NORMAL_MAP, TRANSMISSION_MAP, THICKNESS_MAP, SHEEN_MAP, SHEEN_ROUGHNESS_MAP = range(8, 13)
ANISOTROPY_MAP, FILM_MAP, FILM_THICKNESS_MAP, MAPS = range(13, 17)
"""Texture columns, from FIRST_TEXTURE on: a texture of the scene's table, or -1."""
FLAGS = FIRST_TEXTURE + MAPS
OPAQUE, MASK, BLEND = 0, 1, 2


class Materials(NamedTuple):
    """factors float32 (n, FACTORS); flags int32 (n, FLAGS); and the textures they name."""

    factors: F32
    flags: NDArray[np.int32]
    textures: Textures


class Spot(NamedTuple):
    """The texturing inputs at a hit: both UV sets, the vertex colour, the footprint in UV space, and the
    mip jitter."""

    u0: np.float32
    v0: np.float32
    u1: np.float32
    v1: np.float32
    color: Color
    alpha: np.float32
    footprint: np.float32
    jitter: np.float32


@kernel
def absorption(color, distance):
    """Beer's coefficient of a medium that lets `color` of white through after `distance`."""
    return -log(max(color, f32(1e-4))) / distance


@inlined
def _map(materials, material, which, spot):
    """The colour and alpha of a texture of the material; the caller knows that it has one."""
    slot = materials.flags[material, FIRST_TEXTURE + which]
    textures = materials.textures
    second = textures.slots[slot, UV_SET] != 0
    u, v = (spot.u1, spot.v1) if second else (spot.u0, spot.v0)
    r, g, b, a = look_up(textures, slot, u, v, spot.footprint, spot.jitter)
    return Color(r, g, b), a


@merged
def _has(materials, material, which):
    return materials.flags[material, FIRST_TEXTURE + which] >= 0


@step
def _channel(materials, material, which, spot, channel):
    """Return one channel of a texture, where 3 is alpha, or 1 if the material lacks that texture."""
    if not _has(materials, material, which):
        return ONE
    color, alpha = _map(materials, material, which, spot)
    return alpha if channel == 3 else component(color, channel)


@step
def base_color(materials, material, spot):
    """The base colour and alpha, with vertex colours."""
    f = materials.factors
    color, alpha = color_at(f, material, BASE) * spot.color, f[material, BASE + 3] * spot.alpha
    if _has(materials, material, BASE_MAP):
        of_map, alpha_of_map = _map(materials, material, BASE_MAP, spot)
        color, alpha = color * of_map, alpha * alpha_of_map
    return at_most(color, ONE), min(alpha, ONE)


@merged
def coverage(materials, material, alpha):
    """How much of a ray stops here: 0 or 1 but for BLEND."""
    mode = materials.flags[material, ALPHA_MODE]
    if mode == OPAQUE:
        return ONE
    if mode == MASK:
        return ONE if alpha >= materials.factors[material, CUTOFF] else ZERO
    return alpha


@step
def emission(materials, material, spot):
    """Radiance that leaves the surface by itself."""
    radiance = color_at(materials.factors, material, EMISSIVE)
    if _has(materials, material, EMISSIVE_MAP):
        radiance *= _map(materials, material, EMISSIVE_MAP, spot)[0]
    return radiance


@inlined
def mapped_normal(materials, material, which, spot, scale):
    """A normal map's unit vector in tangent space."""
    color, _ = _map(materials, material, which, spot)
    return normalize(Vec3((color.r * TWO - ONE) * scale, (color.g * TWO - ONE) * scale, color.b * TWO - ONE))


@step
def surface_at(materials, material, spot, color, entering):
    """The Surface of a hit with this base colour, and the rotation (cos, sin) of its anisotropy."""
    f = materials.factors
    metallic, roughness = f[material, METALLIC], f[material, ROUGHNESS]
    if _has(materials, material, METAL_MAP):
        rough_metal, _ = _map(materials, material, METAL_MAP, spot)
        metallic, roughness = metallic * rough_metal.b, roughness * rough_metal.g
    specular = f[material, SPECULAR] * _channel(materials, material, SPECULAR_MAP, spot, 3)
    specular_color = color_at(f, material, SPECULAR_COLOR)
    if _has(materials, material, SPECULAR_COLOR_MAP):
        specular_color *= _map(materials, material, SPECULAR_COLOR_MAP, spot)[0]
    coat, coat_roughness = f[material, COAT], f[material, COAT_ROUGHNESS]
    if coat > ZERO:
        coat = coat * _channel(materials, material, COAT_MAP, spot, 0)
        coat_roughness = coat_roughness * _channel(materials, material, COAT_ROUGHNESS_MAP, spot, 1)
    transmission, volume = f[material, TRANSMISSION], ZERO
    if transmission > ZERO:
        transmission = transmission * _channel(materials, material, TRANSMISSION_MAP, spot, 0)
        volume = f[material, VOLUME]
    sheen, sheen_roughness = color_at(f, material, SHEEN), f[material, SHEEN_ROUGHNESS]
    if largest(sheen) > ZERO:
        if _has(materials, material, SHEEN_MAP):
            sheen *= _map(materials, material, SHEEN_MAP, spot)[0]
        sheen_roughness = sheen_roughness * _channel(materials, material, SHEEN_ROUGHNESS_MAP, spot, 3)
    anisotropy, cosine, sine = (
        f[material, ANISOTROPY],
        f[material, ANISOTROPY_COS],
        f[material, ANISOTROPY_SIN],
    )
    if anisotropy > ZERO and _has(materials, material, ANISOTROPY_MAP):
        brushed, _ = _map(materials, material, ANISOTROPY_MAP, spot)
        x, y = brushed.r * TWO - ONE, brushed.g * TWO - ONE
        length = sqrt(x * x + y * y)
        if length > f32(1e-4):
            x, y = x / length, y / length
            cosine, sine = cosine * x - sine * y, sine * x + cosine * y
        anisotropy = anisotropy * brushed.b
    film, thickness = f[material, FILM], ZERO
    if film > ZERO:
        film = film * _channel(materials, material, FILM_MAP, spot, 0)
        low, high = f[material, FILM_MIN], f[material, FILM_MAX]
        thickness = low + (high - low) * _channel(materials, material, FILM_THICKNESS_MAP, spot, 1)
    surface = Surface(
        color=color,
        metallic=min(metallic, ONE),
        roughness=min(roughness, ONE),
        anisotropy=anisotropy,
        specular=min(specular, ONE),
        specular_color=specular_color,
        ior=f[material, IOR],
        transmission=transmission,
        volume=volume,
        entering=entering,
        coat=coat,
        coat_roughness=coat_roughness,
        sheen=sheen,
        sheen_roughness=sheen_roughness,
        film=film,
        film_ior=f[material, FILM_IOR],
        film_thickness=thickness,
    )
    return surface, cosine, sine
