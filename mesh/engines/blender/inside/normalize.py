"""Saves copies of a file in which the playhead has left no trace, so that two versions can be compared by their digests.

Blender saves every animated or driven value, and all that follows from it, as it is at the playhead.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Iterator
from functools import cache
from typing import Any

import bpy

from .datablocks import all_point_caches, animated_blocks, drivers
from .disk import fold
from .machine import graphics_name
from .mirror import open_at_home, restore_written_paths
from .names import Name, computes_paths, names
from .outputs import file_outputs
from .playhead.dependence import Dependence, find_dependence, playhead_state
from .relocate import open_untouched
from .settle import scene_called


def save_at(
    file: str, mapped: dict[str, str], libraries: list[str], scene: str, frame: int, copy: str
) -> Dependence:
    """`libraries` are the paths of those that the job has. Raises RuntimeError."""
    links = open_at_home(file, mapped)
    uploaded = {fold(os.path.basename(path)) for path in libraries}
    for library in bpy.data.libraries:
        if library.is_missing and fold(os.path.basename(Name(library, "filepath").path)) in uploaded:
            raise RuntimeError(f"the copy would lack what depends on {library.filepath}")
    restore_written_paths(links)
    chosen = bpy.data.scenes[scene, None]
    _save(chosen, frame, copy)
    return find_dependence(chosen)


def save_without_keys(
    file: str, root: str, absolute: bool, scene: str, frame: int, copy: str
) -> dict[str, object]:
    """Save a job's file with one fixed key in each curve of its plain actions. Raises RuntimeError.

    Returns the names of those `actions`, the paths of the `libraries`, the `Dependence` on the playhead and the
    `playhead_state`, or else an `obstacle`.
    """
    open_untouched(file, root, absolute=absolute)
    if computes_paths():  # a copied frame would not look for a file that has appeared since
        return {"obstacle": "an Import node computes its path"}
    chosen = scene_called(scene)
    state = playhead_state(chosen)  # before the keys are replaced
    actions = plain_actions()
    for curve in (curve for action in actions for curve in keyed_curves(action)):
        curve.keyframe_points.clear()
        # A size or a step of 0 could take Blender very long. What the viewport hides is not evaluated.
        curve.keyframe_points.insert(frame, 0.0 if curve.data_path == "hide_viewport" else 1.0)
    read = {block.library for block in bpy.data.user_map() if _is_read_from_library(block)}
    libraries = [name.path for name in names() if name.holder in read]
    for library in bpy.data.libraries:
        library.filepath = library.filepath.removeprefix(root)  # each job has another
    if not any(file_outputs(chosen)):
        chosen.render.filepath = ""  # it names no file of a job
    _save(chosen, frame, copy)
    return {
        "actions": [action.name for action in actions],
        "libraries": libraries,
        "playhead_state": state,
        **find_dependence(chosen),
    }


def _is_read_from_library(block: Any) -> bool:
    """Since Blender 5.0, linked data can be packed into the file that links them."""
    return bool(block.library) and not (block.is_missing or getattr(block, "is_linked_packed", False))


@cache
def graphics_driver() -> str:
    """Return the name of the card that Eevee and Workbench render on. This closes the open file."""
    bpy.ops.wm.read_homefile(use_factory_startup=True)
    return graphics_name()


def _save(scene: Any, frame: int, copy: str) -> None:
    # Hair records where the playhead was, and playing fills the caches of simulations that the farm bakes again anyway.
    with_hair = (thing for thing in scene.objects if thing.particle_systems)
    for owner in {*with_hair, *(owner for owner, points in all_point_caches() if not points.is_baked)}:
        owner.update_tag()
    scene.frame_set(frame, subframe=scene.frame_subframe)
    bpy.data.use_autopack = False
    settings = bpy.context.preferences.filepaths
    settings.save_version = 0
    settings.file_preview_type = "NONE"
    bpy.ops.wm.save_as_mainfile(filepath=copy, copy=True, compress=False, relative_remap=False)


def plain_actions() -> list[Any]:
    """Return the file's own actions that are evaluated only at the scene's time. Blender counts all other uses too."""
    uses: Counter[Any] = Counter()
    for animation in {block.animation_data for _, block in animated_blocks()}:
        tracks = animation.nla_tracks
        if not (animation.use_tweak_mode or any(track.is_solo or not track.mute for track in tracks)):
            uses.update([animation.action, *(strip.action for track in tracks for strip in track.strips)])
    read = {
        target.id for _, driver in drivers() for variable in driver.variables for target in variable.targets
    }
    return [
        action
        for action in bpy.data.actions
        if not (action.library or action.override_library or action in read)
        if uses[action] == action.users - action.use_fake_user
    ]


def keyed_curves(action: Any) -> Iterator[Any]:
    """Yield the curves that have keyframes, of all its slots."""
    layers = getattr(action, "layers", ())
    bags = [bag for layer in layers for strip in layer.strips for bag in strip.channelbags]
    for holder in bags if layers else [action]:
        yield from (curve for curve in getattr(holder, "fcurves", ()) if curve.keyframe_points)
