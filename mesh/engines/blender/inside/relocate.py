"""Adapts the open .blend to a render node, where its files are below another root folder and read-only."""

from __future__ import annotations

import errno
import json
import os
import shutil
import tempfile
from collections import defaultdict
from contextlib import nullcontext, suppress
from functools import partial
from itertools import filterfalse, takewhile

import bpy

from . import addons
from .blend_bytes import plain_size
from .datablocks import node_trees
from .handlers import before_evaluating, without_handlers
from .library_links import check_loaded, copying, follow_links
from .links import existing_spelling, expand_folder, link_file
from .names import Name, names
from .opening import open_file
from .stored_paths import PathField, copy_with_paths
from .volumes import MAPPED_SUFFIX, WINDOWS, map_prefixes
from .watching import begin_watching

_FLOOR_BYTES = 512 << 20
_FLOOR_PART = 50
"""A node stops all its jobs if only this many bytes are free, or this fraction of a small disk (`free_floor`)."""

_copies: dict[str, str] = {}
"""The writable copy of each path, which is made once however often the file is reopened."""
_repaired: set[str] = set()
"""The files whose links need not be read again. Each view has its own paths, and its libraries never change."""


def open_relocated(file: str, root: str, *, absolute: bool, scripts: bool) -> None:
    """Open a job's file, with `root` in place of the root of the submitter's disk."""
    begin_watching(scripts=scripts)
    os.chdir(os.path.dirname(file))  # for paths that are relative without //
    _open(file, root, absolute=absolute, scripts=scripts)
    _copies.clear()
    moved = move(root, absolute=absolute)
    if not (copy_written() or moved):
        return
    if runs_code(scripts):
        open_untouched(file, root, absolute=absolute)
    save_again()
    reopen(file, root, absolute=absolute, scripts=scripts)


def runs_code(scripts: bool) -> bool:
    """Return whether scripts or add-ons may change a file each time that it is opened."""
    return scripts or bool(addons.sources)


def open_untouched(file: str, root: str, *, absolute: bool) -> None:
    """Open a file in order to save a copy in which scripts and add-ons find what the artist saved. Only libraries move."""
    os.chdir(os.path.dirname(file))
    with without_handlers():
        _open(file, root, absolute=absolute, scripts=False)
        _move_libraries(root, absolute)


def reopen(file: str, root: str, *, absolute: bool, scripts: bool, attached: tuple[str, ...] = ()) -> None:
    """Open what `save_again` has saved, and adapt the remaining paths. `attached` is as in `copy_written`."""

    def adapt() -> None:
        for name in filterfalse(_is_library, names()):
            _move(name, root, absolute)
        copy_written(attached)

    with before_evaluating(adapt) if runs_code(scripts) else nullcontext():
        _open(file, root, absolute=absolute, scripts=scripts)
    move(root, absolute=absolute)  # within libraries, which were not saved
    copy_written(attached)


def _open(file: str, root: str, *, absolute: bool, scripts: bool) -> None:
    repair_links(file, root, absolute=absolute)
    open_file(file, scripts=scripts)
    check_loaded(partial(_locate, root=root, absolute=absolute))


def repair_links(file: str, root: str, *, absolute: bool) -> None:
    """In the view, replace each .blend that has a link to repair by a copy. Raises RuntimeError.

    The new paths are relative, so the copies have the same digests in every view.
    """
    # The submitter's drive may have the same letter as this machine's. Paths that are already moved must stay.
    own = [folder.replace("\\", "/").rstrip("/") for folder in (root, bpy.app.tempdir) if WINDOWS]
    with open(f"{root}{MAPPED_SUFFIX}", "rb") as table:
        map_prefixes(json.load(table) | {folder.lower(): folder for folder in own})
    if file in _repaired:
        return
    repairs: dict[str, dict[PathField, str]] = defaultdict(dict)
    for link in follow_links(file, partial(_locate, root=root, absolute=absolute)):
        if link.is_repaired:
            relative = os.path.relpath(link.found, os.path.dirname(link.linked_by))
            repairs[link.linked_by][link.holder] = f"//{relative}"
    if repairs:
        _replace_by_copies(repairs, root)
    _repaired.add(file)


def _replace_by_copies(repairs: dict[str, dict[PathField, str]], root: str) -> None:
    """If one copy cannot be written, none stays on the disk. Raises RuntimeError."""
    with copying(next(iter(repairs))):
        _check_room(root, sum(map(plain_size, repairs)))
    try:
        for blend, paths in repairs.items():
            with copying(blend):
                expand_folder(os.path.dirname(blend), root)
                copy_with_paths(blend, f"{blend}@", paths)
        for blend in repairs:
            with copying(blend):
                os.replace(f"{blend}@", blend)
    finally:
        for blend in repairs:
            with suppress(OSError):
                os.unlink(f"{blend}@")


