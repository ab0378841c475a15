"""The targets of animation channels as JSON pointers: nodes, and with KHR_animation_pointer also lights and cameras.

Standard library only, because submission needs to know which clips animate the same things. Source: the extension's
templates for nodes, punctual lights and cameras. Materials are packed once, so they cannot be animated.
"""

from __future__ import annotations

import math
import re
from collections.abc import Mapping

from mesh.lazy.dataclasses import dataclass
from mesh.scenes.gltf.cursor import MAX_MAGNITUDE, Value

WEIGHTS = "weights"
NODE_PATHS = ("translation", "rotation", "scale", WEIGHTS)

_NODE = re.compile(rf"/nodes/(0|[1-9]\d{{0,15}})/({'|'.join(NODE_PATHS)})")
# Blender writes a spot's angles with a dot.
_LAMP = re.compile(
    r"/extensions/KHR_lights_punctual/lights/(0|[1-9]\d{0,15})/(color|intensity|range|spot[./](?:inner|outer)ConeAngle)"
)
_CAMERA = re.compile(r"/cameras/(0|[1-9]\d{0,15})/(perspective/yfov|orthographic/[xy]mag)")
_CLIP_PLANES = re.compile(r"/cameras/\d+/(perspective|orthographic)/z(near|far)")
"""Our cameras have no near and far planes, so animating these needs no warning."""

_BOUNDS = {
    "innerConeAngle": (0.0, math.pi / 2.0),
    "outerConeAngle": (0.0, math.pi / 2.0),
    "yfov": (1e-3, math.pi - 1e-3),
    "xmag": (1e-9, MAX_MAGNITUDE),
    "ymag": (1e-9, MAX_MAGNITUDE),
}
"""The ranges to clamp to, because a spline may overshoot. Other properties must not be negative."""


@dataclass(frozen=True, slots=True)
class Property:
    """A scalar or three-component property of the object at the JSON path `where`."""

    where: str
    keys: tuple[str, ...]
    width: int

    def clamped(self, numbers: tuple[float, ...]) -> tuple[float, ...]:
        low, high = _BOUNDS.get(self.keys[-1], (0.0, MAX_MAGNITUDE))
        return tuple(min(max(number, low), high) for number in numbers)


def pointer_of(channel: Value) -> str:
    """Return a channel's target as a JSON pointer, or an empty string if glTF defines no such target."""
    target = channel.required("target")
    extension = target.extension("KHR_animation_pointer")
    if extension is not None:
        return extension.text("pointer")
    node, path = target.index("node", 1 << 53, "nodes"), target.text("path")
    return f"/nodes/{node}/{path}" if node >= 0 and path in NODE_PATHS else ""


def node_path(pointer: str) -> tuple[int, str] | None:
    """Return the node index and property that a pointer refers to, or None if it does not refer to a node."""
    match = _NODE.fullmatch(pointer)
    return None if match is None else (int(match[1]), match[2])


def lamp_or_camera(pointer: str) -> Property | None:
    if match := _LAMP.fullmatch(pointer):
        where = f"extensions.KHR_lights_punctual.lights[{match[1]}]"
    elif match := _CAMERA.fullmatch(pointer):
        where = f"cameras[{match[1]}]"
    else:
        return None
    return Property(where, tuple(re.split("[./]", match[2])), 3 if match[2] == "color" else 1)


def changes_nothing(pointer: str) -> bool:
    return _CLIP_PLANES.fullmatch(pointer) is not None


def overlaid(value: Value, changes: Mapping[Property, tuple[float, ...]]) -> Value:
    """Return the object with those of the animated `changes` that belong to it."""
    fields = dict(value.fields)
    for animated, numbers in changes.items():
        if animated.where == value.where:
            content = list(numbers) if animated.width > 1 else numbers[0]
            *parents, key = animated.keys
            if parents:
                held = fields.get(parents[0])
                fields[parents[0]] = {**(held if isinstance(held, dict) else {}), key: content}
            else:
                fields[key] = content
    return value.with_fields(fields)
