"""Run by a Blender: a still that needs all of its pixels at once: denoiser, glare, a File Output node, a stamp.

`python -I blender_still.py FILE FOLDER VARIANT...` makes it, and renders it into the folder. A `+` separates several stills.
"""

import os
import sys
import wave
from itertools import groupby
from math import radians

import bpy

sys.path.append(os.path.dirname(__file__))
from blender_compositor import compositor, write_below, write_files

WIDTH, HEIGHT = 96, 64


def make(path: str, *variants: str) -> None:
    bpy.ops.wm.read_homefile(use_empty=True, use_factory_startup=True)
    scene = bpy.context.scene
    paint = bpy.data.materials.new("paint")
    paint.use_nodes = True
    if "textured" in variants:
        _texture(paint, os.path.join(os.path.dirname(path), "grid.png"))
    bpy.ops.mesh.primitive_plane_add(size=20)
    bpy.context.object.data.materials.append(paint)
    for place in range(4):
        bpy.ops.mesh.primitive_monkey_add(size=0.9, location=(place - 1.5, 0.4 * place, 0.4))
        _move(bpy.context.object, (place - 1.2, 0.4 * place, 0.7))
        bpy.context.object.data.materials.append(paint)
    bpy.ops.object.light_add(type="POINT", location=(1, -2, 2))
    bpy.context.object.data.energy, bpy.context.object.data.shadow_soft_size = 200, 0.5
    bpy.ops.object.camera_add(location=(0, -4, 2.5), rotation=(radians(58), 0, 0))
    scene.camera = bpy.context.object
    render, cycles = scene.render, scene.cycles
    scene.frame_start = scene.frame_end = 2
    render.engine = "CYCLES"
    render.resolution_x, render.resolution_y = WIDTH, HEIGHT
    cycles.samples, cycles.max_bounces = 8, 2
    cycles.use_adaptive_sampling = "adaptive" in variants or "tiles" in variants
    cycles.use_denoising = "noisy" not in variants
    if cycles.use_adaptive_sampling:
        cycles.samples, cycles.adaptive_threshold, cycles.adaptive_min_samples = 80, 0.02, 1
    if "interior" in variants:
        _room()
        render.resolution_percentage = 400
        cycles.samples, cycles.max_bounces = 4, 4
        cycles.denoising_prefilter = "FAST"  # a third of the time
    if "tiles" in variants:
        cycles.tile_size = 40
    render.use_motion_blur = "blur" in variants
    if "moving" in variants:
        _move(scene.camera, (0.5, -4, 2.5))
    layer = bpy.context.view_layer
    layer.use_pass_z = layer.use_pass_normal = layer.use_pass_diffuse_direct = True
    layer.use_pass_cryptomatte_object = "mattes" in variants
    layer.cycles.pass_debug_sample_count = "counted" in variants
    _composite(scene)
    if "sound" in variants:
        _sound(scene, os.path.join(os.path.dirname(path), "bell.wav"))
    if "unsequenced" in variants:
        _effect(scene.sequence_editor_create().strips, "COLOR", 1, 1, 3)
        render.use_sequencer = False
    render.use_stamp = True
    for name in ("date", "time", "render_time", "memory", "hostname", "filename"):
        setattr(render, f"use_stamp_{name}", False)
    if "strips" in variants:
        _edit(scene, 5 if "later" in variants else 0)
    bpy.ops.wm.save_as_mainfile(filepath=path)


def _texture(material: object, path: str) -> None:
    """Since 5.2, Cycles filters textures by their size on the screen."""
    grid = bpy.data.images.new("grid", 512, 512)
    grid.generated_type = "COLOR_GRID"
    grid.save_render(path)
    tree = material.node_tree
    texture = tree.nodes.new("ShaderNodeTexImage")
    texture.image = bpy.data.images.load(path)
    tree.links.new(texture.outputs[0], tree.nodes["Principled BSDF"].inputs[0])


