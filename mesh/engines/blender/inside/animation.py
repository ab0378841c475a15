"""Finds keyframes and drivers whose properties do not exist, such as those of an add-on. Blender skips them silently."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import bpy

from .datablocks import animated_blocks, reachable, references
from .overrides import action_curves


def unresolved_paths(scene: Any) -> list[str]:
    """Return each such path with its data-block, for the data-blocks that the scene refers to."""
    found = list(unresolved())
    used = reachable([scene], references()) if found else set()
    return list(dict.fromkeys(text for owner, text in found if owner in used))


def unresolved() -> Iterator[tuple[Any, str]]:
    """Yield each such path in the file, after the data-block that is animated."""
    for owner, animated in animated_blocks():
        for block, path in _paths(animated):
            if not _resolves(block, path):
                yield owner, f"{path} of {block.name!r}" if block else f"{path} in a driver of {owner.name!r}"


def _paths(block: Any) -> Iterator[tuple[Any, str]]:
    """Yield every path that the block's animation writes or reads, after the data-block that it starts from."""
    animation = block.animation_data
    drivers = [curve for curve in animation.drivers if not curve.mute]
    yield from ((block, curve.data_path) for curve in (*_keyed_curves(animation), *drivers))
    for variable in (variable for curve in drivers for variable in curve.driver.variables):
        target = variable.targets[0]
        if variable.type == "CONTEXT_PROP" and target.context_property == "ACTIVE_SCENE":
            yield bpy.context.scene, target.data_path
        elif variable.type != "CONTEXT_PROP" and target.id is None:
            yield None, f"the target of {variable.name}"
        elif variable.type == "SINGLE_PROP":
            yield target.id, target.data_path


def _keyed_curves(animation: Any) -> Iterator[Any]:
    tracks = animation.nla_tracks if animation.use_nla else ()
    strips = [strip for track in tracks if not track.mute for strip in track.strips]
    for strip in strips:
        strips.extend(strip.strips)
    for user in (animation, *(strip for strip in strips if not strip.mute)):
        curves = action_curves(user)
        yield from (curve for curve in curves if not (curve.mute or (curve.group and curve.group.mute)))


def _resolves(block: Any, path: str) -> bool:
    if block is None:
        return False
    try:
        if path:  # without one, a driver reads the data-block itself
            block.path_resolve(path)
    except ValueError:
        return False
    return True
