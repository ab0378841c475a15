"""Run by a Blender: makes a small scene that has much of what goes wrong elsewhere, or renders one as anybody would.

`python -I blender_scene.py make FILE`, `python -I blender_scene.py render FILE FOLDER FIRST LAST`.
"""

import os
import sys

import bpy

sys.path.append(os.path.dirname(__file__))
from blender_compositor import compositor, write_below, write_files


def make(path: str) -> None:
    """Something moves, something changes its shape, with motion blur; a compositor writes files of its own."""
    bpy.ops.wm.read_factory_settings()
    scene = bpy.context.scene
    cube = bpy.data.objects["Cube"]
    cube.modifiers.new("smooth", "SUBSURF").render_levels = 3
    wave = cube.modifiers.new("wave", "WAVE")
    wave.height = 0.6
    for frame, turn in ((1, 0.0), (8, 2.0)):
        cube.rotation_euler.z = turn
        cube.keyframe_insert("rotation_euler", frame=frame)
    render = scene.render
    render.engine = "CYCLES"
    render.resolution_x, render.resolution_y = 160, 90
    render.use_motion_blur = True
    scene.cycles.samples = 4
    scene.cycles.use_denoising = False
    bpy.context.view_layer.use_pass_z = True
    tree, passes, _ = compositor(scene)
    write_files(tree, "//../masks", {"depth": passes["Depth"]})
    bpy.ops.wm.save_as_mainfile(filepath=path)


def render_alone(path: str, folder: str, first: str, last: str) -> None:
    """What `blender -b FILE -s FIRST -e LAST -a` does."""
    bpy.ops.wm.open_mainfile(filepath=path)
    scene = bpy.context.scene
    scene.render.filepath = os.path.join(folder, "alone.")
    scene.frame_start, scene.frame_end = int(first), int(last)
    write_below(scene, folder)
    bpy.ops.render.render(animation=True)


def scatter(folder: str) -> None:
    """A shot with a library of a library, and with pictures that lie all over the place: by absolute paths, and by one that
    was written on Windows."""
    colors = {"deep bild": (1, 0, 0), "größe": (0, 1, 0), "tile.1001": (0, 0, 1), "tile.1002": (0, 1, 1)}
    for name, color in (colors | {"step.0001": (1, 1, 0), "step.0002": (1, 0, 1)}).items():
        image = bpy.data.images.new(name, 8, 8)
        image.pixels = [*color, 1.0] * 64
        image.filepath_raw, image.file_format = os.path.join(folder, "bilder", f"{name}.png"), "PNG"
        image.save()

    _empty()
    _painted_cube(0, os.path.join(folder, "bilder", "deep bild.png"))
    library = _save(folder, "lib", "deep.blend")
    _empty()
    _link(library)
    library = _save(folder, "lib", "middle.blend")
    _empty()
    _link(library)
    _painted_cube(1, os.path.join(folder, "bilder", "größe.png"))
    _painted_cube(2, "//..\\bilder\\tile.<UDIM>.png", "TILED")
    _painted_cube(3, os.path.join(folder, "bilder", "step.0001.png"), "SEQUENCE")
    scene = bpy.context.scene
    bpy.ops.object.camera_add(location=(4.5, 0, 20))
    scene.camera = bpy.context.object
    scene.render.engine = "CYCLES"
    scene.cycles.samples, scene.cycles.use_denoising = 1, False
    _save(folder, "shot", "shot.blend")


def _empty() -> None:
    bpy.ops.wm.read_factory_settings(use_empty=True)
    bpy.context.scene.collection.children.link(bpy.data.collections.new("things"))


def _painted_cube(place: int, picture: str, source: str = "FILE") -> None:
    material = bpy.data.materials.new("painted")
    material.use_nodes = True
    nodes, links = material.node_tree.nodes, material.node_tree.links
    texture, light = nodes.new("ShaderNodeTexImage"), nodes.new("ShaderNodeEmission")
    texture.image = bpy.data.images.new("picture", 8, 8)
    texture.image.source, texture.image.filepath = source, picture
    texture.image_user.frame_duration = 2
    if source == "TILED":
        texture.image.tiles.new(1002)
    links.new(texture.outputs[0], light.inputs[0])
    links.new(light.outputs[0], nodes["Material Output"].inputs[0])
    bpy.ops.mesh.primitive_cube_add(location=(3 * place, 0, 0))
    cube = bpy.context.object
    cube.data.materials.append(material)
    bpy.context.scene.collection.objects.unlink(cube)
    bpy.data.collections["things"].objects.link(cube)


def _link(library: str) -> None:
    """Have the things of another file among one's own."""
    with bpy.data.libraries.load(library, link=True) as (_, here):
        here.collections = ["things"]
    bpy.data.collections["things"].children.link(here.collections[0])


def _save(*path: str) -> str:
    file = os.path.join(*path)
    os.makedirs(os.path.dirname(file), exist_ok=True)
    bpy.ops.wm.save_as_mainfile(filepath=file, relative_remap=False)
    return file


{"make": make, "scatter": scatter, "render": render_alone}[sys.argv[1]](*sys.argv[2:])
sys.stdout.flush()
os._exit(0)
