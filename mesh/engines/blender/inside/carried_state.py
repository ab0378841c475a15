"""Finds what makes a frame depend on the frames that were rendered before it, other than simulations.

`frame_start.py` reproduces some of this state. `../carried_state.py` decides what a job does about the rest.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise
from typing import Any, NamedTuple

import bpy

from .compositor_inputs import node_label, node_reads_camera
from .datablocks import animated_blocks, rendered_layers
from .driver_failures import may_fail, reads_camera
from .frame_start import camera_at, switched_late
from .identity import active_cameras
from .names import names
from .outputs import compositing_nodes, file_outputs, files_of, frame_path, shown_in
from .pieces import scenes_of
from .playhead.cycles import build_missing_graphs
from .playhead.reach import early_blocks, read_by_early_drivers
from .usage import RenderUsage

_BONE_PATH = re.compile(r'pose\.bones\["(?:[^"\\]|\\.)*"\]')
_EVALUATED_POSE = re.compile(r"matrix(?!_basis)|head|tail")
_EVALUATED_SELF = re.compile(rf"\bself\b.*\.({_EVALUATED_POSE.pattern}|dimensions)")
_CHANNELS = {"LOC": "location", "ROT": "rotation", "SCA": "scale"}
_FRAME_HANDLER = re.compile(r"\b(frame_change_(pre|post)|render_(pre|post|write))\b")
_FRAME_NUMBER = re.compile(r"[\d#]*(\.\w+)?$")


class _PoseMemory(NamedTuple):
    name: str
    accumulates: bool = False
    """Whether it builds on its own result. It then changes with every render, even without Persistent Data."""


class _OwnRead(NamedTuple):
    bone: str
    """The start of the paths of the bone's properties. It is empty for the object."""
    channel: str
    """The start of the names of the properties that the value follows from."""
    axis: int | None
    is_evaluated: bool
    """Whether it comes from the evaluated transform, and not from the properties themselves."""


def written_sequences(scene: Any) -> set[str]:
    """Return the paths that a render writes, without frame numbers. Call this before the output is redirected."""
    paths = [path for node in file_outputs(scene) for path, _ in files_of(node)]
    if not scene.render.is_movie_format:
        paths.append(frame_path(scene, 1))
    return {_stem(bpy.path.abspath(path)) for path in paths}


def carried_state(scene: Any, usage: RenderUsage, written: set[str]) -> dict[str, object]:
    """Return the `CarriedState` of `../carried_state.py`."""
    shown = scenes_of(scene)
    with suppress(RuntimeError):  # the job reports why it cannot be rendered
        build_missing_graphs(scene)  # `../carried_state.py` looks for their cycles in the log
    with_cuts = [shot for shot in shown_in(scene) if _has_cuts(shot, in_strip=shot != scene)]
    readers = dict(reader for shot in with_cuts for reader in _camera_readers(shot))
    switched = switched_late(scene, in_strip=False)
    poses = usage.rendered(_poses_with_memory)
    unrepeatable = {pose.name for pose in poses if pose.accumulates}
    unrepeatable.update(usage.rendered(lambda: _sequences_among(written)))
    for shot in shown:
        unrepeatable.update(_scene_drivers_with_memory(shot), _random_strokes(shot))
    return {
        "has_cuts": bool(with_cuts),
        "reads_camera": bool(readers),
        "late_readers": sorted(reader for reader, is_late in readers.items() if is_late),
        "frames_after_cuts": sorted({frame for shot in switched for frame in _frames_after_cuts(scene, shot)})
        if any(readers.values())
        else [],
        "starts_with_other_camera": any(
            shot.camera != camera_at(shot, scene.frame_start) for shot in switched
        ),
        "has_fallible_drivers": any(
            may_fail(curve.driver) or (with_cuts and reads_camera(curve.driver)) for _, curve in _drivers()
        ),
        "in_kept_data": sorted({pose.name for pose in poses}),
        "keeps_data": any(shot.render.use_persistent_data for shot in shown),
        "unrepeatable": sorted(unrepeatable),
        "has_frame_handlers": _has_frame_handlers(),
    }


def _has_cuts(scene: Any, *, in_strip: bool) -> bool:
    return any(len(active_cameras(switched)) > 1 for switched in switched_late(scene, in_strip=in_strip))


def _frames_after_cuts(scene: Any, switched: Any) -> Iterator[int]:
    frames = range(scene.frame_start, scene.frame_end + 1, scene.frame_step)
    cameras = ((frame, camera_at(switched, frame)) for frame in frames)
    return (frame for (_, before), (frame, camera) in pairwise(cameras) if camera != before)


def _has_frame_handlers() -> bool:
    """The scan runs no scripts. A registered text may import its handler from another text."""
    texts = bpy.data.texts
    return any(text.use_module for text in texts) and any(
        _FRAME_HANDLER.search(text.as_string()) for text in texts
    )


def _drivers() -> Iterator[tuple[Any, Any]]:
    """Yield the F-curve of each driver, after the data-block that owns it."""
    for owner, block in animated_blocks():
        yield from ((owner, curve) for curve in block.animation_data.drivers if not curve.mute)


def _targets(curve: Any) -> Iterator[tuple[Any, Any]]:
    return ((variable, target) for variable in curve.driver.variables for target in variable.targets)


