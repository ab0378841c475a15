"""Runs in Blender: saves a version of the shot for `tools.bench retake`. Its arguments are FILE VERSION FRAMES SAMPLES RENDERER."""

import math
import os
import sys
from typing import Any

import bpy

FIXED = (0.45, 0.55)
"""The part of the shot that the version `fixed` changes."""
BONES = 8


def paint(thing: Any, scale: float) -> None:
    material = bpy.data.materials.new(thing.name)
    material.use_nodes = True
    tree = material.node_tree
    checker = tree.nodes.new("ShaderNodeTexChecker")
    checker.inputs["Scale"].default_value = scale
    checker.inputs["Color2"].default_value = (scale / 20, 0.3, 1 - scale / 20, 1)
    tree.links.new(checker.outputs["Color"], tree.nodes["Principled BSDF"].inputs["Base Color"])
    thing.data.materials.append(material)


def build_set(levels: int) -> None:
    """A floor, and sixteen separate meshes of 63,000 triangles each at three levels."""
    bpy.data.objects.remove(bpy.data.objects["Cube"])
    bpy.ops.mesh.primitive_plane_add(size=60, location=(0, 0, -1.5))
    paint(bpy.context.object, 19)
    for number in range(16):
        angle = number * math.tau / 16
        bpy.ops.mesh.primitive_monkey_add(size=0.9, location=(3 * math.cos(angle), 3 * math.sin(angle), -1))
        bpy.context.object.modifiers.new("Smooth", "SUBSURF").levels = levels
        bpy.ops.object.modifier_apply(modifier="Smooth")
        paint(bpy.context.object, number + 2)


def build_character() -> Any:
    """A subdivided mesh on a chain of bones. Returns the rig."""
    bpy.ops.object.armature_add(radius=2, location=(0, 0, -1), enter_editmode=True)
    bpy.ops.armature.select_all(action="SELECT")
    bpy.ops.armature.subdivide(number_cuts=BONES - 1)
    bpy.ops.object.mode_set(mode="OBJECT")
    rig = bpy.context.object
    bpy.ops.mesh.primitive_monkey_add()
    body = bpy.context.object
    paint(body, 3)
    for bone in rig.data.bones:
        group = body.vertex_groups.new(name=bone.name)
        for vertex in body.data.vertices:
            group.add([vertex.index], max(0, 0.5 - abs(vertex.co.z + 1 - bone.head_local.z)), "REPLACE")
    body.modifiers.new("Rig", "ARMATURE").object = rig
    body.modifiers.new("Smooth", "SUBSURF")
    return rig


def animate(rig: Any, version: str, frames: int) -> None:
    for index in range(frames):
        moment = index // 2 * 2 + 0.5 if version == "twos" else index
        is_fixed = version == "fixed" and round(FIXED[0] * frames) <= index < round(FIXED[1] * frames)
        for number, bone in enumerate(rig.pose.bones):
            bone.rotation_mode = "XYZ"
            bone.rotation_euler = (0.15 * math.sin(moment / 7 + number / 3), 0.05 * is_fixed, 0)
            bone.keyframe_insert("rotation_euler", frame=index + 1)


def main(file: str, version: str, frames: str, samples: str, renderer: str) -> None:
    bpy.ops.wm.read_factory_settings()
    scene = bpy.context.scene
    scene.render.engine, scene.frame_end = "CYCLES", int(frames)
    scene.render.resolution_x, scene.render.resolution_y = 640, 360
    scene.render.use_persistent_data = True  # the setting that nodes use
    scene.cycles.samples, scene.cycles.use_adaptive_sampling = int(samples), False
    scene.cycles.denoising_prefilter = "FAST"
    if renderer == "eevee":  # without a graphics card, it would take hours otherwise
        scene.render.engine, scene.eevee.taa_render_samples = "BLENDER_EEVEE_NEXT", int(samples)
        scene.render.resolution_percentage, scene.eevee.use_shadows = 25, False
    build_set(3 if renderer == "cycles" else 1)
    animate(build_character(), version, int(frames))
    bpy.ops.wm.save_as_mainfile(filepath=file)
    os._exit(0)  # the module bpy can crash while Python shuts down


if __name__ == "__main__":
    main(*sys.argv[1:])
