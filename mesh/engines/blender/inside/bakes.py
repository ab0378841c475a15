"""Bake nodes and simulation zones of geometry nodes that have nothing baked.

A file does not say whether a bake on the disk was lost or deleted on purpose, so neither is a reason to refuse it.
"""

from __future__ import annotations

import ctypes
import os
from collections.abc import Iterator
from typing import Any

import bpy

from .datablocks import seen_modifiers
from .names import Name

_PACKED_AT = 48
"""Where a `NodesModifierBake` points to what is packed into the file, of which Python is told nothing."""
_KNOWN = (4, 3), (5, 4)
"""The first version that packs bakes, and the first in which nobody has looked for that place. There a packed simulation is played
by one node, which takes longer and gives the same."""


def missing_bakes() -> Iterator[str]:
    """Objects that name a folder for a bake which is not there, each with that folder."""
    return (f"{thing.name} ({folder})" for thing, _, folder in _empty() if folder)


def unbaked_zones() -> Iterator[str]:
    """Objects with a simulation zone that has to be played."""
    return (thing.name for thing, node, _ in _empty() if node.bl_idname == "GeometryNodeSimulationOutput")


def _empty() -> Iterator[tuple[Any, Any, str]]:
    """Each object, node, and the folder if one is named."""
    for thing, modifier in seen_modifiers():
        for bake in getattr(modifier, "bakes", ()):
            node = getattr(bake, "node", None)
            if node is None or node.mute or _is_packed(bake):
                continue
            if not _has_files(folder := _folder_of(thing, modifier, bake)):
                yield thing, node, folder


def is_zone(bake: Any) -> bool:
    """Return whether a bake belongs to a simulation zone, and not to a Bake node."""
    return bool(getattr(bake, "node", None) and bake.node.bl_idname == "GeometryNodeSimulationOutput")


def is_unbaked_zone(thing: Any, modifier: Any, bake: Any) -> bool:
    if not is_zone(bake) or bake.node.mute or _is_packed(bake):
        return False
    return not _has_files(_folder_of(thing, modifier, bake))


def _has_files(folder: str) -> bool:
    tables = os.path.join(folder, "meta")
    return bool(folder and os.path.isdir(tables) and os.listdir(tables))


def _folder_of(thing: Any, modifier: Any, bake: Any) -> str:
    if bake.use_custom_path:
        return Name(bake, "directory", thing).path if bake.directory else ""
    if not modifier.bake_directory:
        return ""
    return os.path.join(Name(modifier, "bake_directory", thing).path, str(bake.bake_id))


def _is_packed(bake: Any) -> bool:
    is_known = _KNOWN[0] <= bpy.app.version < _KNOWN[1]
    return bool(is_known and ctypes.c_void_p.from_address(bake.as_pointer() + _PACKED_AT).value)
