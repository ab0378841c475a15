"""Run by Blender's Python: writes a 60 MB scene as an artist would save it, before and after one object is
moved.

`python blend_edits.py FOLDER make` writes before.blend, and then session.blend after the edit in the same
session. `python blend_edits.py FOLDER open` reopens before.blend, and writes anew.blend after the edit.
"""

import shutil
import sys
from pathlib import Path

import bpy
import numpy as np

SIDE = 1536
"""Pixels of a packed image, each way."""


def main(folder: Path, step: str) -> None:
    if step == "make":
        bpy.ops.wm.read_factory_settings(use_empty=True)
        furnish(make_meshes(make_materials(folder)))
        save(folder, "before")
        move_one()
        save(folder, "session")
    else:
        shutil.copyfile(folder / "before.blend", folder / "scene.blend")
        bpy.ops.wm.open_mainfile(filepath=str(folder / "scene.blend"))
        move_one()
        save(folder, "anew")


def save(folder: Path, name: str) -> None:
    """Always to the same file, as its path is written into it."""
    bpy.ops.wm.save_as_mainfile(filepath=str(folder / "scene.blend"), compress=False)
    shutil.copyfile(folder / "scene.blend", folder / f"{name}.blend")


def move_one() -> None:
    bpy.data.objects["object.0777"].location.x += 1


def make_materials(folder: Path) -> list[bpy.types.Material]:
    """70, which share 14 packed JPEGs."""
    rng = np.random.default_rng(1)
    materials = []
    for number in range(14):
        drawn = bpy.data.images.new("drawn", SIDE, SIDE)
        pixels = np.ones((SIDE, SIDE, 4), np.float32)
        spots = np.kron(rng.random((64, 64, 3), np.float32), np.ones((SIDE // 64, SIDE // 64, 1), np.float32))
        pixels[..., :3] = 0.7 * spots + 0.3 * rng.random((SIDE, SIDE, 1), np.float32)
        drawn.pixels.foreach_set(pixels.ravel())
        drawn.filepath_raw = str(folder / f"image{number}.jpg")
        drawn.file_format = "JPEG"
        drawn.save()
        image = bpy.data.images.load(drawn.filepath_raw)
        image.pack()
        bpy.data.images.remove(drawn)
        for shade in range(5):
            material = bpy.data.materials.new(f"material.{number}.{shade}")
            material.use_nodes = True
            tree = material.node_tree
            texture = tree.nodes.new("ShaderNodeTexImage")
            texture.image = image
            tree.links.new(texture.outputs[0], tree.nodes["Principled BSDF"].inputs[0])
            materials.append(material)
    return materials


def make_meshes(materials: list[bpy.types.Material]) -> list[bpy.types.Mesh]:
    """110 uneven sheets of 400 to 8000 vertices."""
    rng = np.random.default_rng(2)
    meshes = []
    for number in range(110):
        side = int(rng.integers(20, 90))
        u, v = np.meshgrid(*[np.linspace(0, 1, side, dtype=np.float32)] * 2)
        height = np.sin(u * rng.random() * 20) * np.cos(v * 9) + 0.01 * rng.random((side, side))
        vertices = np.stack([u, v, height], -1).reshape(-1, 3)
        corner = (np.arange(side - 1)[:, None] * side + np.arange(side - 1)).ravel()
        faces = np.stack([corner, corner + 1, corner + side + 1, corner + side], -1)
        mesh = bpy.data.meshes.new(f"mesh.{number:03}")
        mesh.from_pydata(vertices.tolist(), [], faces.tolist())
        mesh.materials.append(materials[number % len(materials)])
        mesh.uv_layers.new().data.foreach_set("uv", vertices[faces.ravel(), :2].ravel().astype(np.float32))
        meshes.append(mesh)
    return meshes


def furnish(meshes: list[bpy.types.Mesh]) -> None:
    """1500 objects in 20 collections, some with a modifier, some moving."""
    rng = np.random.default_rng(3)
    rooms = [bpy.data.collections.new(f"room.{number:02}") for number in range(20)]
    for room in rooms:
        bpy.context.scene.collection.children.link(room)
    for number in range(1500):
        thing = bpy.data.objects.new(f"object.{number:04}", meshes[number % len(meshes)])
        thing.location = 30 * rng.random(3)
        rooms[number % len(rooms)].objects.link(thing)
        if number % 5 == 0:
            thing.modifiers.new("bevel", "BEVEL")
        if number % 50 == 0:
            thing.keyframe_insert("location", frame=1)


main(Path(sys.argv[1]), sys.argv[2])
