"""Run by a Blender: makes the scenes of `test_blender_sampling.py` in a folder, and renders them without the farm."""

import json
import os
import sys
from math import radians

import bpy

sys.path.append(os.path.dirname(__file__))
from blender_compositor import compositor, write_below, write_files

FOLDER = sys.argv[-1]
SIZE = 48, 32
SAMPLES = 12


def base():
    bpy.ops.wm.read_factory_settings(use_empty=True)
    scene = bpy.context.scene
    scene.render.engine = "CYCLES"
    scene.render.resolution_x, scene.render.resolution_y = SIZE
    scene.cycles.samples, scene.cycles.max_bounces = SAMPLES, 2
    scene.cycles.use_denoising = False
    scene.world = bpy.data.worlds.new("Sky")
    scene.world.use_nodes = True
    bpy.ops.mesh.primitive_plane_add(size=6)
    paint("Floor", (0.8, 0.0, 0.3, 1))  # Cycles treats a channel of zero specially in light passes
    bpy.ops.mesh.primitive_monkey_add(location=(-0.6, 0, 0.8))
    paint("Paint", (0.2, 0.7, 0.1, 1))
    monkey = bpy.context.object
    monkey.pass_index = 7
    animate(monkey, (0.6, 0, 1.2))
    bpy.ops.object.light_add(type="AREA", location=(1, -1, 4))
    bpy.context.object.data.energy = 100
    bpy.ops.object.camera_add(location=(0, -6, 2.5), rotation=(radians(72), 0, 0))
    scene.camera = bpy.context.object
    scene.frame_set(2)
    return scene


def paint(name, color):
    material = bpy.data.materials.new(name)
    material.use_nodes = True
    material.node_tree.nodes["Principled BSDF"].inputs["Base Color"].default_value = color
    bpy.context.object.data.materials.append(material)


def animate(thing, place):
    thing.keyframe_insert("location", frame=1)
    thing.location = place
    thing.keyframe_insert("location", frame=4)


def save(name):
    bpy.ops.wm.save_as_mainfile(filepath=os.path.join(FOLDER, f"{name}.blend"))


def as_exr(scene):
    scene.render.image_settings.file_format, scene.render.image_settings.color_depth = "OPEN_EXR", "32"


def still():
    """It has every kind of pass that is supported, a denoiser, a compositor, and a camera that moves during the shutter."""
    scene = base()
    layer, cycles = bpy.context.view_layer, scene.cycles
    cycles.use_denoising, cycles.denoising_prefilter, cycles.film_exposure = True, "FAST", 1.5
    scene.render.use_motion_blur = scene.render.film_transparent = True
    animate(scene.camera, (1, -6, 2.5))
    for name in ("z", "position", "object_index", "mist", "normal", "diffuse_direct", "glossy_indirect"):
        setattr(layer, f"use_pass_{name}", True)
    layer.cycles.denoising_store_passes = layer.cycles.pass_debug_sample_count = True
    layer.lightgroups.add(name="key")
    bpy.data.objects["Area"].lightgroup = "key"
    tree, passes, picture = compositor(scene)
    glare = tree.nodes.new("CompositorNodeGlare")
    tree.links.new(passes["Image"], glare.inputs["Image"])
    tree.links.new(glare.outputs["Image"], picture)
    write_files(tree, "//passes/all", {one.name: one for one in passes if one.enabled}, layers=True)
    as_exr(scene)
    save("still")

    cycles.use_adaptive_sampling = False
    scene.frame_start = scene.frame_end = 2
    scene.render.filepath = os.path.join(FOLDER, "alone", "alone.")
    write_below(scene, os.path.join(FOLDER, "alone"))
    bpy.ops.render.render(animation=True)


def unfit():
    scene, layer = base(), bpy.context.view_layer
    layer.use_pass_cryptomatte_object = layer.use_pass_vector = layer.use_pass_mist = True
    bpy.data.materials["Paint"].node_tree.nodes["Principled BSDF"].inputs["Alpha"].default_value = 0.5
    bpy.data.objects["Plane"].is_shadow_catcher = scene.render.use_border = True
    save("unfit")


def live():
    """The viewport and a render differ in it. Each reference is a render of what the viewport shows after some edits."""
    scene, objects = base(), bpy.data.objects
    scene.cycles.preview_samples, scene.cycles.use_preview_denoising = SAMPLES, True
    scene.cycles.samples = 100
    monkey, camera = objects["Suzanne"], scene.camera
    monkey.hide_render = True
    smooth = monkey.modifiers.new("Smooth", "SUBSURF")
    smooth.levels, smooth.render_levels = 0, 2
    bpy.ops.mesh.primitive_cube_add(size=0.5, location=(1.2, 0, -0.3))
    bpy.context.object.name, bpy.context.object.parent = "Child", monkey
    bpy.context.object.constraints.new("LIMIT_LOCATION").use_min_z = True
    hidden = []
    for x in (-1, 0, 1):
        bpy.ops.mesh.primitive_cube_add(size=0.7, location=(x, -2, 1))
        hidden.append(bpy.context.object)
    hidden[0].hide_viewport = True
    hidden[1].hide_set(True)
    collection = bpy.data.collections.new("Hidden")
    scene.collection.children.link(collection)
    scene.collection.objects.unlink(hidden[2])
    collection.objects.link(hidden[2])
    bpy.context.view_layer.layer_collection.children["Hidden"].hide_viewport = True
    camera.data.shift_x, camera.data.shift_y = 0.1, -0.05
    camera.data.dof.use_dof, camera.data.dof.aperture_fstop = True, 0.2
    camera.data.dof.focus_object = monkey
    bpy.ops.object.camera_add()
    bpy.context.object.name, bpy.context.object.data.type = "Dome", "PANO"
    save("live")

    monkey.hide_render, smooth.render_levels = False, 0
    for thing in hidden:
        thing.hide_render = True
    scene.cycles.samples, scene.cycles.use_adaptive_sampling = SAMPLES, False
    as_exr(scene)
    views = {"camera": reference("camera")}
    camera.data.dof.use_dof, camera.data.lens, camera.location.x = False, 30, 1
    views["perspective"] = reference("perspective")
    camera.data.type, camera.data.ortho_scale = "ORTHO", 7
    views["orthographic"] = reference("orthographic")
    camera.data.type = "PERSP"
    scene.frame_set(4)
    views["frame"] = reference("frame")
    monkey.animation_data_clear()
    monkey.location, monkey.scale = (-1, 0.5, 1), (1.2, 1.2, 1.2)
    objects["Area"].data.color, objects["Area"].data.energy = (1, 0.5, 0.25), 300
    bpy.data.materials["Paint"].node_tree.nodes["Principled BSDF"].inputs[0].default_value = (0, 0, 1, 1)
    scene.world.node_tree.nodes["Background"].inputs["Strength"].default_value = 5
    hidden[1].hide_render = False
    objects["Plane"].location.z = -0.25
    views["edited"] = reference("edited")
    with open(os.path.join(FOLDER, "views.json"), "w") as file:
        json.dump(views, file)


def reference(name):
    """Render, and return the camera's matrix and its projection, which is what a viewport has."""
    scene = bpy.context.scene
    scene.render.filepath = os.path.join(FOLDER, f"{name}.exr")
    bpy.ops.render.render(write_still=True)
    window = scene.camera.calc_matrix_camera(bpy.context.evaluated_depsgraph_get(), x=SIZE[0], y=SIZE[1])
    return [[list(row) for row in matrix] for matrix in (scene.camera.matrix_world, window)]


still()
unfit()
live()
sys.stdout.flush()
os._exit(0)
