"""Runs in Blender: saves scenes that depend on add-ons, and renders them with and without those.

Its arguments are a key of `SCENES`, and a folder. The images are `NAME.with.####.png` and `NAME.without.####.png`.
"""

import os
import sys
from importlib import import_module

import bpy

addon_utils = import_module("addon_utils")
KIND, FOLDER = sys.argv[-2:]


def stripes(scene):
    scene.render.engine, scene.stripes = "STRIPES", 3


def lift(scene):
    scene.lift = 0.7


def drape(scene):
    """The add-on sets the gravity, so the bake depends on it."""
    scene.lift = 0.01
    scene.objects["Cube"].modifiers.new("Cloth", "CLOTH")


def sun(scene):
    light, settings = scene.objects["Light"], scene.sun_pos_properties
    light.data.type, light.data.energy = "SUN", 3
    settings.sun_object, settings.latitude = light, 48
    for frame, hour in ((2, 16), (1, 8)):
        settings.time = hour
        settings.keyframe_insert("time", frame=frame)


def corner(scene):
    """Images as Planes provides this function for drivers that follow a plane."""
    bpy.ops.mesh.primitive_plane_add(location=(0, 0, -2))
    driver = scene.objects["Cube"].driver_add("location", 2).driver
    driver.expression = "frame * import_image__find_plane_corner('Plane', 1, 1, 0)"


def traced(scene):
    scene.render.engine, scene.frame_start = "POVRAY_RENDER", 2


def render(name, label):
    bpy.ops.wm.open_mainfile(filepath=f"{FOLDER}/{name}.blend", use_scripts=True)
    scene = bpy.context.scene
    scene.render.filepath = f"{FOLDER}/{name}.{label}."
    bpy.ops.ptcache.bake_all()
    bpy.ops.render.render(animation=True)


sys.path.append(FOLDER)
SCENES = {
    "own": {stripes: "stripes", lift: "lift", drape: "lift"},
    "bundled": {sun: "sun_position", corner: "io_import_images_as_planes"},
    "povray": {traced: "render_povray"},
}
for build, addon in SCENES[KIND].items():
    bpy.ops.wm.read_homefile(use_factory_startup=True)
    addon_utils.enable(addon, default_set=True)
    shot = bpy.context.scene
    shot.render.engine, shot.frame_end = "CYCLES", 2
    shot.render.resolution_x, shot.render.resolution_y = 48, 32
    shot.cycles.samples, shot.cycles.use_denoising = 1, False
    shot.view_settings.view_transform = "Standard"  # the others take each new Blender a while to set up
    build(shot)
    bpy.ops.wm.save_as_mainfile(filepath=f"{FOLDER}/{build.__name__}.blend")
    if build is sun:
        bpy.context.window.scene = bpy.data.scenes.new("Other")
        bpy.ops.wm.save_as_mainfile(filepath=f"{FOLDER}/inactive.blend")
    render(build.__name__, "with")
    addon_utils.disable(addon, default_set=True)
    if build not in (stripes, traced):
        render(build.__name__, "without")
os._exit(0)
