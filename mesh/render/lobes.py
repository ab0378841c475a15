"""What scatters light at one point of a surface: a few lobes, made of its material and the direction of the viewer.

glTF 2.0 appendix B with its KHR extensions. From the top: clearcoat (GGX), sheen (Charlie), then a base of
GGX reflection over diffuse or thin-walled transmission, or glass for volumes. Each layer gives the ones
below what its directional albedo leaves (tables of albedo.py), so white surfaces neither lose nor make light.
`bsdf.py` asks the lobes what they scatter.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from mesh.render.albedo import cloth_albedo, glass_albedo, metal_albedo
from mesh.render.brushed import along_tangent, brushed_albedo
from mesh.render.fresnel import f0_of, thin_film
from mesh.render.ggx import SMALLEST_ALPHA, stretched
from mesh.render.glass import glass_recovered, is_tabled
from mesh.render.kernel import inlined, step
from mesh.render.math import ONE, ZERO
from mesh.render.vec3 import Color, Vec3, at_least, at_most, dot, largest, luminance, mixed

f32 = np.float32

COAT_F0 = f32(0.04)
_LEAST_ROUGHNESS = f32(0.0316)
"""Perceptual: the root of ggx.SMALLEST_ALPHA."""


class Surface(NamedTuple):
    """A material after its textures: glTF's factors at one point.

    volume: 0 for thin walls, and for solid glass the row of the albedo table that has its index of refraction; entering:
    1 where the viewer is outside, -1 inside; film_thickness in nanometres.
    """

    color: Color
    metallic: np.float32
    roughness: np.float32
    anisotropy: np.float32
    specular: np.float32
    specular_color: Color
    ior: np.float32
    transmission: np.float32
    volume: np.float32
    entering: np.float32
    coat: np.float32
    coat_roughness: np.float32
    sheen: Color
    sheen_roughness: np.float32
    film: np.float32
    film_ior: np.float32
    film_thickness: np.float32


class Specular(NamedTuple):
    """GGX reflection: Schlick's reflectance at normal incidence and at grazing, and what the lobe is scaled by."""

    f0: Color
    f90: np.float32
    scale: Color


class Glass(NamedTuple):
    """Rough glass, which reflects and refracts; eta is the index of refraction beyond the surface over that before it."""

    scale: np.float32
    tint: Color
    eta: np.float32


class Coat(NamedTuple):
    """Clearcoat: GGX about a normal of its own."""

    scale: np.float32
    alpha: np.float32
    normal: Vec3


class Cloth(NamedTuple):
    """Sheen."""

    color: Color
    roughness: np.float32


class Chances(NamedTuple):
    """The probability of sampling each lobe. It is 0 for a lobe that is absent."""

    specular: np.float32
    diffuse: np.float32
    thin: np.float32
    glass: np.float32
    coat: np.float32
    cloth: np.float32


class Lobes(NamedTuple):
    """A surface point as seen from the direction o. Directions are local, z being the shading normal.

    geometric: the triangle's normal; ax, ay: GGX roughness along the tangent and across it; stretched_o: see ggx.py;
    diffuse, thin: colours of what is scattered back, and let through a thin wall.
    """

    o: Vec3
    geometric: Vec3
    ax: np.float32
    ay: np.float32
    stretched_o: np.float32
    specular: Specular
    diffuse: Color
    thin: Color
    glass: Glass
    coat: Coat
    cloth: Cloth
    chances: Chances


@inlined
def _coat_over(albedos, s, cosine):
    """The clearcoat's weight, and what it leaves to the layers below, seen at this cosine."""
    if not (s.coat > ZERO and cosine > ZERO):
        return ZERO, ONE
    whole, slope = metal_albedo(albedos, cosine, s.coat_roughness)
    return s.coat, ONE - s.coat * (COAT_F0 * (whole - slope) + slope)


@inlined
def _cloth_over(albedos, s, cosine, above):
    """Return the scale of the sheen's colour, the fraction of light that it reflects, and the fraction
    that it passes down. `above` is the fraction that the layers above let through."""
    strongest = largest(s.sheen)
    if not strongest > ZERO:
        return above, ZERO, above
    albedo = cloth_albedo(albedos, cosine, s.sheen_roughness)
    # At grazing angles, Ashikhmin's visibility term reflects more light than arrives.
    scale = above / max(albedo, ONE)
    taken = strongest * scale * albedo
    return scale, taken, max(above - taken, ZERO)