def _effect(strips: object, kind: str, channel: int, start: int, end: int, **more: object) -> object:
    span = {"length": end - start} if bpy.app.version >= (5, 0) else {"frame_end": end}
    return strips.new_effect(kind, kind, channel, start, **span, **more)


def _sound(scene: object, path: str) -> None:
    with wave.open(path, "wb") as file:
        file.setparams((1, 2, 8000, 0, "NONE", ""))
        file.writeframes(bytes(16000))
    scene.sequence_editor_create().strips.new_sound("bell", path, 9, 1)


def _edit(shot: object, start: int) -> None:
    """A second scene, which is the open one: another frame of the shot, blurred, under a tint and a text."""
    shot.frame_start, shot.frame_end = 1, 4
    edit = bpy.context.window.scene = bpy.data.scenes.new("Edit")
    edit.frame_start = edit.frame_end = 2
    edit.render.resolution_x, edit.render.resolution_y = WIDTH, HEIGHT
    strips = edit.sequence_editor_create().strips
    shown = strips.new_scene("shot", shot, 1, start)
    _effect(strips, "GAUSSIAN_BLUR", 2, start, start + 4, input1=shown).size_x = 3
    tint = _effect(strips, "COLOR", 3, 1, 3)
    tint.color, tint.blend_type, tint.blend_alpha = (1, 0.5, 0), "ALPHA_OVER", 0.2
    title = _effect(strips, "TEXT", 4, 1, 3)
    title.text, title.font_size, title.blend_type = "Title", 20, "ALPHA_OVER"


def _room() -> None:
    """Walls around it all, gold, glass, and small lamps among which the light tree chooses."""

    def paint(inputs: dict[str, object]) -> None:
        material = bpy.data.materials.new("room")
        material.use_nodes = True
        for name, value in inputs.items():
            material.node_tree.nodes["Principled BSDF"].inputs[name].default_value = value
        bpy.context.object.data.materials.append(material)

    bpy.ops.mesh.primitive_cube_add(size=7, location=(0, -1, 3))
    paint({"Base Color": (0.7, 0.2, 0.15, 1)})
    for side, kind in ((-0.8, "Metallic"), (0.8, "Transmission Weight")):
        bpy.ops.mesh.primitive_uv_sphere_add(radius=0.4, location=(side, -0.7, 0.4))
        paint({"Base Color": (0.9, 0.6, 0.2, 1), "Roughness": 0.1, kind: 1})
    for place in range(6):
        bpy.ops.mesh.primitive_ico_sphere_add(radius=0.07, location=(place - 2.5, 2, 0.3))
        paint({"Emission Strength": 30})


def _move(thing: object, place: tuple[float, float, float]) -> None:
    thing.keyframe_insert("location", frame=1)
    thing.location = place
    thing.keyframe_insert("location", frame=4)


def _composite(scene: object) -> None:
    """Glare over the picture, which goes into a file as well, as the depth does, and one with all layers."""
    tree, passes, picture = compositor(scene)
    glare = tree.nodes.new("CompositorNodeGlare")
    tree.links.new(passes["Image"], glare.inputs["Image"])
    tree.links.new(glare.outputs["Image"], picture)
    write_files(tree, "//glare", {"light": glare.outputs["Image"], "depth": passes["Depth"]})
    write_files(tree, "//passes/all", {one.name: one for one in passes if one.enabled}, layers=True)


def render_alone(path: str, folder: str) -> None:
    """What `blender -b FILE -a` does."""
    bpy.ops.wm.open_mainfile(filepath=path)
    scene = bpy.context.scene
    scene.render.filepath = os.path.join(folder, "alone.")
    write_below(bpy.data.scenes["Scene"], folder)
    bpy.ops.render.render(animation=True)


for is_separator, words in groupby(sys.argv[1:], "+".__eq__):
    if not is_separator:
        file, output, *chosen = words
        make(file, *chosen)
        render_alone(file, output)
sys.stdout.flush()
os._exit(0)
