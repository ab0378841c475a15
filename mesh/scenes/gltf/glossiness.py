"""Converts Khronos's archived KHR_materials_pbrSpecularGlossiness to metallic-roughness and its extensions.

Only precision is lost. An IOR of 0 means a reflectance of 1 at normal incidence (KHR_materials_ior), so the colour of
KHR_materials_specular sets the actual reflectance. The remaining light goes to the diffuse colour, as in the archived
extension. Roughness is 1 - glossiness, so the texture's alpha is inverted.
"""

from __future__ import annotations

from typing import Any

from mesh.scenes.gltf.cursor import Value
from mesh.scenes.gltf.textures import TextureCollector

NAME = "KHR_materials_pbrSpecularGlossiness"


def read_glossiness(value: Value, textures: TextureCollector) -> dict[str, Any]:
    """The fields of `Material` that the extension decides; none where the material does not use it."""
    found = value.extension(NAME)
    if found is None:
        return {}
    glossiness = found.factor("glossinessFactor", 1.0)
    roughness = textures.read(found, "specularGlossinessTexture", gloss=glossiness)
    return {
        "base_color": found.factors("diffuseFactor", (1.0, 1.0, 1.0, 1.0)),
        "base_color_texture": textures.read(found, "diffuseTexture"),
        "metallic": 0.0,
        "roughness": 1.0 if roughness is not None else 1.0 - glossiness,
        "metallic_roughness_texture": roughness,
        "ior": 0.0,
        "specular": 1.0,
        "specular_texture": None,
        "specular_color": found.factors("specularFactor", (1.0, 1.0, 1.0)),
        "specular_color_texture": textures.read(found, "specularGlossinessTexture"),
    }