def _camera_readers(scene: Any) -> Iterator[tuple[str, bool]]:
    """Yield what reads the active camera before some version of Blender has switched it, and whether this version does."""
    for node in compositing_nodes(scene):
        if node_reads_camera(node) and any(socket.is_linked for socket in node.outputs):
            yield f"the compositor node {node_label(node)}", bpy.app.version < (5, 1)
    early = early_blocks(scene)
    read = read_by_early_drivers(scene)
    for owner, curve in _drivers():
        if (curve.id_data in early or owner in read) and reads_camera(curve.driver):
            yield _driver_label(curve), curve.id_data == scene or bpy.app.version < (5, 2)
    for tree in (block for block in read if isinstance(block, bpy.types.GeometryNodeTree)):
        if any(node.bl_idname == "GeometryNodeInputActiveCamera" for node in tree.nodes):
            yield f"the Active Camera node in {tree.name!r}", bpy.app.version < (5, 2)


def _driver_label(curve: Any) -> str:
    return f"the driver of {curve.data_path} in {curve.id_data.name!r}"


def _poses_with_memory() -> Iterator[tuple[Any, _PoseMemory]]:
    """Yield the objects that start from their last pose or transform, although Blender reports no dependency cycle."""
    for thing in bpy.data.objects:
        if thing.pose and _simulates_ik(thing.pose):
            yield thing, _PoseMemory(f"the iTaSC simulation of {thing.name!r}")
        curves = [curve for curve in getattr(thing.animation_data, "drivers", ()) if not curve.mute]
        driven = [(curve.data_path.removeprefix("delta_"), curve.array_index) for curve in curves]
        for curve in curves:
            for read in _own_reads(thing, curve):
                accumulates = any(
                    path.startswith(read.bone + read.channel) and read.axis in (None, index)
                    for path, index in driven
                )
                if read.is_evaluated or accumulates:
                    name = (
                        f"a driver in {thing.name!r} that reads its own {'bone' if read.bone else 'object'}"
                    )
                    yield thing, _PoseMemory(name, accumulates)


def _simulates_ik(pose: Any) -> bool:
    has_ik = any(constraint.type == "IK" for bone in pose.bones for constraint in bone.constraints)
    return bool(has_ik and pose.ik_solver == "ITASC" and pose.ik_param.mode == "SIMULATION")


def _own_reads(thing: Any, curve: Any) -> Iterator[_OwnRead]:
    """Yield what a driver reads of the transform of its own object or bone.

    Blender runs the driver before it evaluates that transform, so the result is the previous one.
    """
    own_bone = f"{match[0]}." if (match := _BONE_PATH.match(curve.data_path)) else ""
    if curve.driver.use_self and _EVALUATED_SELF.search(curve.driver.expression):
        yield _OwnRead(own_bone, "matrix", None, is_evaluated=True)
    for variable, target in _targets(curve):
        if target.id != thing or variable.type == "CONTEXT_PROP":
            continue
        if variable.type == "SINGLE_PROP":  # for the matrix of an object, Blender does report a cycle
            path = target.data_path
            if own_bone and path.startswith(own_bone) and _EVALUATED_POSE.match(path, len(own_bone)):
                yield _OwnRead(own_bone, "", None, is_evaluated=True)
        elif (bone := _bone_path(target)) in ("", own_bone):
            if variable.type == "TRANSFORMS":
                is_evaluated = target.transform_space != "TRANSFORM_SPACE"
                yield _OwnRead(bone, _CHANNELS[target.transform_type[:3]], _axis_of(target), is_evaluated)
            else:
                yield _OwnRead(bone, _CHANNELS[variable.type[:3]], None, is_evaluated=True)


def _bone_path(target: Any) -> str:
    """Blender reads the object itself if it has no bone of that name."""
    bone = target.id.pose.bones.get(target.bone_target) if target.id.pose else None
    return f"{bone.path_from_id()}." if bone else ""


def _axis_of(target: Any) -> int | None:
    """Return the only axis that a Transform Channel variable depends on. Rotations and world space mix the axes."""
    kind, _, axis = target.transform_type.partition("_")
    is_mixed = kind == "ROT" or axis == "AVG" or target.transform_space == "WORLD_SPACE"
    return None if is_mixed else "XYZ".index(axis)


def _scene_drivers_with_memory(scene: Any) -> Iterator[str]:
    """A render runs a scene's own drivers in the order of their list, and never runs one again that has failed."""
    curves = [curve for _, curve in _drivers() if curve.id_data == scene]
    for index, curve in enumerate(curves):
        own = (
            target
            for variable, target in _targets(curve)
            if target.id == scene or variable.type == "CONTEXT_PROP"
        )
        read = {re.sub(r"\[\d+\]$", "", target.data_path) for target in own}
        if any(later.data_path in read for later in curves[index:]):
            yield f"{_driver_label(curve)}, which reads a value of the previous frame"
        elif may_fail(curve.driver):
            yield f"{_driver_label(curve)}, which Blender disables for the following frames if it fails"


def _random_strokes(scene: Any) -> Iterator[str]:
    """These Freestyle modifiers continue one sequence of random numbers through all frames."""
    layers = [layer for layer in rendered_layers(scene) if scene.render.use_freestyle and layer.use_freestyle]
    linesets = (lines for layer in layers for lines in layer.freestyle_settings.linesets if lines.show_render)
    for style in filter(None, (lineset.linestyle for lineset in linesets)):
        for modifier in style.geometry_modifiers:
            is_random = getattr(modifier, "use_pure_random", False) or getattr(modifier, "seed", 0) < 0
            if modifier.use and is_random:
                yield f"the random noise of the line style {style.name!r}"


def _sequences_among(written: set[str]) -> Iterator[tuple[Any, str]]:
    for name in names():
        if name.kind == "sequence" and name.owner and _stem(name.path) in written:
            yield name.owner, f"the image sequence {name.owner.name!r}, which the render also writes"


def _stem(path: str) -> str:
    return os.path.normcase(os.path.normpath(_FRAME_NUMBER.sub("", path, count=1)))
