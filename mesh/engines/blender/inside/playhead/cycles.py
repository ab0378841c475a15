"""Asks Blender for dependency cycles. Within a cycle, it starts from the values that were saved at the playhead."""

from __future__ import annotations

import ctypes
import os
import re
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from graphlib import CycleError, TopologicalSorter
from typing import IO, Any

import bpy

from ..datablocks import drivers, reachable, rendered_layers
from ..pieces import scenes_of
from ..sim_graph import with_render_graph
from ..sim_viewport import layer_objects
from .kinds import is_force_field
from .reach import dependencies, with_backgrounds

_CYCLE = re.compile(r"Dependency cycle detected:?[\s|]*(?:OB(?P<object>[^/\n]+)/)?")


def find_cycle(scene: Any) -> str:
    """Describe a cycle, or return an empty string. Raises RuntimeError if Blender cannot render the scene."""
    with tempfile.TemporaryFile(dir=bpy.app.tempdir) as log:
        with output_in(log):
            opened = bpy.context.view_layer
            opened.update()  # which creates its graph
            opened.depsgraph.debug_tag_update()
            opened.update()
            build_missing_graphs(scene)
        log.seek(0)
        found = _CYCLE.search(log.read().decode(errors="replace"))
    if found is None:
        return ""
    return f"the dependency cycle of {found['object']}" if found["object"] else "a dependency cycle"


def build_missing_graphs(scene: Any) -> None:
    """Make Blender print the cycles of a render that the viewport's graph lacks. Raises RuntimeError.

    Blender prints cycles as it builds a graph. That costs an evaluation of the scene, so a view layer gets one only if
    it needs something that the viewport does not have, and that can be part of a cycle.
    """
    opened = bpy.context.view_layer.depsgraph
    for shown in scenes_of(scene):
        for layer in rendered_layers(shown):
            if _may_hide_cycle(opened, _members(shown, layer)):
                with_render_graph(shown, layer, lambda _graph: None)


def _members(scene: Any, layer: Any) -> list[Any]:
    """Return the data-blocks from which Blender builds the graph of a view layer."""
    _, *backgrounds = scenes = with_backgrounds(scene)
    return [
        *scenes,
        *layer_objects(layer.layer_collection, "hide_render"),
        *(thing for background in backgrounds for thing in background.objects),
    ]


def _may_hide_cycle(graph: Any, members: list[Any]) -> bool:
    missing = [block for block in members if not _is_in(graph, block)]
    if not missing:
        return False
    needs = dependencies()
    # The graph has a visible collection without its hidden objects, so a cycle can pass through it.
    unseen = {
        block
        for block in reachable(missing, needs)
        if isinstance(block, bpy.types.Collection) or not _is_in(graph, block)
    }
    driven = {block for block, driver in drivers() if driver.variables}
    return (
        any(not driven.isdisjoint((block, getattr(block, "node_tree", None))) for block in unseen)
        or any(map(_acts_without_pointer, unseen))
        or _has_loop({block: unseen.intersection(needs.get(block, ())) for block in unseen})
    )


def _acts_without_pointer(block: Any) -> bool:
    """Bones, force fields and colliders need no pointer to what they affect."""
    if not isinstance(block, bpy.types.Object):
        return False
    is_collider = any(modifier.type == "COLLISION" for modifier in block.modifiers)
    return bool(block.pose or is_force_field(block) or is_collider)


def _has_loop(pointers: dict[Any, set[Any]]) -> bool:
    try:
        TopologicalSorter(pointers).prepare()
    except CycleError:
        return True
    return False


def _is_in(graph: Any, block: Any) -> bool:
    return bool(graph and block.evaluated_get(graph).is_evaluated)


@contextmanager
def output_in(log: IO[bytes]) -> Iterator[None]:
    """Blender reports a cycle only by printing it. Its versions differ in which stream they use."""
    flush = ctypes.CDLL("ucrtbase" if sys.platform == "win32" else None).fflush
    flush(None)
    with ExitStack() as undo:
        for stream in (1, 2):
            before = os.dup(stream)
            undo.callback(os.close, before)
            undo.callback(os.dup2, before, stream)
            os.dup2(log.fileno(), stream)
        undo.callback(flush, None)
        yield