def _check_room(folder: str, size: int) -> None:
    """A large copy must also leave space for frames above the node's floor. Raises OSError."""
    total, _, free = shutil.disk_usage(folder)
    floor = min(_FLOOR_BYTES, total // _FLOOR_PART)
    needed = floor + size + min(size, floor)
    if needed > free:
        sizes = f"{needed / 1e6:.0f} MB are needed, and {free / 1e6:.0f} MB are free"
        raise OSError(f"{os.strerror(errno.ENOSPC)} ({sizes})")


def _locate(name: Name, root: str, absolute: bool) -> str:
    place = _place(name, root, absolute)
    return existing_spelling(place) if place.startswith(root + os.sep) else ""


def move(root: str, *, absolute: bool) -> bool:
    """Put `root` before the paths that lead outside it: relative ones with too many `..`, and optionally `absolute` ones.

    Returns whether a cache folder has moved. Blender looks for those only once, so the file must then be opened again.
    """
    _move_libraries(root, absolute)
    moved = [name for name in names() if _move(name, root, absolute)]
    return any(name.kind == "folder" for name in moved)


def _move_libraries(root: str, absolute: bool) -> None:
    """Move the libraries that the job lacks, and those that scripts have linked. `_open` has moved all others."""
    while any(_move(name, root, absolute) for name in takewhile(_is_library, names())):
        pass  # a library that is found now may link to others


def _is_library(name: Name) -> bool:
    return isinstance(name.holder, bpy.types.Library)


def _place(name: Name, root: str, absolute: bool) -> str:
    if name.path.startswith((root + os.sep, bpy.app.tempdir)) or (name.is_absolute and not absolute):
        return name.path
    _, below_root = os.path.splitdrive(name.unresolved.removeprefix(root))
    return root + os.path.normpath(below_root)


def _move(name: Name, root: str, absolute: bool) -> bool:
    if (place := _place(name, root, absolute)) == name.path:
        return False
    setattr(name.holder, name.field, place)
    if _is_library(name) and os.path.exists(name.holder.filepath):
        name.holder.reload()
    return True


def save_again() -> None:
    """Save a copy of the file, and make the link through which it was opened lead to that copy."""
    link = bpy.data.filepath
    copy = _temporary(link)
    with without_handlers():
        bpy.ops.wm.save_as_mainfile(filepath=copy, copy=True, relative_remap=False)
    os.unlink(link)
    link_file(copy, link)
    _repaired.discard(link)


def _temporary(path: str) -> str:
    return os.path.join(tempfile.mkdtemp(dir=bpy.app.tempdir), os.path.basename(path))


def copy_written(attached: tuple[str, ...] = ()) -> bool:
    """Copy the files that Blender needs write access to, except the caches of the simulations with the keys `attached`.

    Cycles writes a compiled shader beside its source, and geometry nodes open their bakes for writing. Returns whether the
    file must be opened again, as `move` does.
    """
    baked = False
    for name in names():
        is_shader = getattr(name.holder, "type", "") == "SCRIPT" and os.path.isfile(name.path)
        is_bake = hasattr(name.holder, "bake_target") and os.path.isdir(name.path)
        if (
            not (is_shader or is_bake)
            or name.path.startswith(bpy.app.tempdir)
            or name.path.endswith(attached)
        ):
            continue
        if name.path not in _copies:
            copy = _temporary(name.path)
            if is_shader:
                shutil.copyfile(name.path, copy)
            else:
                shutil.copytree(name.path, copy, copy_function=_copy_baked)
            _copies[name.path] = copy
        setattr(name.holder, name.field, _copies[name.path])
        baked |= is_bake
    return baked


def _copy_baked(source: str, target: str) -> None:
    """Only the metadata is opened for writing, so the large files can be links."""
    (shutil.copyfile if source.endswith(".json") else link_file)(source, target)


def refresh_pictures() -> None:
    """Make movies and image sequences follow the frame, as they do if the scene is opened for each frame."""
    for _, tree in node_trees():
        for node in tree.nodes:
            user = getattr(node, "image_user", None) or (node if hasattr(node, "use_auto_refresh") else None)
            if user:
                user.use_auto_refresh = True
    for texture in bpy.data.textures:
        if texture.type == "IMAGE":
            texture.image_user.use_auto_refresh = True
