"""Lists the scenes of a .blend with their cameras and view layers."""

from __future__ import annotations

import os
from collections import Counter
from typing import Any

import bpy

from .datablocks import rendered_layers
from .files import Scan
from .outputs import file_outputs, frame_path, output_path
from .sequencer import is_sequence
from .settle import needs_camera, open_file, size_at
from .volumes import map_prefixes


def scenes(file: str, mapped: dict[str, str]) -> list[dict[str, Any]]:
    """Return the fields of a `SceneContents` for each scene. Raises RuntimeError."""
    open_file(file, scripts=False)
    map_prefixes(mapped)
    Scan()  # it loads the libraries whose paths are misspelled, and those may have cameras
    # Of several scenes with one name, a job gets the first.
    named = [scene for scene in bpy.data.scenes if scene == bpy.data.scenes[scene.name]]
    outputs = [os.path.normpath(_output(scene)).casefold() for scene in named]
    places = Counter((*outputs, *map(os.path.dirname, outputs)))
    return [
        _outline(scene)
        | {
            "shares_output": places[output] > 1,
            "shares_folder": places[os.path.dirname(output)] > 1 and any(file_outputs(scene)),
        }
        for scene, output in zip(named, outputs, strict=True)
    ]


def _output(scene: Any) -> str:
    pattern = output_path(scene)
    return frame_path(scene, 1) if scene.render.is_movie_format else pattern


def _outline(scene: Any) -> dict[str, Any]:
    facts = {
        "name": scene.name,
        "is_default": scene.name == bpy.context.scene.name,
        "needs_camera": needs_camera(scene),
        "size": size_at(scene, 100),
    }
    if is_sequence(scene):  # its own cameras and view layers do not reach the picture
        return facts
    return facts | {
        "cameras": sorted({thing.name for thing in scene.objects if thing.type == "CAMERA"}),
        "own_camera": scene.camera.name if scene.camera else "",
        "layers": [layer.name for layer in scene.view_layers],
        "own_layers": [layer.name for layer in rendered_layers(scene)],
    }
