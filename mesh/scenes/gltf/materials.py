"""Materials: metallic-roughness and every KHR_materials extension that `description.Material` has.

Occlusion is not read, because the path tracer computes it. An absent extension reads as an empty object, so that its
defaults apply. Only for an extension such as unlit does presence itself matter. Source: glTF 2.0, section 3.9, and
the extensions' specifications, which also give the ranges that are checked here.
"""

from __future__ import annotations

import math
from typing import Any

from mesh.scenes.description import RGB, AlphaMode, Material
from mesh.scenes.gltf.cursor import ANY, MAX_MAGNITUDE, Value
from mesh.scenes.gltf.glossiness import read_glossiness
from mesh.scenes.gltf.textures import TextureCollector

_ALPHA = {"OPAQUE": AlphaMode.OPAQUE, "MASK": AlphaMode.MASK, "BLEND": AlphaMode.BLEND}
_WHITE = (1.0, 1.0, 1.0)
_BLACK = (0.0, 0.0, 0.0)


class MaterialCollector:
    """Gathers the materials that meshes ask for."""

    def __init__(self, values: tuple[Value, ...], textures: TextureCollector) -> None:
        self._values = values
        self._textures = textures
        self._places: dict[int, int] = {}
        self._materials: list[Material] = []

    @property
    def count(self) -> int:
        return len(self._values)

    def want(self, index: int) -> int:
        """Request the file's material `index`, or glTF's default for -1. Return its index in the scene's materials."""
        if index not in self._places:
            self._places[index] = len(self._materials)
            default = Material(name="default")
            self._materials.append(
                default if index < 0 else read_material(self._values[index], self._textures)
            )
        return self._places[index]

    def at(self, place: int) -> Material:
        return self._materials[place]

    def all(self) -> tuple[Material, ...]:
        return tuple(self._materials)


def read_material(value: Value, textures: TextureCollector) -> Material:
    fields: dict[str, Any] = {
        **_core(value, textures),
        **_surface(value, textures),
        **_interior(value, textures),
        **_thin_layers(value, textures),
        **read_glossiness(value, textures),
    }
    return Material(**fields)


def _core(value: Value, textures: TextureCollector) -> dict[str, Any]:
    empty = value.with_fields({})
    pbr = value.child("pbrMetallicRoughness") or empty
    normal = value.child("normalTexture") or empty
    strength = value.extension_or_empty("KHR_materials_emissive_strength").factor(
        "emissiveStrength", 1.0, high=MAX_MAGNITUDE
    )
    emissive = _rgb(value, "emissiveFactor", _BLACK)
    return {
        "name": value.text("name") or value.where,
        "base_color": pbr.factors("baseColorFactor", (*_WHITE, 1.0)),
        "base_color_texture": textures.read(pbr, "baseColorTexture"),
        "metallic": pbr.factor("metallicFactor", 1.0),
        "roughness": pbr.factor("roughnessFactor", 1.0),
        "metallic_roughness_texture": textures.read(pbr, "metallicRoughnessTexture"),
        "normal_texture": textures.read(value, "normalTexture"),
        "normal_scale": normal.number("scale", 1.0),
        "emissive": (emissive[0] * strength, emissive[1] * strength, emissive[2] * strength),
        "emissive_texture": textures.read(value, "emissiveTexture"),
        "alpha_mode": _alpha_mode(value),
        "alpha_cutoff": value.factor("alphaCutoff", 0.5, high=MAX_MAGNITUDE),
        "double_sided": value.boolean("doubleSided"),
        "unlit": value.extension("KHR_materials_unlit") is not None,
    }


def _surface(value: Value, textures: TextureCollector) -> dict[str, Any]:
    specular = value.extension_or_empty("KHR_materials_specular")
    anisotropy = value.extension_or_empty("KHR_materials_anisotropy")
    refraction = value.extension_or_empty("KHR_materials_ior")
    # An IOR of 0 has a special meaning, so it is not clamped.
    ior = refraction.number("ior", 1.5) and refraction.factor("ior", 1.5, low=1.0, high=100.0)
    return {
        "ior": ior,
        "specular": specular.factor("specularFactor", 1.0),
        "specular_texture": textures.read(specular, "specularTexture"),
        "specular_color": _rgb(specular, "specularColorFactor", _WHITE),
        "specular_color_texture": textures.read(specular, "specularColorTexture"),
        "anisotropy": anisotropy.factor("anisotropyStrength", 0.0),
        "anisotropy_rotation": anisotropy.number("anisotropyRotation", 0.0),
        "anisotropy_texture": textures.read(anisotropy, "anisotropyTexture"),
    }


def _interior(value: Value, textures: TextureCollector) -> dict[str, Any]:
    transmission = value.extension_or_empty("KHR_materials_transmission")
    volume = value.extension_or_empty("KHR_materials_volume")
    distance = volume.number("attenuationDistance", 0.0, low=-ANY, high=ANY)
    return {
        "transmission": transmission.factor("transmissionFactor", 0.0),
        "transmission_texture": textures.read(transmission, "transmissionTexture"),
        "thickness": volume.factor("thicknessFactor", 0.0, high=MAX_MAGNITUDE),
        "thickness_texture": textures.read(volume, "thicknessTexture"),
        "attenuation_distance": distance if distance > 0.0 else math.inf,
        "attenuation_color": volume.factors("attenuationColor", _WHITE),
    }


def _thin_layers(value: Value, textures: TextureCollector) -> dict[str, Any]:
    coat = value.extension_or_empty("KHR_materials_clearcoat")
    sheen = value.extension_or_empty("KHR_materials_sheen")
    film = value.extension_or_empty("KHR_materials_iridescence")
    return {
        "clearcoat": coat.factor("clearcoatFactor", 0.0),
        "clearcoat_texture": textures.read(coat, "clearcoatTexture"),
        "clearcoat_roughness": coat.factor("clearcoatRoughnessFactor", 0.0),
        "clearcoat_roughness_texture": textures.read(coat, "clearcoatRoughnessTexture"),
        "clearcoat_normal_texture": textures.read(coat, "clearcoatNormalTexture"),
        "sheen_color": sheen.factors("sheenColorFactor", _BLACK),
        "sheen_color_texture": textures.read(sheen, "sheenColorTexture"),
        "sheen_roughness": sheen.factor("sheenRoughnessFactor", 0.0),
        "sheen_roughness_texture": textures.read(sheen, "sheenRoughnessTexture"),
        "iridescence": film.factor("iridescenceFactor", 0.0),
        "iridescence_texture": textures.read(film, "iridescenceTexture"),
        "iridescence_ior": film.factor("iridescenceIor", 1.3, low=1.0, high=100.0),
        "iridescence_thickness_minimum": film.factor(
            "iridescenceThicknessMinimum", 100.0, high=MAX_MAGNITUDE
        ),
        "iridescence_thickness_maximum": film.factor(
            "iridescenceThicknessMaximum", 400.0, high=MAX_MAGNITUDE
        ),
        "iridescence_thickness_texture": textures.read(film, "iridescenceThicknessTexture"),
    }


def _alpha_mode(value: Value) -> AlphaMode:
    mode = value.text("alphaMode", "OPAQUE")
    if mode not in _ALPHA:
        value.note("materials with an unknown alpha mode are rendered opaque", key="alphaMode")
    return _ALPHA.get(mode, AlphaMode.OPAQUE)


def _rgb(value: Value, key: str, default: RGB) -> RGB:
    red, green, blue = value.factors(key, default, high=MAX_MAGNITUDE)
    return red, green, blue
