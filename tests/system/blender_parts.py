"""Run by a Blender: builds scenes with caches and sequences, and renders some of their frames as Blender alone does.

`python -I blender_parts.py -- FOLDER [CASE...]` writes `CASE/film/shots/010/shot.blend` and `CASE/alone.0014.png` and so on.
"""

import importlib
import os
import random
import sys
from itertools import pairwise
from pathlib import Path

import bpy

sys.path.insert(0, os.path.dirname(__file__))
from blender_missing import GREEN, RED, add, paint, screen

FRAMES, RENDERED = 24, (14, 15)


def bake(cache):
    cache.frame_end, cache.use_disk_cache = FRAMES, True
    with bpy.context.temp_override(point_cache=cache):
        bpy.ops.ptcache.bake(bake=True)


def sequence(x):
    image = bpy.data.images.new("noise", 96, 96)
    os.makedirs("maps")
    for frame in range(1, FRAMES + 1):
        image.pixels = [random.random() for _ in range(4 * 96 * 96)]
        image.filepath_raw, image.file_format = os.path.abspath(f"maps/noise.{frame:04d}.png"), "PNG"
        image.save()
    bpy.data.images.remove(image)
    screen("maps/noise.0001.png", x, FRAMES)
    return bpy.context.object.data.materials[0].node_tree.nodes["Image Texture"].image_user


def volume():
    sys.path += map(str, Path(bpy.utils.resource_path("LOCAL")).glob("python/lib/*/site-packages"))
    openvdb = importlib.import_module("openvdb")
    for frame in range(1, FRAMES + 1):
        grid = openvdb.FloatGrid()
        grid.name, grid.transform = "density", openvdb.createLinearTransform(voxelSize=0.1)
        grid.fill((0, 0, 0), (frame, 8, 8), 9.0)
        openvdb.write(
            f"smoke.{frame:04d}.vdb", grid
        )  # beside the .blend, whose folder the renderer sees through links
    bpy.ops.object.volume_import(
        filepath="//smoke.0001.vdb", use_sequence_detection=False, location=(-1, -2, 0)
    )
    data = bpy.context.object.data
    data.is_sequence, data.frame_duration = True, FRAMES


def zone():
    thing, tree = (
        add("ico_sphere", radius=0.5, location=(-2, 1, 0)),
        bpy.data.node_groups.new("drift", "GeometryNodeTree"),
    )
    for side in ("INPUT", "OUTPUT"):
        tree.interface.new_socket("Geometry", in_out=side, socket_type="NodeSocketGeometry")
    kinds = "NodeGroupInput GeometryNodeSimulationInput GeometryNodeSetPosition GeometryNodeSimulationOutput NodeGroupOutput"
    nodes = [tree.nodes.new(kind) for kind in kinds.split()]
    nodes[1].pair_with_output(nodes[3])
    nodes[2].inputs["Offset"].default_value = (0.1, 0, 0)
    for before, after in pairwise(nodes):
        tree.links.new(before.outputs["Geometry"], after.inputs["Geometry"])
    modifier = thing.modifiers.new("drift", "NODES")
    modifier.node_group, modifier.bake_target, modifier.bake_directory = tree, "DISK", "//drift"
    bpy.ops.object.simulation_nodes_cache_bake(selected=True)


def caches():
    bpy.context.scene.render.use_motion_blur = True
    bake(add("grid", size=1.5, location=(0, 1, 3)).modifiers.new("cloth", "CLOTH").point_cache)
    grain, emitter = (
        add("ico_sphere", subdivisions=1, location=(20, 0, 0)),
        add("plane", size=1, location=(-2, -1, 2)),
    )
    system = emitter.modifiers.new("sparks", "PARTICLE_SYSTEM").particle_system
    system.settings.count, system.settings.frame_end = 60, 20
    system.settings.render_type, system.settings.instance_object = "OBJECT", grain
    bake(system.point_cache)
    zone()
    volume()
    sequence(2.5).frame_offset = -2


def driven():
    """Each frame shows another image than the settings suggest."""
    sequence(0).driver_add("frame_offset").driver.expression = "-floor(frame / 2)"


def foreign():
    """Returns the change that gives it the paths of other systems."""
    paint("red.png", RED)
    paint("green.png", GREEN)
    paint("blue.png", (0, 0, 1))
    images = [screen(f"{name}.png", x) for name, x in (("red", -2.6), ("green", 0), ("blue", 2.6))]
    prop = add(size=1, location=(0, 2, 0))
    bpy.data.libraries.write(os.path.abspath("prop.blend"), {prop})
    bpy.data.objects.remove(prop)
    with bpy.data.libraries.load("//prop.blend", link=True) as (there, here):
        here.objects = there.objects
    bpy.context.scene.collection.objects.link(here.objects[0])

    def change():
        folder = r"foreign\film\shots\010"
        images[0].filepath_raw = rf"P:\{folder}\red.png"
        images[1].filepath_raw = rf"\\nas\projects\{folder}\green.png"
        images[2].filepath_raw = "/Volumes/projects/foreign/film/shots/010/blue.png"
        bpy.data.libraries[0].filepath = rf"\\NAS\projects\{folder}\prop.blend"
        bpy.context.scene.render.filepath = r"P:\foreign\out\shot.####"

    return change


def build(folder, make):
    scene_file = folder / "film/shots/010/shot.blend"
    scene_file.parent.mkdir(parents=True)
    os.chdir(scene_file.parent)
    bpy.ops.wm.read_factory_settings(use_empty=True)
    scene = bpy.context.scene
    scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 2, False
    scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 64, 48, FRAMES
    scene.world = bpy.data.worlds.new("grey")
    bpy.ops.object.camera_add(location=(0, 0, 12))
    scene.camera = bpy.context.object
    bpy.ops.object.light_add(type="SUN")
    bpy.ops.wm.save_as_mainfile(filepath=str(scene_file))
    change = make()
    scene.frame_set(1)
    bpy.ops.wm.save_mainfile()
    if change is None:
        bpy.ops.wm.revert_mainfile()
    scene = bpy.context.scene
    scene.render.filepath = str(folder / "alone.####")
    for frame in RENDERED:
        scene.frame_start = scene.frame_end = frame
        bpy.ops.render.render(animation=True)
    if change is not None:
        change()
        bpy.ops.wm.save_mainfile()


if __name__ == "__main__":
    top, *chosen = sys.argv[sys.argv.index("--") + 1 :]
    for one in (caches, driven, foreign):
        if one.__name__ in chosen or not chosen:
            build(Path(top, one.__name__), one)
    sys.stdout.flush()
    os._exit(0)  # bpy can crash while it exits
