"""Finds out whether the frames of the open scene can depend on where its playhead was saved."""

from __future__ import annotations

from collections.abc import Iterator
from hashlib import sha256
from typing import Any, TypedDict

import bpy

from .afresh import read_table, safe_in
from .cycles import find_cycle
from .kinds import Way, property_at
from .uses import KindInUse, SceneAnimation, path_of, property_read_by


class Dependence(TypedDict):
    cause: str
    """What may read the playhead, such as `the keyed hide_render of Wind`. It is empty if nothing does."""
    has_cycle: bool


def find_dependence(scene: Any) -> Dependence:
    """Raises RuntimeError."""
    animation = SceneAnimation(scene)
    cause = next(_untried_kinds(animation), "") or next(_failed_drivers(animation), "")
    cycle = find_cycle(scene)
    return {"cause": cycle or cause, "has_cycle": bool(cycle)}


def playhead_state(scene: Any) -> str:
    """Return a digest of the playhead, and of the values that it has left in the open file."""
    animation = SceneAnimation(scene)
    state: list[object] = [scene.frame_current, list(_failed_drivers(animation))]
    state += (_plain(use.struct.path_resolve(use.name)) for use in animation.properties)
    for thing in (thing for thing in bpy.data.objects if thing in animation.reach):
        bones = thing.pose.bones if thing.pose else ()
        state.append(_plain([thing.matrix_world, *(bone.matrix for bone in bones)]))
    return sha256(ascii(state).encode()).hexdigest()


def _plain(value: Any) -> object:
    """The text of an array would be its path, and that of a matrix is rounded."""
    if isinstance(value, (str, int, float)):
        return value
    if isinstance(value, set):
        return sorted(value)
    return [_plain(part) for part in value] if hasattr(value, "__len__") else None


def _untried_kinds(animation: SceneAnimation) -> Iterator[str]:
    safe = safe_in("{}.{}".format(*bpy.app.version), read_table())
    for use in animation.uses():
        holder, name, way = use.kind
        # A driver without variables is only a simpler driver.
        ways = (way, Way.DRIVEN) if way is Way.TIMED else (way,)
        if not any((holder, name, shown.value) in safe for shown in ways):
            yield _describe(use)


def _describe(use: KindInUse) -> str:
    owner, way = use.owner.name, use.kind.way
    if way.is_reading:
        return f"the driver of {owner} that reads {use.name}"
    if use.name:
        return f"the {'keyed' if way is Way.KEYED else 'driven'} {use.name} of {owner}"
    if isinstance(use.struct, bpy.types.Object):
        return f"the hidden object {owner}"
    if isinstance(use.struct, bpy.types.RenderSettings):
        return f"the burnt-in text of {owner}"
    return f"the {use.struct.bl_rna.name} of {owner}"


def _failed_drivers(animation: SceneAnimation) -> Iterator[str]:
    """A driver that fails at the playhead, as in a division by zero, is turned off for all frames.

    One that lacks its property or a target fails everywhere, so it does not matter, unless that depends on the camera.
    """
    for owner, block in animation.animated:
        for curve in block.animation_data.drivers:
            variables = curve.driver.variables
            has_failed = not curve.driver.is_valid and all(
                _has_target(variable, animation.scene) for variable in variables
            )
            may_fail = any(_only_some_cameras_have(variable, animation) for variable in variables)
            if (has_failed or may_fail) and property_at(block, curve.data_path):
                yield f"the failing driver of {owner.name}"


def _only_some_cameras_have(variable: Any, animation: SceneAnimation) -> bool:
    """Whether a variable reads a property of the active camera that the camera of some marker lacks."""
    start, path = path_of(variable, animation.scene)
    if not isinstance(start, bpy.types.Scene) or variable.targets[0].use_fallback_value:
        return False
    if not path.startswith(("camera.", "camera[")):
        return False
    cameras = {start.camera, *(marker.camera for marker in start.timeline_markers)} - {None}
    in_camera = path.removeprefix("camera").removeprefix(".")
    return len({property_at(camera, in_camera) is None for camera in cameras}) > 1


def _has_target(variable: Any, scene: Any) -> bool:
    if variable.type in ("SINGLE_PROP", "CONTEXT_PROP"):
        return bool(variable.targets[0].use_fallback_value or property_read_by(variable, scene))
    return all(target.id for target in variable.targets)
