"""Runs in Blender for `tools.bench machine`: `make FILE KIND VARIANT`, `render FILE OUTPUT FIRST LAST STEP`,
or `cameras FILE OUTPUT`."""

import math
import os
import sys
from typing import Any

import bpy

SIZES = {
    "tracing": (480, 270, 16),
    "set": (320, 180, 4),
    "modifiers": (320, 180, 2),
    "cameras": (640, 360, 8),
}
"""Width, height and samples. The other kinds are HD at one sample."""


def keyed(holder: Any, name: str, last: object) -> None:
    holder.keyframe_insert(name, frame=-200)
    setattr(holder, name, last)
    holder.keyframe_insert(name, frame=600)


def build_set(variant: int) -> None:
    """Separate meshes of 63,000 triangles each."""
    for number in range(24):
        angle = (number + variant / 5) * math.tau / 24
        bpy.ops.mesh.primitive_monkey_add(size=0.9, location=(3 * math.cos(angle), 3 * math.sin(angle), -1))
        bpy.context.object.modifiers.new("Smooth", "SUBSURF").render_levels = 3


def make(file: str, kind: str, variant: str) -> None:
    bpy.ops.wm.read_factory_settings()
    scene, cube = bpy.context.scene, bpy.data.objects["Cube"]
    render, cycles = scene.render, scene.cycles
    render.engine, cycles.use_adaptive_sampling, cycles.use_denoising = "CYCLES", False, False
    render.resolution_x, render.resolution_y, cycles.samples = SIZES.get(kind, (1920, 1080, 1))
    keyed(scene.camera, "location", (8.0, -6.0, 5.5))
    bpy.ops.mesh.primitive_plane_add(size={"png": 6, "exr": 11}.get(kind, 60), location=(0, 0, -1.5))
    if kind == "set":
        build_set(int(variant))
    elif kind == "cameras":
        build_set(0)
        for angle in (number * math.tau / 11 for number in range(11)):
            bpy.ops.object.camera_add(
                location=(10 * math.sin(angle), -10 * math.cos(angle), 4), rotation=(1.15, 0, angle)
            )
    elif kind == "modifiers":
        cube.modifiers.new("Smooth", "SUBSURF").render_levels = 7
        keyed(cube.modifiers.new("Reduce", "DECIMATE"), "ratio", 0.1)
    elif kind == "png":
        render.image_settings.color_depth = "16"
    elif kind == "exr":
        render.image_settings.file_format, render.image_settings.color_depth = "OPEN_EXR_MULTILAYER", "32"
        for name in ("z", "normal", "position", "diffuse_direct", "diffuse_color", "glossy_direct"):
            setattr(scene.view_layers[0], f"use_pass_{name}", True)
    bpy.ops.wm.save_as_mainfile(filepath=file)


def render_frames(file: str, output: str, *frames: str) -> None:
    bpy.ops.wm.open_mainfile(filepath=file)
    scene = bpy.context.scene
    scene.render.filepath = os.path.join(output, "f")
    scene.frame_start, scene.frame_end, scene.frame_step = map(int, frames)
    bpy.ops.render.render(animation=True)


def render_cameras(file: str, output: str) -> None:
    bpy.ops.wm.open_mainfile(filepath=file)
    scene = bpy.context.scene
    scene.render.use_persistent_data = True
    for camera in (thing for thing in scene.objects if thing.type == "CAMERA"):
        scene.camera, scene.render.filepath = camera, os.path.join(output, f"{camera.name}.0001.png")
        bpy.ops.render.render(write_still=True)


if __name__ == "__main__":
    action: Any = {"make": make, "render": render_frames, "cameras": render_cameras}[sys.argv[1]]
    action(*sys.argv[2:])
    os._exit(0)  # the module bpy can crash while Python shuts down