@inlined
def _reflectances(s, cosine):
    """At normal incidence, of the dielectric and of the metal; and of the dielectric what the colour below it misses.

    That is gone of all colours alike, as of the strongest, so that no complementary one appears (KHR_materials_specular),
    but for films, which are made of such colours.
    """
    dielectric = at_most(f0_of(s.ior) * s.specular_color, ONE) * s.specular
    strongest = largest(dielectric)
    missed = Color(strongest, strongest, strongest)
    metal = s.color
    if s.film > ZERO:
        filmed = thin_film(cosine, s.film_ior, s.film_thickness, dielectric)
        missed, dielectric = mixed(missed, filmed, s.film), mixed(dielectric, filmed, s.film)
        if s.metallic > ZERO:
            metal = mixed(metal, thin_film(cosine, s.film_ior, s.film_thickness, metal), s.film)
    return dielectric, metal, missed


@step
def _recovered(dielectric, f90, metal, metalness, flat, slope, lost):
    """By how much the specular lobe is scaled for what it loses to missing multiple scattering: metal and dielectric
    by themselves, since this is not linear in F0."""
    if metalness <= ZERO:
        return ONE + dielectric * lost
    if metalness >= ONE:
        return ONE + metal * lost
    one = (ONE - metalness) * (dielectric * flat + f90 * slope)
    other = metalness * (metal * flat + slope)
    kept = one * (ONE + dielectric * lost) + other * (ONE + metal * lost)
    return kept / at_least(one + other, f32(1e-9))


@step
def make_lobes(albedos, s, o, geometric, coat_normal, seed):
    """Return the lobes of the Surface `s` seen from `o`. Both normals are on the viewer's side.

    `seed` (uint32) is the only source of randomness in the energy compensation of some rough glass: see
    glass.py.
    """
    rough = max(s.roughness, _LEAST_ROUGHNESS)
    ay = rough * rough
    ax = along_tangent(ay, s.anisotropy)
    stretched_o = stretched(o, ax, ay)

    # Process the layers from the top. Each layer's weight is what it reflects, and the layers below get the
    # rest.
    coat, above = _coat_over(albedos, s, dot(o, coat_normal))
    weight_coat = ONE - above
    cloth, weight_cloth, below = _cloth_over(albedos, s, o.z, above)

    # Schlick's formula is linear in F0 and F90, so the mix of metal and dielectric is one lobe.
    dielectric, metal, missed = _reflectances(s, o.z)
    dielectric_share = ONE - s.metallic
    glass = dielectric_share * s.transmission if s.volume > ZERO else ZERO
    share = ONE - glass
    metalness = s.metallic / share if share > ZERO else ZERO
    f0 = mixed(dielectric, metal, metalness)
    f90 = mixed(s.specular, ONE, metalness)
    if s.anisotropy > ZERO:
        whole, slope = brushed_albedo(albedos.brushed, o, rough, s.anisotropy)
    else:
        whole, slope = metal_albedo(albedos, o.z, rough)
    flat = whole - slope
    lost = ONE / whole - ONE
    specular = share * below * _recovered(dielectric, s.specular, metal, metalness, flat, slope, lost)
    weight_specular = luminance(specular * (f0 * flat + f90 * slope))

    # Through the dielectric to the colour below it, which scatters light back or, as a thin wall, lets it through.
    entered = at_least(ONE - (missed * flat + s.specular * slope) * (ONE + missed * lost), ZERO)
    base = below * dielectric_share * entered * s.color
    weight = luminance(base)
    opaque = ONE - s.transmission
    thin = ZERO if s.volume > ZERO else s.transmission

    weight_glass = glass * below
    eta = s.ior if s.entering > ZERO else ONE / s.ior
    glass = weight_glass
    if glass > ZERO:
        if is_tabled(s.anisotropy, s.ior):
            row = np.int32(s.volume) + np.int32(0 if s.entering > ZERO else 1)
            glass = glass / glass_albedo(albedos, row, o.z, rough)
        else:
            glass = glass * glass_recovered(o, stretched_o, ax, ay, eta, seed)

    total = weight_specular + opaque * weight + thin * weight + weight_glass + weight_coat + weight_cloth
    scale = ONE / max(total, f32(1e-9))
    return Lobes(
        o=o,
        geometric=geometric,
        ax=ax,
        ay=ay,
        stretched_o=stretched_o,
        specular=Specular(f0, f90, specular),
        diffuse=opaque * base,
        thin=thin / whole * base,
        glass=Glass(glass, s.color, eta),
        coat=Coat(coat, max(s.coat_roughness * s.coat_roughness, SMALLEST_ALPHA), coat_normal),
        cloth=Cloth(cloth * s.sheen, s.sheen_roughness),
        chances=Chances(
            specular=weight_specular * scale,
            diffuse=opaque * weight * scale,
            thin=thin * weight * scale,
            glass=weight_glass * scale,
            coat=weight_coat * scale,
            cloth=weight_cloth * scale,
        ),
    )
