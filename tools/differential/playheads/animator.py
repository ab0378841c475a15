"""Runs in Blender: animates a subject, saves it with the playhead on two frames, and renders both files.

Each property has another value in one frame of its own, so a single file tries all properties of a subject. At the first
playhead none has its other value, and at the second all have.
"""

from __future__ import annotations

import sys
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cache
from hashlib import sha256
from importlib import import_module
from pathlib import Path
from typing import Any

from tools.differential.playheads import hidden, relations, stage
from tools.differential.playheads.objects import shape_key
from tools.differential.playheads.stacks import stack_subjects
from tools.differential.playheads.stage import Subject, Trial, Varied, add_variable, scene
from tools.differential.shot import Shot, bpy, key

__all__ = ["hidden", "relations"]  # importing them fills `stage.SUBJECTS`

_PLAYHEADS = (1, 2)
PLAIN_FRAME = 3
"""No property has its other value here. The frames of the properties follow."""
_LATE_FRAME = f"(frame == {PLAIN_FRAME} and __import__('time').sleep(0.05)) or frame"
"""An expression for the frame number that takes its time, as a driver behind a heavy rig does.

If Blender's graph does not make a reader wait for the driver, another thread then gives it the value from the playhead.
"""
_FEATURE_FRAMES = (1, 3)
_FEATURE_PLAYHEADS = (1, 3, 5)
_ENGINE = Path(__file__).parents[3] / "mesh" / "engines" / "blender"


@cache
def _product(module: str) -> Any:
    """The product only names the kinds and reads the log here. It has no part in what is rendered."""
    sys.path.append(str(_ENGINE))
    try:
        return import_module(f"inside.{module}")
    finally:
        sys.path.pop()


@cache
def _subjects() -> dict[str, Subject]:
    return stage.SUBJECTS | stack_subjects()


def subjects() -> dict[str, object]:
    return {"names": list(_subjects())}


def _build(subject: str, folder: str) -> Trial:
    stage.start(Shot(Path(folder)))
    return _subjects()[subject]()


def describe(subject: str, folder: str) -> dict[str, object]:
    """The `kinds` have the holder and the name of each property, as the product names them."""
    trial = _build(subject, folder)
    _animate(trial, range(len(trial.properties)), "keyed")
    uses = _product("playhead.uses").SceneAnimation(scene()).properties
    kinds = {(use.struct, use.name): use.kind[:2] for use in uses}
    return {
        "kinds": [kinds[varied.holder, varied.name] for varied in trial.properties],
        "inert": [index for index, varied in enumerate(trial.properties) if varied.is_inert],
        "has_feature": trial.feature is not None,
    }


def with_side_effects(subject: str, folder: str) -> dict[str, object]:
    """Return the `indices` of the switches and menus that pictures cannot prove safe.

    A render builds its dependency graph from the values at the playhead, and whether a missing relation shows depends on
    the order of evaluation. A menu that converts other properties converts those that were saved at the playhead.
    """
    properties = _build(subject, folder).properties
    choices = [(index, varied) for index, varied in enumerate(properties) if _choices(varied)]
    return {"indices": [index for index, varied in choices if _converts(varied) or _rewires(varied)]}


def _choices(varied: Varied) -> list[object]:
    """Return the values of a switch or a menu. The list is empty for any other property."""
    about = varied.holder.bl_rna.properties.get(varied.name)
    if about is None or about.type not in ("ENUM", "BOOLEAN") or getattr(about, "is_array", False):
        return []
    return list(about.enum_items.keys()) if about.type == "ENUM" else [False, True]


def _each_choice(varied: Varied) -> Iterator[object]:
    """Give a property each of its values in turn, and then the one that it had."""
    before = getattr(varied.holder, varied.name)
    for value in (*_choices(varied), before):
        with suppress(TypeError):  # the menu does not offer it here
            setattr(varied.holder, varied.name, value)
        yield value


def _converts(varied: Varied) -> bool:
    """Whether the other properties of its struct differ after it has had its other values."""

    def numbers() -> list[list[float]]:
        return [_values(other)[0] for other in stage.every(varied.holder)]

    before = numbers()
    after = [numbers() for _ in _each_choice(varied)]
    return after[-1] != before


