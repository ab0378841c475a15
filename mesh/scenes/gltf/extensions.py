"""The supported glTF extensions, and the handling of all others. Standard library only.

A file that requires an unknown extension is refused, already when it is submitted. One that only uses it gets a
warning, because the specification promises a sensible look without it.
"""

from __future__ import annotations

from mesh.scenes.errors import UnsupportedExtension
from mesh.scenes.gltf.cursor import Value

SUPPORTED = frozenset(
    {
        "EXT_mesh_gpu_instancing",
        "EXT_meshopt_compression",
        "EXT_texture_webp",
        "KHR_animation_pointer",
        "KHR_draco_mesh_compression",
        "KHR_lights_punctual",
        "KHR_materials_anisotropy",
        "KHR_materials_clearcoat",
        "KHR_materials_emissive_strength",
        "KHR_materials_ior",
        "KHR_materials_iridescence",
        "KHR_materials_pbrSpecularGlossiness",
        "KHR_materials_sheen",
        "KHR_materials_specular",
        "KHR_materials_transmission",
        "KHR_materials_unlit",
        "KHR_materials_variants",
        "KHR_materials_volume",
        "KHR_mesh_quantization",
        "KHR_texture_transform",
    }
)
# These do not affect the picture, so they get no warning.
SILENT = frozenset({"KHR_xmp", "KHR_xmp_json_ld", "EXT_texture_procedurals_mx_1_39"})


def check_extensions(root: Value) -> None:
    """Notes the used extensions that are unknown. Raises UnsupportedExtension for unknown required ones."""
    lacking = [name for name in root.texts("extensionsRequired") if name not in SUPPORTED | SILENT]
    if lacking:
        raise UnsupportedExtension(
            file=root.file, names=", ".join(name[:60] for name in dict.fromkeys(lacking))
        )
    for name in sorted(set(root.texts("extensionsUsed")) - SUPPORTED - SILENT):
        root.notes.add("unsupported extensions are ignored", name)
