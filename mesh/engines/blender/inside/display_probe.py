"""Has Blender write tiny files for a scene's display, so that their tags show what its frames and its movie are.

Blender's Python does not report those tags. They depend on the version and on the OpenColorIO configuration.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import bpy

from .settle import render_scene, scene_called
from .view_table import color_owner

_SIDE = 16


def probe_png(scene: str, path: str) -> None:
    with _scene_like(scene_called(scene)) as probe:
        probe.render.image_settings.file_format = "PNG"
        _save_image(probe, path)


def probe_frame(scene: str, path: str) -> None:
    """Write an image in the scene's own format."""
    chosen = scene_called(scene)
    with _scene_like(chosen) as probe:
        probe.render.image_settings.file_format = chosen.render.image_settings.file_format
        _save_image(probe, path)


def probe_movie(scene: str, path: str) -> None:
    """Write one black frame as MP4. The tags do not depend on the codec, and every FFmpeg has this one."""
    with _scene_like(scene_called(scene)) as probe, _without_handlers():
        render = probe.render
        render.resolution_x, render.resolution_y, render.resolution_percentage = _SIDE, _SIDE, 100
        render.image_settings.media_type = "VIDEO"
        render.ffmpeg.format, render.ffmpeg.codec = "MPEG4", "MPEG4"
        render.filepath, render.use_file_extension = path, False
        probe.frame_start, probe.frame_end = 1, 1
        probe.sequence_editor_create().strips.new_effect("black", "COLOR", 1, 1, length=1)
        render_scene(probe, animation=True)


def _save_image(scene: Any, path: str) -> None:
    image = bpy.data.images.new("probe", 1, 1, float_buffer=True)
    try:
        image.save_render(path, scene=scene)
    finally:
        bpy.data.images.remove(image)


@contextmanager
def _scene_like(scene: Any) -> Iterator[Any]:
    """Return an empty scene with the same display and view."""
    owner, probe = color_owner(scene), bpy.data.scenes.new("Display probe")
    try:
        probe.display_settings.display_device = owner.display_settings.display_device
        probe.view_settings.view_transform = owner.view_settings.view_transform
        yield probe
    finally:
        bpy.data.scenes.remove(probe)


@contextmanager
def _without_handlers() -> Iterator[None]:
    """Scripts and add-ons must not take this for the user's render."""
    lists = [getattr(bpy.app.handlers, name) for name in dir(bpy.app.handlers)]
    saved = [(handlers, list(handlers)) for handlers in lists if isinstance(handlers, list)]
    for handlers, _ in saved:
        handlers.clear()
    try:
        yield
    finally:
        for handlers, functions in saved:
            handlers[:] = functions