def _rewires(varied: Varied) -> bool:
    """Whether a setting of a modifier or a constraint changes the dependency graph."""
    holder = varied.holder
    if not isinstance(holder, (bpy.types.Modifier, bpy.types.Constraint)):
        return False
    _fill_pointers(holder)
    graphs = set()
    for _ in _each_choice(varied):
        layer = scene().view_layers[0]
        layer.update()
        layer.depsgraph.debug_tag_update()
        layer.update()
        graphs.add(layer.depsgraph.debug_stats())
    return len(graphs) > 1 or _asks_for_new_graph(varied)


def _asks_for_new_graph(varied: Varied) -> bool:
    """A graph also records which extra data each object must compute, and that does not change its size."""
    with tempfile.TemporaryFile() as log:
        with _product("playhead.cycles").output_in(log):
            bpy.app.debug_depsgraph_tag = True
            setattr(varied.holder, varied.name, getattr(varied.holder, varied.name))
            bpy.app.debug_depsgraph_tag = False
        log.seek(0)
        return b"relations for update" in log.read()


def _fill_pointers(holder: Any) -> None:
    """Blender adds no relation for an empty pointer."""
    for about in holder.bl_rna.properties:
        if about.type != "POINTER" or about.is_readonly or getattr(holder, about.identifier):
            continue
        if about.fixed_type.identifier == "Object":
            setattr(holder, about.identifier, stage.place("Pointed at"))
        elif about.fixed_type.identifier == "Texture":
            setattr(holder, about.identifier, bpy.data.textures.new("Pointed at", "CLOUDS"))


def render_properties(
    subject: str, folder: str, way: str, animated: list[int], frames: list[list[int]]
) -> dict[str, object]:
    """`animated` has the indices of the properties. Returns the digests of the `frames` for each playhead."""
    _animate(_build(subject, folder), animated, way)
    return {"pictures": _render_from(Shot(Path(folder)), dict(zip(_PLAYHEADS, frames, strict=False)))}


def render_feature(subject: str, folder: str, has_cuts: bool, is_control: bool) -> dict[str, object]:
    """Return the `pictures` for each playhead while all objects move, and the `kinds` that they try."""
    trial = _build(subject, folder)
    _move_everything()
    if has_cuts:
        for frame, name in ((1, "Front"), (3, "Side")):
            scene().timeline_markers.new(name, frame=frame).camera = bpy.data.objects[name]
    if trial.after_keys:
        trial.after_keys()
    uses = _product("playhead.uses").SceneAnimation(scene()).uses()
    is_variable = isinstance(trial.feature, bpy.types.DriverVariable)
    kinds = [
        _entry(use)
        for use in uses
        if (use.struct == trial.feature and not use.name) or (is_variable and use.kind.way.value == "read")
    ]
    if is_control:
        _switch_off(trial)
    playheads = _FEATURE_PLAYHEADS[:1] if is_control else _FEATURE_PLAYHEADS
    pictures = _render_from(Shot(Path(folder)), dict.fromkeys(playheads, _FEATURE_FRAMES))
    return {"kinds": kinds, "pictures": pictures}


def _entry(use: Any) -> list[str]:
    return [use.kind.holder, use.kind.name, use.kind.way.value]


def _switch_off(trial: Trial) -> None:
    feature = trial.feature
    if trial.switch_off:
        trial.switch_off()
    elif isinstance(feature, bpy.types.Node):
        feature.id_data.nodes.remove(feature)
    elif hasattr(feature, "show_render"):
        feature.show_render = False
    else:
        feature.mute = True


def _move_everything() -> None:
    for number, thing in enumerate(scene().objects, 1):
        if thing.name == "Gauge":
            continue
        step = 0.1 + 0.03 * number
        for holder in (thing, *(thing.pose.bones if thing.pose else ())):
            for name in ("location", "rotation_euler"):
                start = getattr(holder, name)[:]
                share = 0.2 if thing.type == "CAMERA" else 1
                key(holder, name, {1: start, 5: [part + step * share for part in start]})
        if thing.type == "CAMERA":
            key(thing.data, "lens", {1: 50, 5: 45})
        if thing.type == "MESH" and thing.data.vertices and not thing.data.shape_keys:
            key(shape_key(thing), "value", {1: 0, 5: 0.5})


