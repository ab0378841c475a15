"""Writes the files whose pixels are pinned, in `mesh/engines/builtin/reference/`. Run this module with `python -m`.

The files are committed because encoders differ between library versions, and every node must decode the same bytes.
Writing them again can change the pins, so do it only together with a new pixel version.
"""

from __future__ import annotations

import io

import DracoPy
import numpy as np
import OpenImageIO
from PIL import Image as Pillow

from mesh.engines.builtin.self_check import SCENE
from tests.support.gltf_builder import Gltf

SIDE = 20
"""Not a multiple of 8 or 16, so JPEG and WebP have partial blocks."""
IMAGES = [
    ("RGBA", "PNG", {}),
    ("P", "PNG", {"transparency": 3}),
    ("I;16", "PNG", {}),
    ("RGB", "JPEG", {"subsampling": "4:2:0"}),
    ("RGB", "JPEG", {"subsampling": "4:2:2", "progressive": True}),
    ("CMYK", "JPEG", {}),
    ("RGBA", "WEBP", {"quality": 70}),
    ("RGB", "WEBP", {"lossless": True}),
    ("RGB", "TIFF", {"compression": "tiff_lzw"}),
    ("RGB", "BMP", {}),
    ("P", "GIF", {}),
]
PANORAMAS = [
    ("radiance.hdr", "float", ""),
    ("piz.exr", "half", "piz"),
    ("zip.exr", "float", "zip"),
    ("deep-colour.png", "uint16", ""),
    ("photo.jpg", "uint8", ""),
    ("float.tif", "float", "zip"),
]
EXTENSIONS = [
    {"KHR_materials_clearcoat": {"clearcoatFactor": 0.8, "clearcoatRoughnessFactor": 0.2}},
    {"KHR_materials_sheen": {"sheenColorFactor": [0.9, 0.4, 0.2], "sheenRoughnessFactor": 0.5}},
    {"KHR_materials_anisotropy": {"anisotropyStrength": 0.7, "anisotropyRotation": 0.6}},
    {"KHR_materials_iridescence": {"iridescenceFactor": 1.0}},
    {"KHR_materials_specular": {"specularFactor": 0.6, "specularColorFactor": [1.0, 0.6, 0.3]}},
    {"KHR_materials_transmission": {"transmissionFactor": 0.9}},
    {
        "KHR_materials_transmission": {"transmissionFactor": 1.0},
        "KHR_materials_ior": {"ior": 1.33},
        "KHR_materials_volume": {
            "thicknessFactor": 1.0,
            "attenuationDistance": 0.7,
            "attenuationColor": [0.4, 0.8, 0.9],
        },
    },
    {"KHR_materials_unlit": {}},
    {"KHR_materials_emissive_strength": {"emissiveStrength": 4.0}},
    {"KHR_materials_pbrSpecularGlossiness": {"specularGlossinessTexture": {"index": 0}}},
    {},
]


