"""Turns off what none of a job's frames shows, although Blender's dependency graph has it. It changes the open file."""

from __future__ import annotations

import math
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

import bpy

from .datablocks import all_strips, editor_strips, reachable
from .overrides import curves, is_animated
from .pieces import scenes_of


def turn_off_idle(scene: Any, frames: Sequence[int]) -> None:
    """Nothing is turned off in a scene that may be evaluated at other times than its frames, as one in a scene strip is."""
    if not (_changes_time(scene) or _shows_itself(scene)):
        _mute_strips(all_strips(scene), min(frames), max(frames))
    scenes = scenes_of(scene)
    if not any(_changes_time(other) or _scenes_in(all_strips(other)) for other in scenes):
        _hide_objects(scenes, frames)


def _changes_time(scene: Any) -> bool:
    render = scene.render
    is_remapped = render.frame_map_old != render.frame_map_new or is_animated(render, "use_motion_blur")
    return is_remapped or any(strip.type == "SPEED" for strip in all_strips(scene))


def _shows_itself(scene: Any) -> bool:
    shown = {other: _scenes_in(editor_strips(other)) for other in bpy.data.scenes}
    return scene in reachable(shown[scene], shown)


def _scenes_in(strips: Sequence[Any]) -> list[Any]:
    return [strip.scene for strip in strips if strip.type == "SCENE" and strip.scene]


def _hide_objects(scenes: Sequence[Any], frames: Sequence[int]) -> None:
    """The graph has every object whose visibility is keyed, even in a disabled collection. So the keys become one value."""
    settings = (one for scene in scenes for one in (scene.render, scene.eevee))
    shutters = (one.motion_blur_shutter for one in settings if getattr(one, "use_motion_blur", False))
    reach = 2 * math.ceil(max(shutters, default=0))
    times = [half / 2 for half in range(-reach, reach + 1)]
    for thing in bpy.data.objects:
        is_instanced = thing.parent and thing.parent.instance_type in (
            "VERTS",
            "FACES",
        )  # even while it is hidden
        curve = None if is_instanced else _visibility_keys(thing)
        if curve:
            is_hidden = all(curve.evaluate(frame + time) >= 1 for frame in frames for time in times)
            with suppress(AttributeError, RuntimeError):  # what stays counts as read
                if original := _original_with_same_action(thing):
                    original.hide_render = False
                thing.hide_render, curve.data_path = is_hidden, ""


def _original_with_same_action(thing: Any) -> Any:
    """A library override shares the action of the linked object, unless it has been given another action or slot."""
    original = thing.override_library and thing.override_library.reference
    theirs, own = original and original.animation_data, thing.animation_data
    is_same = theirs and all(
        getattr(theirs, key, None) == getattr(own, key, None) for key in ("action", "action_slot")
    )
    return original if is_same else None


def _visibility_keys(thing: Any) -> Any:
    """Return the F-curve that alone decides whether an object is rendered, if there is one."""
    data = thing.animation_data
    if not (data and data.action) or data.nla_tracks:
        return None
    if data.action.users - data.action.use_fake_user - bool(_original_with_same_action(thing)) > 1:
        return None
    found = [curve for curve in curves(thing) if curve.data_path == "hide_render"]
    is_plain = data.action_influence == 1 and data.action_blend_type == "REPLACE"
    if len(found) != 1 or not is_plain or found[0].driver or not found[0].keyframe_points:
        return None
    return None if found[0].mute or (found[0].group and found[0].group.mute) else found[0]


def _mute_strips(strips: Sequence[Any], first: int, last: int) -> None:
    """A transition, a mask and a meta strip can read a strip outside its own frames."""
    read = {getattr(one, name, None) for one in strips for name in ("input_1", "input_2")}
    read |= {getattr(modifier, "input_mask_strip", None) for one in strips for modifier in one.modifiers}
    if any(one and one.type in ("ADJUSTMENT", "MULTICAM") for one in read):  # these read whole channels
        return
    for strip in strips:
        if strip.type in ("MOVIE", "IMAGE", "SCENE") and strip not in read and not strip.parent_meta():
            is_renamed = hasattr(strip, "left_handle")  # since Blender 5.1
            start = strip.left_handle if is_renamed else strip.frame_final_start
            end = strip.right_handle if is_renamed else strip.frame_final_end
            is_idle = end <= first or last < start
            strip.mute |= is_idle
            if is_idle and strip.type == "SCENE":
                with suppress(AttributeError, RuntimeError):  # a muted strip's scene still counts as read
                    strip.scene = None
