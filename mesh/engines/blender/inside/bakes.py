"""Finds Bake nodes and simulation zones in geometry nodes that have no baked data.

A file does not record whether a bake on disk was lost or deleted on purpose, so neither is a reason to refuse
the file.
"""

from __future__ import annotations

import ctypes
import os
from collections.abc import Iterable, Iterator
from typing import Any

import bpy

from .litter import is_litter
from .names import Name

_PACKED_AT = 48
"""The byte offset of the pointer to the packed data in a `NodesModifierBake`. The Python API does not
expose it."""
_KNOWN = (4, 3), (5, 4)
"""The first version that packs bakes, and the first for which `_PACKED_AT` has not been verified. From
that version on, a packed simulation is baked again."""


def missing_bakes(objects: Iterable[Any]) -> Iterator[str]:
    """Yield the name of each object that has a bake folder without baked data, together with that folder."""
    for thing in objects:
        for modifier in (one for one in thing.modifiers if one.show_render):
            for bake in getattr(modifier, "bakes", ()):
                node, folder = getattr(bake, "node", None), _folder_of(thing, modifier, bake)
                if folder and node and not node.mute and not has_data(thing, modifier, bake):
                    yield f"{thing.name} ({folder})"


def is_zone(bake: Any) -> bool:
    """Return whether a bake belongs to a simulation zone, and not to a Bake node."""
    return bool(getattr(bake, "node", None) and bake.node.bl_idname == "GeometryNodeSimulationOutput")


def has_data(thing: Any, modifier: Any, bake: Any) -> bool:
    return _is_packed(bake) or _has_files(_folder_of(thing, modifier, bake))


def _has_files(folder: str) -> bool:
    tables = os.path.join(folder, "meta")
    return bool(folder and os.path.isdir(tables) and not all(map(is_litter, os.listdir(tables))))


def _folder_of(thing: Any, modifier: Any, bake: Any) -> str:
    if bake.use_custom_path:
        return Name(bake, "directory", thing).path if bake.directory else ""
    if not modifier.bake_directory:
        return ""
    return os.path.join(Name(modifier, "bake_directory", thing).path, str(bake.bake_id))


def _is_packed(bake: Any) -> bool:
    is_known = _KNOWN[0] <= bpy.app.version < _KNOWN[1]
    return bool(is_known and ctypes.c_void_p.from_address(bake.as_pointer() + _PACKED_AT).value)
