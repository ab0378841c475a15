"""Finds changes to cameras and settings between two versions of a .blend by comparing bytes, without Blender.

Everything except the fields in the tables below must be equal. So a difference in data that a newer Blender
adds, or that was overlooked here, makes the session reopen the file and cannot cause a wrong image.
"""

from __future__ import annotations

import filecmp
import mmap
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from mesh.blocks.blend_file import SESSION_FIELDS, FileBlock
from mesh.engines.blender.saved import DataBlock, Saved
from mesh.engines.playback_files import PLAYBACK_FILES

_KINDS = {b"OB": "objects", b"CA": "cameras", b"SC": "scenes"}
_PROPERTIES = {
    (b"Object", b"loc"): "location",
    (b"Object", b"rot"): "rotation_euler",
    (b"Object", b"quat"): "rotation_quaternion",
    (b"Object", b"size"): "scale",
    (b"Camera", b"lens"): "lens",
    (b"Camera", b"ortho_scale"): "ortho_scale",
    (b"Camera", b"shiftx"): "shift_x",
    (b"Camera", b"shifty"): "shift_y",
    (b"Camera", b"clipsta"): "clip_start",
    (b"Camera", b"clipend"): "clip_end",
    (b"Camera", b"dof.focus_distance"): "dof.focus_distance",
    (b"Camera", b"dof.aperture_fstop"): "dof.aperture_fstop",
    (b"Scene", b"r.xsch"): "render.resolution_x",
    (b"Scene", b"r.ysch"): "render.resolution_y",
    (b"Scene", b"r.size"): "render.resolution_percentage",
    (b"Scene", b"view_settings.exposure"): "view_settings.exposure",
    (b"Scene", b"view_settings.gamma"): "view_settings.gamma",
}
"""The fields that may differ, with their names in Blender's Python API. `inside/scene_reuse.py` checks
that a changed object is a camera."""
_OF_CYCLES = {
    **dict.fromkeys((b"samples", b"seed", b"adaptive_min_samples", b"max_bounces"), "<i"),
    **dict.fromkeys((b"diffuse_bounces", b"glossy_bounces", b"transmission_bounces"), "<i"),
    **dict.fromkeys((b"adaptive_threshold", b"sample_clamp_direct", b"sample_clamp_indirect"), "<f"),
}
"""The Cycles settings that may differ, with their `struct` formats."""
_NUMBERS = {b"float": "<f", b"int": "<i", b"short": "<h"}
_COMPUTED = {(b"OB", b"Object", b"obmat"), (b"OB", b"Object", b"imat"), (b"SC", b"bNode", b"identifier")}
"""Fields that are ignored. Blender saves the matrices but recomputes them before rendering, and 5.0
generates the node identifiers for older versions on every save."""


class FieldChange(NamedTuple):
    """`bpy.data.KIND[NAME].PATH` is `value` now."""

    kind: str
    name: str
    path: str
    value: float | list[float]


class MoreHasChanged(Exception):
    """Or may have. Says what, for the log."""


def changes(before: Path, now: Path, entry: str) -> list[FieldChange]:
    """Return the changes between two scene folders, whose .blend is `entry`. Raises MoreHasChanged."""
    if before == now:
        return []
    try:
        with _mapped(before / entry) as old, _mapped(now / entry) as new:
            found = list(_between(Saved(old), Saved(new)))
        for name in (_files_in(before) | _files_in(now)) - set(map(Path, (entry, *PLAYBACK_FILES))):
            if not (
                (before / name).samefile(now / name) or filecmp.cmp(before / name, now / name, shallow=False)
            ):
                raise MoreHasChanged(f"{name} has changed")
    except (OSError, ValueError, LookupError, struct.error) as error:
        raise MoreHasChanged(f"it cannot be compared with the previous version: {error}") from error
    return found


def _files_in(folder: Path) -> set[Path]:
    return {file.relative_to(folder) for file in folder.rglob("*") if file.is_file()}


def _mapped(path: Path) -> mmap.mmap:
    with path.open("rb") as file:
        return mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)


def _between(old: Saved, new: Saved) -> Iterator[FieldChange]:
    if old.outline() != new.outline():
        raise MoreHasChanged("something was added or removed")
    in_place = [one.head.address for one in old.parts] == [one.head.address for one in new.parts]
    for was, part in zip(old.parts, new.parts, strict=True):
        if in_place and was.as_saved() == part.as_saved():
            continue  # the usual case for two saves of one Blender session
        for old_block, block in zip(was.blocks, part.blocks, strict=True):
            before, now = was.without_addresses(old_block), part.without_addresses(block)
            if before != now:
                yield from _in_block(new, part, block, before, now)


def _in_block(
    file: Saved, part: DataBlock, block: FileBlock, before: bytes, now: bytes
) -> Iterator[FieldChange]:
    kind, fields = file.dna.structs[block.struct], file.dna.fields(block.struct)
    if not block.struct or block.length != kind.size:
        raise MoreHasChanged(f"the data of {part.name} has changed")
    for name, field in fields.items():
        value = now[field.span]
        if (
            before[field.span] == value
            or name in SESSION_FIELDS
            or (part.head.code, kind.name, name) in _COMPUTED
        ):
            continue
        if block is part.head and (kind.name, name) in _PROPERTIES:
            path, form = _PROPERTIES[kind.name, name], _NUMBERS[field.kind]
        elif name == b"data.val" and (setting := _of_cycles(part).get(block, b"")) in _OF_CYCLES:
            path, form = f"cycles.{setting.decode()}", _OF_CYCLES[setting]
        else:
            raise MoreHasChanged(f"{kind.name.decode()}.{name.decode()} of {part.name} has changed")
        numbers = [number for (number,) in struct.iter_unpack(form, value)]
        yield FieldChange(
            _KINDS[part.head.code], part.name, path, numbers if len(numbers) > 1 else numbers[0]
        )


def _of_cycles(part: DataBlock) -> dict[FileBlock, bytes]:
    """Return the name of each of a scene's Cycles settings, by its block. The name alone is not enough,
    because a setting of an add-on or a view layer may have the same name."""
    if part.head.code != b"SC":
        return {}
    return {
        block: name
        for place in (b"id.properties", b"id.system_properties")
        for group, called in part.members(part.follow(part.head, place)).items()
        if called == b"cycles"
        for block, name in part.members(group).items()
    }
