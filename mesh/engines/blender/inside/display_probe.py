"""Has Blender write tiny files for a scene's display, so that their tags show what its frames and its movie are.

Blender's Python does not report those tags. They depend on the version and on the OpenColorIO configuration.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import bpy

from .appearance import color_owner, enum_values
from .handlers import without_handlers
from .outputs import file_outputs
from .settle import render_scene, scene_called

_SIDE = 16


def probe_png(scene: str, path: str, display: str = "") -> None:
    with _scene_like(scene_called(scene), display) as probe:
        probe.render.image_settings.file_format = "PNG"
        _save_image(probe, path)


def probe_frame(scene: str, path: str) -> None:
    """Write an image in the scene's own format."""
    chosen = scene_called(scene)
    with _scene_like(chosen) as probe:
        probe.render.image_settings.file_format = chosen.render.image_settings.file_format
        _save_image(probe, path)


def probe_movie(scene: str, path: str) -> None:
    """Write one frame as MP4. The tags do not depend on the codec, and every FFmpeg has this one."""
    with _scene_like(scene_called(scene)) as probe:
        _render_grey(probe, path, ("MPEG4", "MPEG4"))


def probe_grey(scene: str, path: str, as_movie: bool) -> None:
    """Write a grey as a PNG file, or as a movie that contains one."""
    with _scene_like(scene_called(scene)) as probe:
        _render_grey(probe, path, ("QUICKTIME", "PNG") if as_movie else None)


def equivalent_displays(scene: str) -> list[str]:
    """Return the displays that have the scene's view, unless changing the display would change more than the encoding."""
    chosen = scene_called(scene)
    view, displays = color_owner(chosen).view_settings, []
    if view.gamma != 1 or any(file_outputs(chosen)):  # the gamma applies to encoded values
        return []
    with _scene_like(chosen) as probe:
        for display in enum_values(probe.display_settings, "display_device"):
            probe.display_settings.display_device = display
            if view.view_transform in enum_values(probe.view_settings, "view_transform"):
                displays.append(display)
    return displays


def _render_grey(probe: Any, path: str, movie: tuple[str, str] | None) -> None:
    render = probe.render
    render.resolution_x, render.resolution_y, render.resolution_percentage = _SIDE, _SIDE, 100
    if movie:
        render.image_settings.media_type = "VIDEO"
        render.ffmpeg.format, render.ffmpeg.codec = movie
    render.filepath, render.use_file_extension, render.dither_intensity = path, False, 0
    probe.frame_start, probe.frame_end = 1, 1
    probe.sequence_editor_create().strips.new_effect("grey", "COLOR", 1, 1, length=1).color = (0.5, 0.5, 0.5)
    with without_handlers():  # scripts and add-ons must not take this for the user's render
        render_scene(probe, animation=bool(movie), write_still=not movie)


def _save_image(scene: Any, path: str) -> None:
    image = bpy.data.images.new("probe", 1, 1, float_buffer=True)
    try:
        image.save_render(path, scene=scene)
    finally:
        bpy.data.images.remove(image)


@contextmanager
def _scene_like(scene: Any, display: str = "") -> Iterator[Any]:
    """Return an empty scene with the same display and view."""
    owner = color_owner(scene)
    probe = bpy.data.scenes.new("Display probe")
    try:
        probe.display_settings.display_device = display or owner.display_settings.display_device
        probe.view_settings.view_transform = owner.view_settings.view_transform
        yield probe
    finally:
        bpy.data.scenes.remove(probe)
