"""Asks Blender for its displays, and builds and renders a chart for one of them. This runs in Blender."""

from __future__ import annotations

import ast
from pathlib import Path
from typing import Any

from tools.differential.shot import FILE, bpy, set_format

_SIDE = 64
_PATCHES = ((0.8, 0.05, 0.05), (0.02, 0.6, 0.1), (0.18, 0.18, 0.18), (9.0, 7.0, 5.0))
"""The light of the picture's quarters."""


def offered() -> dict[str, object]:
    """Return the views of each display."""
    bpy.ops.wm.read_factory_settings(use_empty=True)
    scene, views = bpy.context.scene, {}
    for display in _values(scene.display_settings, "display_device"):
        scene.display_settings.display_device = display
        views[display] = _values(scene.view_settings, "view_transform")
    return {"views": views}


def _values(settings: Any, name: str) -> tuple[str, ...]:
    """Blender lists the values that come from its configuration only in an error message."""
    try:
        setattr(settings, name, "?")
    except TypeError as error:
        return tuple(ast.literal_eval(str(error).rpartition(" not found in ")[2]))
    raise AssertionError(f"{name} accepts any value")


def make(
    folder: str, display: str, view: str, movie: list[str], frames: str, is_override: bool
) -> dict[str, object]:
    """Write Blender's own movie, and then the scene. If `frames` names a format, the scene has that instead of the movie.

    Blender's own image of the last frame is then written too.
    """
    bpy.ops.wm.read_factory_settings(use_empty=True)
    scene = bpy.context.scene
    _add_chart(scene)
    render, output = scene.render, scene.render.image_settings
    if is_override:
        output.color_management = "OVERRIDE"
    owner = output if is_override else scene
    owner.display_settings.display_device = display
    owner.view_settings.view_transform, owner.view_settings.exposure = view, -0.25
    set_format(output, "FFMPEG")
    render.ffmpeg.format, render.ffmpeg.codec, output.color_depth = movie
    render.ffmpeg.constant_rate_factor = "PERC_LOSSLESS"
    render.filepath = str(Path(folder, "reference", "chart_"))
    bpy.ops.render.render(animation=True)
    if frames:
        set_format(output, "PNG")
        output.color_depth = "16"
        bpy.data.images["Render Result"].save_render(str(Path(folder, "frame.png")))
        set_format(output, frames)
        output.color_depth = "16"
    bpy.ops.wm.save_as_mainfile(filepath=str(Path(folder, FILE)))
    return {}


def _add_chart(scene: Any) -> None:
    render = scene.render
    render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
    render.resolution_x, render.resolution_y, render.dither_intensity, scene.frame_end = _SIDE, _SIDE, 0, 2
    bpy.ops.object.camera_add(location=(0, 0, 2))
    scene.camera = bpy.context.object
    scene.camera.data.type, scene.camera.data.ortho_scale = "ORTHO", 2
    for index, light in enumerate(_PATCHES):
        bpy.ops.mesh.primitive_plane_add(size=1, location=(index % 2 - 0.5, index // 2 - 0.5, 0))
        material = bpy.data.materials.new("patch")
        if material.node_tree is None:  # before Blender 5
            material.use_nodes = True
        shader = material.node_tree.nodes["Principled BSDF"]
        shader.inputs["Emission Color"].default_value = (*light, 1)
        shader.inputs["Emission Strength"].default_value = 1
        bpy.context.object.data.materials.append(material)
