"""Bakes a scene's view transform, with its look, curves and white balance, into the lookup table of `mesh/media/views.py`."""

from __future__ import annotations

import os
from typing import Any

import bpy

_TABLE_POINTS = 65


def describe_view(scene: Any) -> dict[str, Any]:
    """Return the scene's exposure, and a text that is equal for scenes with equal tables, or empty if that is unknown."""
    owner = _color_owner(scene)
    view = owner.view_settings
    values = [bpy.app.version_string, getattr(getattr(bpy.data, "colorspace", None), "working_space", "")]
    for settings in (owner.display_settings, view):
        plain = (
            one
            for one in settings.bl_rna.properties
            if one.type != "POINTER" and not getattr(one, "is_array", False)
        )
        values += [
            (one.identifier, getattr(settings, one.identifier))
            for one in plain
            if one.identifier != "exposure"
        ]
    is_known = not view.use_curve_mapping and not os.environ.get("OCIO")
    return {"scene": scene.name, "exposure": view.exposure, "key": repr(values) if is_known else ""}


def bake_view(scene: str, path: str) -> None:
    """Write the table, which leaves out the exposure. This changes the scene's output settings."""
    chosen = bpy.data.scenes[scene]
    output = chosen.render.image_settings
    if hasattr(output, "media_type"):
        output.media_type = "IMAGE"
    output.file_format = "PNG"
    output.color_mode, output.color_depth, chosen.render.dither_intensity = "RGB", "16", 0
    exposure = _color_owner(chosen).view_settings.exposure
    axis = [(2 ** (point / 4 - 10) - 2**-10) / 2**exposure for point in range(_TABLE_POINTS)]
    image = bpy.data.images.new("view", _TABLE_POINTS**2, _TABLE_POINTS, float_buffer=True)
    # Blender stores the bottom row first.
    image.pixels.foreach_set([v for b in reversed(axis) for g in axis for r in axis for v in (r, g, b, 1.0)])
    image.save_render(path, scene=chosen)


def _color_owner(scene: Any) -> Any:
    output = scene.render.image_settings
    return output if getattr(output, "color_management", "") == "OVERRIDE" else scene