def _animate(trial: Trial, indices: Iterable[int], way: str) -> None:
    clock = stage.place("Clock")
    if way in ("driven", "relayed"):
        clock.driver_add("location", 0).driver.expression = _LATE_FRAME
    gauge = bpy.data.objects["Gauge"].driver_add("rotation_euler", 2)
    gauge.driver.type, rest = "SUM", 0.0
    for index in indices:
        varied = trial.properties[index]
        plain, other = _values(varied)
        own_frame = PLAIN_FRAME + 1 + index
        for curve, before, after in zip(_curves(varied, way, clock), plain, other, strict=True):
            steps = {1: before, 2: after, PLAIN_FRAME: before, own_frame: after, own_frame + 1: before}
            _set_steps(curve, steps)
        if way in ("read", "relayed"):
            suffix = "[0]" if len(plain) > 1 else ""
            add_variable(gauge.driver, id=varied.holder.id_data, data_path=_path(varied) + suffix)
            rest += plain[0]
    _set_steps(gauge, {})
    gauge.modifiers.new("GENERATOR").coefficients = -rest, 1


def _path(varied: Varied) -> str:
    holder, name = varied.holder, varied.name
    if holder == scene().view_settings:  # Blender 4.4 cannot name their path
        return f"view_settings.{name}"
    if not name.startswith("["):
        return str(holder.path_from_id(name))
    return name if holder == holder.id_data else f"{holder.path_from_id()}{name}"


def _curves(varied: Varied, way: str, clock: Any) -> list[Any]:
    """Add a curve for each component. That of a driver maps the frame number to the value."""
    block, path = varied.holder.id_data, _path(varied)
    if way in ("keyed", "read"):
        block.keyframe_insert(path, frame=1)
        return [curve for curve in _product("overrides").curves(block) if curve.data_path == path]
    added = block.driver_add(path)
    curves = added if isinstance(added, list) else [added]
    for driver in (curve.driver for curve in curves):
        if way == "timed":
            driver.expression = _LATE_FRAME
        else:
            driver.type = "SUM"
            add_variable(driver, id=clock, data_path="location[0]")
    return curves


def _set_steps(curve: Any, steps: dict[int, float]) -> None:
    for modifier in list(curve.modifiers):
        curve.modifiers.remove(modifier)
    curve.keyframe_points.clear()
    curve.extrapolation = "CONSTANT"
    for frame, value in steps.items():
        curve.keyframe_points.insert(frame, value).interpolation = "CONSTANT"


def _values(varied: Varied) -> tuple[list[float], list[float]]:
    """Return the numbers that a property has, and others that are within its usual range."""
    value = varied.holder.path_resolve(varied.name)
    about = varied.holder.bl_rna.properties.get(varied.name)
    if isinstance(value, str):
        items = about.enum_items
        at = items.find(value)
        return [items[at].value], [items[(at + 1) % len(items)].value]
    plain = list(value) if hasattr(value, "__len__") else [value]
    if varied.other is not None:
        return plain, [varied.other]
    low, high = getattr(about, "soft_min", -1e9), getattr(about, "soft_max", 1e9)
    return plain, [_other(part, index, low, high) for index, part in enumerate(plain)]


def _other(value: float, index: int, low: float, high: float) -> float:
    if isinstance(value, bool):
        return not value
    step = max(1, abs(value) // 2) if isinstance(value, int) else 0.3 * max(1, abs(value)) * (1 + index / 4)
    return value + step if value + step <= high else max(low, value - step)


def _render_from(shot: Shot, frames_by_playhead: Mapping[int, Iterable[int]]) -> list[list[str]]:
    for playhead in frames_by_playhead:
        scene().frame_set(playhead)
        shot.save(f"{playhead}.blend")
    pictures = []
    for playhead, frames in frames_by_playhead.items():
        shot.open(f"{playhead}.blend")
        pictures.append([_render(frame) for frame in frames])
    return pictures


def _render(frame: int) -> str:
    """As on the farm, each frame is an animation of its own, and the playhead stays where it is."""
    scene().frame_start = scene().frame_end = frame
    bpy.ops.render.render(animation=True)
    file = Path(scene().render.frame_path(frame=frame))
    digest = sha256(file.read_bytes()).hexdigest()[:16]
    file.unlink()
    return digest
