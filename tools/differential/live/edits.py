"""Runs in Blender: applies edits as the interface does, each followed by an update and an undo step.

docs/design/differential.md lists the words. `+` joins edits that Blender evaluates together, as it does during playback.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import Any

import bpy

from tools.differential.live.scene import parts

_KEY_DISTANCE = 4
_STEP = 0.45


def open_scene(file: str) -> None:
    bpy.ops.wm.open_mainfile(filepath=file)
    bpy.ops.ed.undo_push()


def apply(edit: str) -> None:
    for word in edit.split("+"):
        verb, _, argument = word.partition(":")
        _VERBS[verb](argument)
    bpy.context.view_layer.update()
    if not edit.startswith(("frame", "undo")):
        bpy.ops.ed.undo_push()


def properties(file: str) -> dict[str, dict[str, bool]]:
    """Ask Blender for the editable properties of each part, and whether they can be animated."""
    open_scene(file)
    return {
        name: {
            one.identifier: one.is_animatable and _has_path(part, one.identifier)
            for one in part.bl_rna.properties
            if one.type in ("BOOLEAN", "INT", "FLOAT", "ENUM")
            and not (one.is_readonly or one.is_enum_flag)
            and not _is_derived(part, one.identifier)
        }
        | {f"@{custom}": True for custom in _custom_names(part)}
        for name, part in parts().items()
    }


def _is_derived(part: Any, name: str) -> bool:
    """A node decides which of its sockets are enabled. The interface has no switch for that, and opening a file resets it."""
    return isinstance(part, bpy.types.NodeSocket) and name == "enabled"


def _has_path(part: Any, name: str) -> bool:
    """Blender cannot key some nested structs, because it finds no path to them."""
    try:
        part.id_data.path_resolve(part.path_from_id(name))
    except ValueError:
        return False
    return True


def _custom_names(part: Any) -> list[str]:
    try:
        items = part.items()
    except TypeError:  # this kind of struct cannot have any
        return []
    numbers = (name for name, value in items if isinstance(value, float) or hasattr(value, "to_list"))
    return [name for name in numbers if name not in part.bl_rna.properties]


def _target(text: str) -> tuple[Any, str]:
    part, _, name = text.partition(".")
    return parts()[part], f'["{name[1:]}"]' if name.startswith("@") else name


def _read(part: Any, path: str) -> Any:
    value = part.path_resolve(path) if path.startswith("[") else getattr(part, path)
    return value if isinstance(value, int | float | str) else list(value)


def _write(part: Any, path: str, value: Any) -> None:
    if path.startswith("["):
        part[path[2:-2]] = value
    else:
        setattr(part, path, value)
    if path.startswith("[") or isinstance(part, bpy.types.PropertyGroup):
        part.id_data.update_tag()  # The interface does this for properties that are not built in.


def _another(value: Any, about: Any) -> Any:
    """A clearly different value. `about` describes the property, unless it is a custom one."""
    if isinstance(value, list):
        return [_another(one, about) for one in value]
    if isinstance(value, bool):
        return not value
    if isinstance(value, str):
        names = about.enum_items.keys()
        return names[(names.index(value) + 1) % len(names)]
    step = max(1, value // 2) if isinstance(value, int) else max(_STEP, value * _STEP)
    return value + step if value + step <= (about.soft_max if about else math.inf) else value - step


def _set(text: str) -> None:
    part, path = _target(text)
    _write(part, path, _another(_read(part, path), part.bl_rna.properties.get(path)))


def _key(text: str) -> None:
    """Key the current value now, and another one later."""
    (part, path), now = _target(text), bpy.context.scene.frame_current
    value = _read(part, path)
    part.keyframe_insert(path, frame=now)
    _set(text)
    part.keyframe_insert(path, frame=now + _KEY_DISTANCE)
    _write(part, path, value)


def _animation(part: str) -> Any:
    return parts()[part].id_data.animation_data


def _push_down(part: str) -> None:
    animation = _animation(part)
    if animation and animation.action:
        start = int(animation.action.frame_range[0])
        animation.nla_tracks.new().strips.new("Strip", start, animation.action)
        animation.action = None


def _mute(part: str) -> None:
    """Toggle the NLA tracks, or else remove the action."""
    if animation := _animation(part):
        for track in animation.nla_tracks:
            track.mute = not track.mute
        if not animation.nla_tracks:
            animation.action = None


def _frame(text: str) -> None:
    subframe, frame = math.modf(float(text))
    bpy.context.scene.frame_set(int(frame), subframe=subframe)


def _hide(part: str) -> None:
    thing = parts()[part]
    thing.hide_set(not thing.hide_get())


def _undo(_: str) -> None:
    if bpy.ops.ed.undo.poll():
        bpy.ops.ed.undo()


_VERBS: dict[str, Callable[[str], None]] = {
    "set": _set,
    "key": _key,
    "nla": _push_down,
    "mute": _mute,
    "frame": _frame,
    "hide": _hide,
    "undo": _undo,
}
