"""Runs in Blender: builds the scene of the pictures, and saves it as shot.blend in the working folder."""

from __future__ import annotations

import os

import bpy


def paint(color: tuple[float, float, float], metallic: float = 0.0) -> None:
    """Give the active object smooth shading and a new material."""
    material = bpy.data.materials.new("paint")
    material.use_nodes = True
    inputs = material.node_tree.nodes["Principled BSDF"].inputs
    inputs["Base Color"].default_value = (*color, 1.0)
    inputs["Metallic"].default_value = metallic
    inputs["Roughness"].default_value = 0.3
    bpy.context.view_layer.objects.active.data.materials.append(material)
    bpy.ops.object.shade_smooth()


def build_scene() -> None:
    bpy.data.objects.remove(bpy.data.objects["Cube"])
    bpy.ops.mesh.primitive_plane_add(size=100, location=(0, 0, -0.8))
    paint((0.25, 0.27, 0.3))
    bpy.ops.mesh.primitive_uv_sphere_add(radius=0.6, location=(1.3, 1.9, -0.2))
    paint((0.05, 0.25, 0.7))
    bpy.ops.mesh.primitive_monkey_add(size=2.6, location=(0, -0.4, -0.15), rotation=(-0.6, 0, 0.55))
    paint((0.9, 0.35, 0.05))
    monkey = bpy.context.view_layer.objects.active
    monkey.modifiers.new("smooth", "SUBSURF")
    for frame in (1, 240):
        monkey.keyframe_insert("rotation_euler", frame=frame)
        monkey.rotation_euler.z += 1.5
    light = bpy.data.objects["Light"]
    light.location, light.data.shadow_soft_size, light.data.energy = (4, -2, 6), 1.0, 1800
    bpy.data.cameras["Camera"].lens = 65

    scene = bpy.context.scene
    scene.frame_end, scene.render.engine = 240, "CYCLES"
    scene.render.resolution_x, scene.render.resolution_y = 600, 420
    scene.cycles.samples, scene.cycles.max_bounces, scene.cycles.use_denoising = 16, 2, False
    bpy.ops.wm.save_as_mainfile(filepath=os.path.abspath("shot.blend"))


if __name__ == "__main__":
    build_scene()