def pattern(height: int, width: int) -> np.ndarray:
    """Four channels of gradients and noise, from 0 to 1."""
    y, x = np.mgrid[:height, :width]
    gradients = np.stack([x / width, y / height, (x // 3 + y // 3) % 2, (x + y) / (width + height)], -1)
    return 0.75 * gradients + 0.25 * np.random.default_rng(1).random((height, width, 4))


def encoded_image(mode: str, file_format: str, options: dict) -> bytes:
    values = pattern(SIDE, SIDE)
    if mode == "I;16":
        image = Pillow.fromarray((values[..., 0] * 65535).astype(np.uint16))
    else:
        image = Pillow.fromarray((values * 255).astype(np.uint8))
        image = image if mode == "RGBA" else image.convert("RGB").convert(mode)
    file = io.BytesIO()
    image.save(file, file_format, **options)
    return file.getvalue()


def add_materials(gltf: Gltf) -> None:
    """One material for each image format, each with another extension."""
    for index, (image, extensions) in enumerate(zip(IMAGES, EXTENSIONS, strict=True)):
        gltf.add("images", {"bufferView": gltf.view(encoded_image(*image)), "mimeType": "image/png"})
        wrap, magnify = (10497, 33071, 33648)[index % 3], (9729, 9728)[index % 2]
        gltf.add("samplers", {"wrapS": wrap, "wrapT": wrap, "magFilter": magnify})
        gltf.add("textures", {"source": index, "sampler": index})
        transform = {"KHR_texture_transform": {"rotation": 0.3 * index, "scale": [1.5, 1.25]}}
        material = {
            "name": f"material {index}",
            "pbrMetallicRoughness": {
                "baseColorTexture": {"index": index, "extensions": transform},
                "metallicFactor": float(index in (2, 3)),
                "roughnessFactor": (0.5, 0.25, 0.35, 0.0)[index % 4],
            },
            "extensions": extensions,
        }
        gltf.add("materials", material)
    materials = gltf.json["materials"]
    materials[0] |= {"alphaMode": "BLEND", "normalTexture": {"index": 3, "scale": 0.5}}
    materials[1] |= {"alphaMode": "MASK", "doubleSided": True}
    materials[8] |= {"emissiveFactor": [1.0, 0.8, 0.6], "emissiveTexture": {"index": 8}}
    materials[10]["pbrMetallicRoughness"]["metallicRoughnessTexture"] = {"index": 2}


def ball() -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """The positions, texture coordinates and triangles of a coarse unit sphere."""
    u, v = (grid.ravel() for grid in np.meshgrid(np.linspace(0, 1, 9), np.linspace(0.02, 0.98, 6)))
    ring = np.sin(np.pi * v)
    points = np.stack([ring * np.cos(2 * np.pi * u), np.cos(np.pi * v), ring * np.sin(2 * np.pi * u)], -1)
    corners = [row * 9 + column for row in range(5) for column in range(8)]
    triangles = [[a, a + 1, a + 9] for a in corners] + [[a + 1, a + 10, a + 9] for a in corners]
    return points, np.stack([u, v], -1), np.array(triangles, np.uint32)


def draco_mesh(gltf: Gltf, level: int) -> int:
    points, uv, triangles = ball()
    quantized = {"tex_coord_quantization_bits": 10, "normal_quantization_bits": 8}
    data = DracoPy.encode(
        points, triangles, compression_level=level, tex_coord=uv, normals=points, **quantized
    )
    kinds = {0: ("POSITION", "VEC3"), 1: ("NORMAL", "VEC3"), 3: ("TEXCOORD_0", "VEC2")}
    ids, attributes = {}, {}
    for attribute in DracoPy.decode(data).attributes:
        name, kind = kinds[attribute["attribute_type"]]
        ids[name] = attribute["unique_id"]
        layout = {"componentType": 5126, "count": len(attribute["data"]), "type": kind}
        attributes[name] = gltf.add("accessors", layout)
    compressed = {"KHR_draco_mesh_compression": {"bufferView": gltf.view(data), "attributes": ids}}
    return gltf.mesh(attributes, material=10, extensions=compressed)


def add_objects(gltf: Gltf) -> None:
    """A wall of balls, four by four. Some are compressed, morphed, skinned, instanced or animated."""
    points, uv, triangles = ball()
    flat = {"POSITION": gltf.accessor(points), "TEXCOORD_0": gltf.accessor(uv)}
    smooth = flat | {"NORMAL": gltf.accessor(points)}
    indices = gltf.accessor(triangles.ravel(), "uint16")
    weights = np.stack([uv[:, 1], 1 - uv[:, 1], 0 * uv[:, 1], 0 * uv[:, 1]], -1)
    skinned = {
        "JOINTS_0": gltf.accessor([[0, 1, 0, 0]] * len(points), "uint8"),
        "WEIGHTS_0": gltf.accessor(weights),
    }
    colours = {"COLOR_0": gltf.accessor(127 * (points + 1), "uint8", normalized=True)}
    meshes = [gltf.mesh(smooth, indices=indices, material=index) for index in range(len(IMAGES))]
    meshes += [
        draco_mesh(gltf, 1),
        draco_mesh(gltf, 10),
        gltf.mesh(
            flat, indices=indices, material=4, targets=[{"POSITION": gltf.accessor(uv[:, :1] * points)}]
        ),
        gltf.mesh(smooth | skinned, indices=indices, material=0),
        gltf.mesh(flat | colours, indices=indices),
    ]
    for place, mesh in enumerate(meshes):
        gltf.node(name=f"ball {place}", mesh=mesh, translation=[place % 4 * 2 - 3, place // 4 * 2 - 3, 0])
    nodes = gltf.json["nodes"]
    nodes[14]["skin"] = gltf.add("skins", {"joints": [gltf.node(translation=[1, 3, 0]), 10]})
    copies = {"TRANSLATION": gltf.accessor([[0, 0, 0], [-1, -1, -2]])}
    nodes[15]["extensions"] = {"EXT_mesh_gpu_instancing": {"attributes": copies}}
    gltf.clip(10, "rotation", [0, 1], [[0, 0, 0, 1], [0, 0.8, 0, 0.6]])
    gltf.clip(13, "weights", [0, 1], [0, 0.5])
    spline = [[0, 0, 0], [-3, -3, 0], [1, 0, 2], [0, 1, 0], [-2, -3, 1], [0, 0, 0]]
    gltf.clip(0, "translation", [0, 1], spline, "CUBICSPLINE")


def add_lights_and_camera(gltf: Gltf) -> None:
    lights = [
        {"type": "point", "intensity": 30.0},
        {"type": "spot", "intensity": 80.0, "spot": {"innerConeAngle": 0.2, "outerConeAngle": 0.6}},
        {"type": "directional", "intensity": 0.7, "color": [1.0, 0.9, 0.7]},
    ]
    gltf.json["extensions"] = {"KHR_lights_punctual": {"lights": lights}}
    for index in range(len(lights)):
        gltf.node(translation=[3 * index - 3, 1, 6], extensions={"KHR_lights_punctual": {"light": index}})
    camera = gltf.add("cameras", {"type": "perspective", "perspective": {"yfov": 0.7, "znear": 0.1}})
    gltf.node(name="camera", camera=camera, translation=[0, 0, 12])


def main() -> None:
    gltf = Gltf()
    add_materials(gltf)
    add_objects(gltf)
    add_lights_and_camera(gltf)
    SCENE.parent.mkdir(exist_ok=True)
    SCENE.write_bytes(gltf.glb())
    for name, kind, compression in PANORAMAS:
        pixels = pattern(10, 20)[..., :3]
        if name.endswith(".exr"):  # OpenEXR stores data uncompressed unless compression makes it smaller
            pixels = np.tile(np.round(pixels * 8) / 4, (2, 2, 1))
        image = OpenImageIO.ImageBuf(np.ascontiguousarray(pixels, np.float32))
        for attribute in ("Software", "DateTime"):
            image.specmod().attribute(attribute, "")
        if compression:
            image.specmod().attribute("compression", compression)
        assert image.write(str(SCENE.with_name(f"panorama-{name}")), kind), image.geterror()


if __name__ == "__main__":
    main()
