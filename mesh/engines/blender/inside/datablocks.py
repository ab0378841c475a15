"""Walks through the node trees, strips, modifiers and point caches of the open .blend."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

import bpy

from .overrides import curves, is_animated


def node_trees() -> Iterator[tuple[Any, Any]]:
    """Yield each node tree, after the data-block that owns it."""
    data = bpy.data
    yield from ((group, group) for group in data.node_groups)
    for owner in (*data.materials, *data.lights, *data.worlds, *data.scenes, *data.linestyles):
        if getattr(owner, "node_tree", None):
            yield owner, owner.node_tree


def rendered_layers(scene: Any) -> list[Any]:
    """Return the view layers that a scene renders in at least some frames."""
    return [layer for layer in scene.view_layers if layer.use or is_animated(layer, "use")]


def strips(scene: Any) -> list[Any]:
    """Return the strips that can contribute to the scene's frames, including those inside meta strips."""
    return may_show(scene, all_strips(scene))


def all_strips(scene: Any) -> list[Any]:
    """Like `strips`, but including those that are always muted."""
    return editor_strips(scene) if scene.render.use_sequencer else []


def editor_strips(scene: Any) -> list[Any]:
    """Like `all_strips`, even if the scene's sequencer is turned off. Blender 4.4 renamed the collection."""
    editor = scene.sequence_editor
    if not editor:
        return []
    return list(editor.strips_all if hasattr(editor, "strips_all") else editor.sequences_all)


def may_show(scene: Any, among: list[Any]) -> list[Any]:
    """Return the strips that are not muted, or whose muting is animated."""
    animated = {curve.data_path for curve in curves(scene)} if among else set()
    return [strip for strip in among if not strip.mute or strip.path_from_id("mute") in animated]


def all_point_caches() -> Iterator[tuple[Any, Any]]:
    """Yield each cache of cloth, soft bodies, particles, dynamic paint and rigid bodies, after its data-block."""
    for thing in bpy.data.objects:
        yield from ((thing, cache) for modifier in thing.modifiers for cache in _caches_of(modifier))
    yield from _rigid_caches()


def _rigid_caches() -> Iterator[tuple[Any, Any]]:
    for scene in bpy.data.scenes:
        if scene.rigidbody_world and scene.rigidbody_world.point_cache:
            yield scene, scene.rigidbody_world.point_cache


def _caches_of(modifier: Any) -> Iterator[Any]:
    if modifier.type in ("CLOTH", "SOFT_BODY"):
        yield modifier.point_cache
    elif modifier.type == "DYNAMIC_PAINT" and modifier.canvas_settings:
        yield from (surface.point_cache for surface in modifier.canvas_settings.canvas_surfaces)
    elif modifier.type == "PARTICLE_SYSTEM":
        system = modifier.particle_system
        if system.settings.type == "EMITTER" or system.use_hair_dynamics:
            yield system.point_cache


def animated_blocks() -> Iterator[tuple[Any, Any]]:
    """Yield each data-block that has animation data, after its owner. Only an embedded node tree has another owner."""
    data = bpy.data
    for kind in (one.identifier for one in data.bl_rna.properties if one.type == "COLLECTION"):
        for owner in getattr(data, kind) if kind != "all_ids" else ():
            for block in (owner, getattr(owner, "node_tree", None)):
                if getattr(block, "animation_data", None):
                    yield owner, block


def drivers() -> Iterator[tuple[Any, Any]]:
    """Yield every driver in the file, after the data-block that has it."""
    return ((block, curve.driver) for _, block in animated_blocks() for curve in block.animation_data.drivers)


def references(counts: Callable[[Any, Any], bool] = lambda _user, _block: True) -> dict[Any, list[Any]]:
    """Return the data-blocks that each data-block refers to."""
    found: dict[Any, list[Any]] = {}
    for block, users in bpy.data.user_map().items():
        for user in users:
            if counts(user, block):
                found.setdefault(user, []).append(block)
    for text in bpy.data.curves:  # an object font finds its glyphs by their names
        if family := getattr(text, "family", ""):
            found.setdefault(text, []).extend(
                thing for thing in bpy.data.objects if thing.name.startswith(family)
            )
    return found


def reachable(starts: Iterable[Any], edges: Mapping[Any, Sequence[Any]]) -> set[Any]:
    """Return `starts` and everything that the edges lead to from there."""
    seen, pending = set(), list(starts)
    while pending:
        if (one := pending.pop()) not in seen:
            seen.add(one)
            pending += edges.get(one, ())
    return seen


def grease_pencils(scene: Any) -> set[Any]:
    """Return the Grease Pencil objects that a scene may show, also as instances or in a background scene."""
    drawings = {thing for thing in bpy.data.objects if thing.type in ("GPENCIL", "GREASEPENCIL")}

    def may_draw(user: Any, block: Any) -> bool:
        return not isinstance(block, bpy.types.Scene) or block == getattr(user, "background_set", None)

    return drawings and drawings & reachable([scene, *scene.objects], references(may_draw))
