"""Exports what is needed to encode a scene's frames as Blender would: its movie settings and its sound."""

from __future__ import annotations

import os
import time
from contextlib import suppress
from typing import Any

import bpy

from .disk import SNAPSHOT_MARK
from .files import Scan
from .frame_shape import has_file_per_view, rendered_views
from .identity import scene_name
from .mirror import open_at_home
from .names import Name
from .outputs import frame_path
from .settle import scene_called, settle

_STALLED_SECONDS = 120.0
_SETTINGS = (
    *(
        "format",
        "codec",
        "constant_rate_factor",
        "custom_constant_rate_factor",
        "video_bitrate",
        "ffmpeg_preset",
    ),
    *("gopsize", "use_lossless_output", "ffmpeg_prores_profile"),
    *("audio_codec", "audio_bitrate", "audio_mixrate", "audio_volume"),
)


def describe(
    file: str, wishes: dict[str, Any], mapped: dict[str, str], first: int, last: int
) -> dict[str, Any] | None:
    """Open the file, and return its settings for a movie of these frames, or None if its output is not a movie."""
    open_at_home(file, mapped)
    scan = Scan()
    scene = settle(**wishes)
    render, image = scene.render, scene.render.image_settings
    if not render.is_movie_format:
        return None
    scene.frame_start, scene.frame_end = first, last  # they are part of the file name, and limit the mix
    sounds = [sound for sound in bpy.data.sounds if sound.users > sound.use_fake_user]
    unpacked = [sound for sound in sounds if not sound.packed_file]
    for sound in unpacked:
        sound.filepath = scan.on_disk(Name(sound, "filepath", sound))
    paths = [sound.filepath for sound in unpacked]
    views = [view.name for view in rendered_views(scene)]
    if not has_file_per_view(scene):  # Blender 4 names a movie that holds both eyes after the first
        views = views[:1] if bpy.app.version < (5, 0) else []
    return {name: getattr(render.ffmpeg, name, None) for name in _SETTINGS} | {
        "scene": scene_name(scene),
        "file_format": image.file_format,
        "paths": [SNAPSHOT_MARK.sub("", frame_path(scene, first, view)) for view in views or [""]],
        "rate": render.fps / render.fps_base,
        "deep": image.color_depth not in ("", "8"),
        "bits": int(image.color_depth or 8),
        "alpha": image.color_mode == "RGBA",
        "has_sound": bool(sounds),
        "sounds": paths,
        "missing_sounds": sorted({path for path in paths if not os.path.isfile(path)}),
    }


def mix_sound(scene: str, path: str) -> None:
    """Write the sound of the scene that `describe` prepared. Blender ignores the movie's volume here."""
    chosen = scene_called(scene)
    movie = chosen.render.ffmpeg
    # Older versions lack these arguments, and use the scene's settings instead.
    known = bpy.ops.sound.mixdown.get_rna_type().properties
    wanted = {"channels": movie.audio_channels, "mixrate": movie.audio_mixrate}
    layout = {name: value for name, value in wanted.items() if name in known}
    with bpy.context.temp_override(scene=chosen, view_layer=chosen.view_layers[0]):
        bpy.ops.sound.mixdown(filepath=path, container="FLAC", codec="FLAC", format="S24", **layout)
    if bpy.app.version >= (5, 0):
        _wait_for_flac(path)


def _wait_for_flac(path: str) -> None:
    """Newer Blenders mix on a thread that scripts cannot query. A FLAC file gets its length and checksum when it is closed."""
    size, grown = 0, time.monotonic()
    while time.monotonic() - grown < _STALLED_SECONDS:
        with suppress(OSError), open(path, "rb") as file:
            if any(file.read(42)[22:]):
                return
            if file.seek(0, os.SEEK_END) > size:
                size, grown = file.tell(), time.monotonic()
        time.sleep(0.02)
    raise RuntimeError("mixing the movie's sound has stopped before its end")
