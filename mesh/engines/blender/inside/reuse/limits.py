"""What reads the frame number without showing in any property, and what a fingerprint cannot compare."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

import bpy

from ..overrides import is_animated
from ..piece_versions import CUTS_BEFORE
from ..pieces import scenes_of
from ..sequencer import is_sequence

_CLOCK_NODES = re.compile(r"Time|StripInfo")
_CLOCK_OUTPUTS = ("Frame", "Seconds", "Time", "Age")
_OPAQUE_NODES = re.compile(r"Script|PointDensity|Import")
"""These read files or particles by themselves."""
_REPEATABLE_STAMPS = ("camera", "frame", "frame_range", "labels", "lens", "marker", "note", "scene", "time")


class NotComparable(Exception):
    """The frame has something whose changes would go unnoticed. The argument names it."""


def obstacles(scene: Any) -> list[str]:
    """Return what keeps all frames of a scene from being reused, as continuations of `because of `."""
    return list(dict.fromkeys(what for one in scenes_of(scene) for what in _obstacles(one)))


def _obstacles(scene: Any) -> Iterator[str]:
    is_cycles = scene.render.engine == "CYCLES"
    has = {
        "strips in the sequencer": is_sequence(scene),
        "the time limit in its sampling settings": is_cycles and _is_ever_set(scene.cycles, "time_limit"),
        # These depend on the timing of threads.
        "path guiding": is_cycles and _is_ever_set(scene.cycles, "use_guiding"),
        "the Render Time pass": is_cycles
        and any(_is_ever_set(layer.cycles, "pass_render_time") for layer in scene.view_layers),
        "Freestyle": _is_ever_set(scene.render, "use_freestyle"),
    }
    yield from (what for what, is_so in has.items() if is_so)
    for one in scene.render.bl_rna.properties if _is_ever_set(scene.render, "use_stamp") else ():
        prefix, _, field = one.identifier.partition("use_stamp_")
        if not prefix and field not in _REPEATABLE_STAMPS and _is_ever_set(scene.render, one.identifier):
            yield f"the {field.replace('_', ' ')} that is burnt into the image"


def _is_ever_set(holder: Any, name: str) -> bool:
    """The value is the one at the playhead, which says nothing about an animated setting."""
    return bool(getattr(holder, name, False)) or is_animated(holder, name)


def clock_readers(scene: Any) -> Iterator[str]:
    """Yield the settings of a scene that read the frame number."""
    if scene.cycles.use_animated_seed:
        yield "the animated seed"
    if scene.render.use_stamp:
        yield "the text that is burnt into the image"
    if bpy.app.version >= CUTS_BEFORE:
        yield "a feature of this new Blender"


def stamp_values(scene: Any) -> list[object]:
    """Return what only a burnt-in text shows of the scene."""
    if not scene.render.use_stamp:
        return []
    markers = [(one.name, one.frame) for one in scene.timeline_markers]
    return [scene.frame_start, scene.frame_end, markers, scene.render.stamp_note_text]


def has_implicit_input(tree: Any) -> bool:
    """Return whether an input of a node group has a default that may be the frame number."""
    items = tree.interface.items_tree if hasattr(tree, "interface") else ()
    return any(
        getattr(one, "default_input", "VALUE") not in ("VALUE", "UNIFORM_IMAGE_COORDINATES") for one in items
    )


def reads_clock(node: Any) -> bool:
    """Return whether a shader or compositor node reads the frame number. Raises NotComparable."""
    used = [socket.name for socket in node.outputs if socket.is_linked]
    if node.mute or not used or hasattr(node, "node_tree") or node.type == "GROUP_INPUT":
        return False
    if _OPAQUE_NODES.search(node.bl_idname):
        raise NotComparable(f"the {node.bl_label} node")
    return bool(_CLOCK_NODES.search(node.bl_idname)) or any(name in _CLOCK_OUTPUTS for name in used)
