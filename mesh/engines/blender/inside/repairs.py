"""Reports the links to libraries that not every machine can follow as they are written. `../repairs.py` reads the result."""

from __future__ import annotations

import os
from collections.abc import Sequence

import bpy

from .library_links import LibraryLink
from .names import Name, names
from .volumes import mapping_for


def repairs_of(links: Sequence[LibraryLink]) -> list[dict[str, str]]:
    """Return a `LibraryRepair` for each such link of the open file."""
    repaired = [(kind, link) for link in links if (kind := _kind(link))]
    read = _read_libraries() if repaired else set()
    return [
        {"kind": kind, "library": os.path.basename(link.found), "written": link.written}
        for kind, link in repaired
        if link.found in read
    ]


def _kind(link: LibraryLink) -> str:
    if mapping_for(link.written):
        return "volume"
    if link.is_absolute and not link.leads_to(link.path, link.linked_by):
        return "drive"
    if link.is_absolute:
        return "absolute_with_files" if _has_override_with_file() else "absolute"
    if link.climbs_above_root:
        return "above_root"
    if not link.starts_at_blend:
        return "bare"
    return "spelling" if link.is_repaired else ""


def _has_override_with_file() -> bool:
    return any(getattr(name.owner, "override_library", None) and name.starts_at_blend for name in names())


def _read_libraries() -> set[str]:
    """Since Blender 5.0, linked data can be packed into the file that links them. Their library is then not read."""
    blocks = (block for block in bpy.data.user_map() if not getattr(block, "is_linked_packed", False))
    return {Name(library, "filepath").path for library in {block.library for block in blocks} if library}
