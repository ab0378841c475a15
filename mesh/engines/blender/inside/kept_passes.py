"""Saves the render result as a multilayer EXR, after Blender has written the frame in the scene's own format.

A File Output node could write the passes too. But it would need a compositor in scenes that have none, and its file would lack
Blender's own names for the layers.
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

import bpy

from .compositor_inputs import reads_render
from .frame_shape import rendered_views
from .outputs import compositing_nodes, compositors
from .sequencer import is_sequence
from .settle import write_layers

_FORMAT_SETTINGS = (
    *("media_type", "file_format", "color_mode", "color_depth"),
    *("exr_codec", "use_exr_interleave", "views_format"),
)
"""These change with the format. Each one can limit the values of those after it, so they are restored in this order."""


def against_passes(scene: Any) -> str:
    """Return why a render of the scene has no passes, and what to change in the file. It is empty if the render has passes."""
    if is_sequence(scene):
        return "sequencer strips make its picture (turn off Output > Post Processing > Sequencer)"
    if _is_skipped_by_compositor(scene):
        return "its compositor reads none of its view layers, so Blender does not render them (add a Render Layers node)"
    return ""


def _is_skipped_by_compositor(scene: Any) -> bool:
    trees = compositors(scene)
    for node in compositing_nodes(scene):
        if reads_render(node) and (node.scene or scene) == scene:
            return False
        # The compositor's own Group Input node stands for the render, but 5.0 starts no render for it.
        is_own_input = node.type == "GROUP_INPUT" and node.id_data in trees
        if is_own_input and node.outputs[0].is_linked and bpy.app.version >= (5, 1):
            return False
    return bool(trees)


def save_passes(scene: Any, path: str) -> None:
    """Save the scene's last render, with all its view layers and views. Raises RuntimeError if Blender cannot write the file."""
    result = next(image for image in bpy.data.images if image.type == "RENDER_RESULT" and not image.library)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    if rendered_views(scene) and not result.is_multiview:
        _load_views(result, scene, os.path.dirname(path))
    # Blender takes both the render and the format from the scene, so no other scene can supply the format.
    settings = scene.render.image_settings
    with _restoring_format(settings):
        write_layers(scene)
        settings.views_format = "MULTIVIEW"
        if _needs_single_part(scene):
            settings.use_exr_interleave = True
        result.save_render(path, scene=scene)


def _load_views(result: Any, scene: Any, folder: str) -> None:
    """Without a window, the image gets the render's views only when it is first saved. That save ignores the scene's
    views format. Blender 4 also reports it as failed, and `log_warnings.py` knows that message by this file's name."""
    with tempfile.TemporaryDirectory(dir=folder) as unused, suppress(RuntimeError):
        result.save_render(os.path.join(unused, "discarded-view"), scene=scene)


def _needs_single_part(scene: Any) -> bool:
    """Blender 5.0 fails to write a multi-part EXR if the pixels are not square. 5.3 can do it."""
    is_square = scene.render.pixel_aspect_x == scene.render.pixel_aspect_y
    return (5, 0) <= bpy.app.version < (5, 3) and not is_square


@contextmanager
def _restoring_format(settings: Any) -> Iterator[None]:
    fields = [(settings, name) for name in _FORMAT_SETTINGS if hasattr(settings, name)]
    if getattr(settings, "color_management", "") == "OVERRIDE":
        fields.append((settings.linear_colorspace_settings, "name"))
    saved = [(holder, name, getattr(holder, name)) for holder, name in fields]
    try:
        yield
    finally:
        for holder, name, value in saved:
            if value != "":  # a value that the format does not offer reads as empty, and cannot be set
                setattr(holder, name, value)
