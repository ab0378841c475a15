"""How users name scenes and cameras. Blender identifies a data-block by its name and its library.

A bare name means the file's own data-block, or else the only linked one with that name. A linked one also has the full name
that Blender gives it, such as `Camera [set.blend]`. The add-on contains a copy of this module, so it imports none of ours.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from typing import Any

import bpy


def by_name(blocks: Iterable[Any]) -> dict[str, Any]:
    """Return the data-blocks by the shortest names that tell them apart."""
    unique = list(dict.fromkeys(blocks))
    counts = Counter(block.name for block in unique)
    named: dict[str, Any] = {}
    for block in sorted(unique, key=lambda block: block.library is not None):
        named.setdefault(block.name if counts[block.name] == 1 else block.name_full, block)
    return named


def name_among(block: Any, blocks: Iterable[Any]) -> str:
    """Return the key of `block` in `by_name(blocks)`."""
    has_namesake = block.library and any(other.name == block.name and other != block for other in blocks)
    return str(block.name_full if has_namesake else block.name)


def find(name: str, blocks: Iterable[Any], kind: str) -> Any:
    """Return the data-block that a user means by `name`. Raises RuntimeError if there is none, or several."""
    named = by_name(blocks)
    known = {block.name_full: block for block in named.values()} | named
    if name in known:
        return known[name]
    if namesakes := sorted(full for full, block in named.items() if block.name == name):
        choices = " or ".join(map(repr, namesakes))
        raise RuntimeError(f"Several linked {kind}s have the same name, {name!r}. Choose {choices}.")
    available = ", ".join(sorted(named)) or "none"
    raise RuntimeError(f"This file has no {kind} named {name!r}. Available: {available}.")


def scene_name(scene: Any) -> str:
    return name_among(scene, bpy.data.scenes)


def camera_name(camera: Any, scene: Any) -> str:
    return name_among(camera, cameras_of(scene))


def cameras_of(scene: Any) -> list[Any]:
    """Return the cameras that a job can choose. The active one need not be in the scene, as in an instanced rig."""
    return [*(thing for thing in scene.objects if thing.type == "CAMERA"), *active_cameras(scene)]


def active_cameras(scene: Any) -> list[Any]:
    """Return the scene's camera, and those that its markers switch to."""
    cameras = (scene.camera, *(marker.camera for marker in scene.timeline_markers))
    return list(dict.fromkeys(filter(None, cameras)))
