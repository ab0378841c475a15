"""Looks through a .blend before it is sent: what it would render, and what would go wrong."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import nullcontext
from typing import Any

import bpy

from . import addons
from .animation import unresolved_paths
from .bakes import missing_bakes
from .datablocks import drivers, grease_pencils, node_trees, strips
from .files import Scan
from .frame_shape import file_size, garbles_strips, main_files
from .live_scene import inspect_live
from .machine import device_of, of_cycles
from .outputs import compositing_nodes, node_files, output_notes, output_path, redirect
from .overrides import contested, is_animated
from .pieces import about, kept_whole_by, scenes_of
from .request_checks import against_layers, against_size, empty_layers
from .reuse.limits import obstacles
from .samples import inspect_sums
from .sequencer import is_sequence, shot_of
from .settle import (
    check_camera,
    generates_mipmaps,
    knows_format,
    open_file,
    saves_output,
    scene_called,
    settle,
    size_of,
    write_images,
)
from .sim_graph import needed
from .sim_limits import bake_facts, listing_saved
from .styles import style_modules
from .timing import frames_ahead, timing
from .unkeyed import SavedValues
from .view_table import bake_view, describe_view  # noqa: F401 - `bake_view` is called by name
from .volumes import map_prefixes

_IGNORED_LIVE = {
    "problems": [],
    "moved": {},
    "beside": [],
    "empty_layers": [],
    "stamps_path": False,
    "draws": False,
}
"""A live view needs no camera, and has no compositor or output files."""


def look(
    file: str,
    wishes: dict[str, Any],
    mapped: dict[str, str] | None = None,
    mode: str | None = None,
    last_frame: int = 0,
    to_bake: bool = False,
) -> dict[str, object]:
    """Return the facts that a plan needs. `mode` is `progressive`, `live`, or None for an ordinary job.
    `last_frame` matters if it is after the scene's end. With `to_bake`, the simulations of the viewport count too.

    Raises RuntimeError if the file cannot be opened or lacks something that the options name.
    """
    saved = SavedValues()
    with saved.reading() if mode == "live" else nullcontext(), listing_saved() as in_file:
        open_file(file, scripts=False)  # whatever the job allows: this process may have no sandbox
    has_unkeyed = bool(saved.replaced())
    map_prefixes(mapped or {})
    scan = Scan()
    problems = [against_size(scene_called(wishes.get("scene", "")), wishes.get("size"))]
    as_saved = contested(scene_called(wishes.get("scene", "")))
    scene = settle(**wishes)
    if wishes.get("view_layers"):
        problems.append(against_layers(scene))
    renderers = {one.name: one.render.engine for one in scenes_of(scene)}
    of_addons = addons.renderers()
    moved, beside, output = {}, [], output_path(scene)
    name_notes = list(output_notes(scene))
    try:
        check_camera(scene)
    except RuntimeError as error:
        problems.append(str(error))
    try:
        moved = redirect(scene, "/")
        beside = [] if is_sequence(scene) else node_files(scene, "/")
    except RuntimeError as error:
        problems.append(str(error))
    unknown_format, unsaved = not knows_format(scene), not saves_output(scene)
    simulations = needed(scene, with_viewport=to_bake)
    used, unbaked = [*simulations.rendered, *simulations.feeding], simulations.unbaked
    plays_more = any(one.first < scene.frame_start or frames_ahead(scene) > 0 for one in unbaked)
    corrected = unknown_format or unsaved or plays_more or contested(scene) != as_saved
    movie = write_images(scene)
    whole = kept_whole_by(scene)
    facts = {
        "saved_by": list(bpy.data.version),
        "frames": [scene.frame_start, scene.frame_end, scene.frame_step],
        "frame": scene.frame_current,
        "size": size_of(scene),
        "file_size": file_size(scene),
        "garbles_strips": garbles_strips(scene),
        "pixel_aspect": scene.render.pixel_aspect_x / scene.render.pixel_aspect_y,
        "pictures": main_files(scene),
        "pieces": None if whole else about(shot_of(scene)),
        "whole": whole,
        "against_reuse": obstacles(scene),
        "movie": movie,
        "rate": scene.render.fps / scene.render.fps_base,
        "view": describe_view(scene),
        "scenes": [one.name for one in bpy.data.scenes],
        "unknown_format": unknown_format,
        "unsaved": unsaved,
        "corrected": corrected or generates_mipmaps() or len(getattr(scene, "compositor_effects", ())) > 1,
        "sound": any(strip.type == "SOUND" for strip in strips(scene))
        or any(thing.type == "SPEAKER" for thing in scene.objects),
        "output": output,
        "output_notes": name_notes,
        "moved": moved,
        "beside": beside,
        "problems": list(filter(None, problems)),
        "empty_layers": empty_layers(scene),
        "stamps_path": scene.render.use_stamp and scene.render.use_stamp_filename,
        "renderers": renderers,
        "addons_run_each_frame": addons.run_each_frame(),
        "addon_renderers": sorted(of_addons.keys() & renderers.values()),
        "unresolved": unresolved_paths(scene),
        "undefined": sorted(set(_undefined())),
        "draws": any(of_addons.get(renderer, renderer != "CYCLES") for renderer in renderers.values())
        or any(map(_has_grease_pencil, scenes_of(scene))),
        "denoises": any(map(_denoises, scenes_of(scene))),
        "flows": any(one.kind == "FLUID" for one in used),
        "gpu": "gpu" in map(device_of, of_cycles(scene)),
        "scripts": sorted(set(_blocked(scene))),
        "simulated": sorted({one.name for one in unbaked}),
        "scripts_may_show": sorted({one.name for one in simulations.unused})
        if addons.sources or any(text.use_module for text in bpy.data.texts)
        else [],
        "bakes": bake_facts(scene, simulations, last_frame, in_file),
        "missing_bakes": sorted(set(missing_bakes(simulations.with_bakes))),
        "timing": timing(scene),
        **scan.facts([one.settings for one in used]),
    }
    if mode == "live":
        return (
            facts
            | _IGNORED_LIVE
            | {"has_unkeyed": has_unkeyed}
            | {"sampling": inspect_live(scene), "denoises": scene.cycles.use_preview_denoising}
        )
    return facts | {"sampling": inspect_sums(scene)} if mode else facts


def _denoises(scene: Any) -> bool:
    """In its rendering, or in a node of the compositor."""
    return (scene.render.engine == "CYCLES" and scene.cycles.use_denoising) or any(
        node.type == "DENOISE" for node in compositing_nodes(scene)
    )


def _has_grease_pencil(scene: Any) -> bool:
    """Blender draws Grease Pencil objects with the graphics driver, even over a Cycles image."""
    return any(not one.hide_render or is_animated(one, "hide_render") for one in grease_pencils(scene))


def _undefined() -> Iterator[str]:
    """Yield the data-blocks with nodes that this Blender does not know."""
    for owner, tree in node_trees():
        if owner.users and any(node.bl_idname == "NodeUndefined" and not node.mute for node in tree.nodes):
            yield owner.name


def _blocked(scene: Any) -> Iterator[str]:
    """Texts that run as the file is opened or draw its lines, and drivers that are Python, without which things stand still."""
    yield from (f"the Freestyle module {name}" for one in scenes_of(scene) for name in style_modules(one))
    yield from (f"the text {text.name}" for text in bpy.data.texts if text.use_module)
    for owner, driver in drivers():
        if driver.type == "SCRIPTED" and not driver.is_simple_expression:
            yield f"{driver.expression} ({owner.name})"
