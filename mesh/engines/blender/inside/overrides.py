"""Makes a command-line option win against keyframes and drivers, which Blender evaluates again for every frame."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any


def override(holder: Any, name: str, value: object) -> None:
    """Set a property of a scene, or of one of its parts, for all frames."""
    for curve in curves(holder.id_data):
        owner, _, field = curve.data_path.rpartition(".")
        if field == name and _resolve(holder.id_data, owner) == holder:
            curve.mute = True
    setattr(holder, name, value)


def curves(scene: Any) -> Iterator[Any]:
    """Yield the scene's drivers, and the F-curves of its action and of its NLA strips."""
    yield from _own_curves(scene)
    yield from _strip_curves(scene)


def contested(scene: Any) -> list[object]:
    """Return the state of the settings that release 0.1.0 lets win against an option. That excludes the keyed exposure."""
    own = (curve for curve in _own_curves(scene) if not curve.data_path.endswith("view_settings.exposure"))
    return [
        *(curve.mute for curve in (*own, *_strip_curves(scene))),
        *(layer.samples for layer in scene.view_layers),
    ]


def _own_curves(scene: Any) -> Iterator[Any]:
    if animation := scene.animation_data:
        yield from animation.drivers
        yield from _curves_of(animation.action)


def _strip_curves(scene: Any) -> Iterator[Any]:
    tracks = scene.animation_data.nla_tracks if scene.animation_data else ()
    strips = [strip for track in tracks for strip in track.strips]
    for strip in strips:
        strips.extend(strip.strips)  # the contents of a meta strip
        yield from _curves_of(strip.action)


def _curves_of(action: Any) -> Iterator[Any]:
    yield from getattr(action, "fcurves", ())
    for layer in getattr(action, "layers", ()):  # since 4.4
        yield from (curve for strip in layer.strips for bag in strip.channelbags for curve in bag.fcurves)


def _resolve(scene: Any, path: str) -> Any:
    try:
        return scene.path_resolve(path) if path else scene
    except ValueError:  # the curve of something that was deleted
        return None
