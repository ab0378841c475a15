"""The part of the animation that one frame can see. `normalize.py` has taken it out of the file's digest."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from hashlib import sha256
from typing import Any

import bpy

from ..normalize import keyed_curves
from ..overrides import curves
from ..pieces import scenes_of

_NEIGHBOUR_PASSES = ("use_pass_vector", "denoising_store_passes", "denoising_store_motion_passes")
"""With these, Blender also evaluates the previous and the next frame."""
_REACH_SETTINGS = ("use_motion_blur", "motion_blur_shutter", *_NEIGHBOUR_PASSES)


def animation_digests(scene: Any, actions: list[str], frame: int, *, sees_all: bool) -> dict[str, str]:
    """Return a digest for each of these actions of the file. If the frame `sees_all` times, it covers every key."""
    reach = None if sees_all else _reach(scene)
    found = {}
    for name in actions:
        seen = [_seen(curve, frame, reach) for curve in keyed_curves(bpy.data.actions[name, None])]
        found[name] = sha256(ascii(seen).encode()).hexdigest()
    return found


def _reach(scene: Any) -> float | None:
    """Return how far before and after its own time a frame is evaluated, or None if that is animated."""
    reach = 0.0
    for shown in scenes_of(scene):
        if any(curve.data_path.endswith(_REACH_SETTINGS) for curve in curves(shown)):
            return None
        if shown.render.use_motion_blur:  # the shutter may begin or end at the frame
            reach = max(reach, shown.render.motion_blur_shutter)
        holders = (holder for layer in shown.view_layers for holder in (layer, layer.cycles))
        if any(getattr(holder, name, False) for holder in holders for name in _NEIGHBOUR_PASSES):
            reach = max(reach, 1.0)
    return reach


def _seen(curve: Any, frame: int, reach: float | None) -> object:
    """Samples could miss a key within the shutter, so the segments themselves count there."""
    if reach == 0:
        return curve.evaluate(frame) + 0.0  # which makes -0.0 positive
    keys = curve.keyframe_points
    times = [key.co.x for key in keys]
    if reach is None or curve.modifiers or times != sorted(times):
        return [(_start(key), _end(key)) for key in keys]
    first = max(0, bisect_right(times, frame - reach) - 1)
    last = min(len(times) - 1, bisect_left(times, frame + reach))
    seen = [(_start(keys[index]), _end(keys[index + 1])) for index in range(first, last)]
    if frame - reach <= times[0]:
        seen += _beyond(curve, keys[:2], keys[0])
    if frame + reach >= times[-1]:
        seen += _beyond(curve, keys[-2:], keys[-1])
    return seen


def _start(key: Any) -> object:
    """What a key contributes to the segment after it."""
    return key.co[:], key.handle_right[:], key.interpolation, key.easing, key.amplitude, key.back, key.period


def _end(key: Any) -> object:
    return key.co[:], key.handle_left[:]


def _beyond(curve: Any, outer_keys: list[Any], outermost: Any) -> list[tuple[object, object]]:
    """What decides the curve before its first key, or after its last."""
    if curve.extrapolation == "CONSTANT":
        return [("constant", outermost.co.y)]
    return [(_start(key), _end(key)) for key in outer_keys]
