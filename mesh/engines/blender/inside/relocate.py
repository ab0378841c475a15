"""Adapts the open .blend to a render node, where its files are below another root folder and read-only."""

from __future__ import annotations

import json
import os
import shutil
import tempfile
from itertools import takewhile

import bpy

from .datablocks import node_trees
from .links import link_file
from .names import Name, names
from .settle import open_file
from .volumes import MAPPED_SUFFIX, WINDOWS, map_prefixes
from .watching import begin_watching


def open_relocated(file: str, root: str, *, absolute: bool, scripts: bool) -> None:
    """Open a job's file, with `root` in place of the root of the submitter's disk."""
    begin_watching(scripts=scripts)
    os.chdir(os.path.dirname(file))  # for paths that are relative without //
    open_file(file, scripts=scripts)
    moved = move(root, absolute=absolute)
    copies = tempfile.mkdtemp(dir=bpy.app.tempdir)
    if copy_written(copies) or moved:
        save_again(copies)
        open_file(file, scripts=scripts)
        move(root, absolute=absolute)  # within libraries, which were not saved


def move(root: str, *, absolute: bool) -> bool:
    """Put `root` before the paths that lead outside it: relative ones with too many `..`, and optionally `absolute` ones.

    Returns whether a cache folder has moved. Blender looks for those only once, so the file must then be opened again.
    """
    # The submitter's drive may have the same letter as this machine's. Paths that are already moved must stay.
    own = [folder.replace("\\", "/").rstrip("/") for folder in (root, bpy.app.tempdir) if WINDOWS]
    with open(f"{root}{MAPPED_SUFFIX}", "rb") as file:
        map_prefixes(json.load(file) | {folder.lower(): folder for folder in own})
    while any(_move(name, root, absolute) for name in takewhile(_is_library, names())):
        pass  # a library that is found now may link to others
    moved = [name for name in names() if _move(name, root, absolute)]
    return any(name.kind == "folder" for name in moved)


def _is_library(name: Name) -> bool:
    return isinstance(name.holder, bpy.types.Library)


def _move(name: Name, root: str, absolute: bool) -> bool:
    if name.path.startswith((root + os.sep, bpy.app.tempdir)) or (name.is_absolute and not absolute):
        return False
    _, below_root = os.path.splitdrive(name.unresolved.removeprefix(root))
    setattr(name.holder, name.field, root + os.path.normpath(below_root))
    if _is_library(name) and os.path.exists(name.holder.filepath):
        name.holder.reload()
    return True


def save_again(folder: str) -> None:
    """Save the file into `folder`, and make the link through which it was opened lead to that copy."""
    link = bpy.data.filepath
    copy = os.path.join(folder, os.path.basename(link))
    bpy.ops.wm.save_as_mainfile(filepath=copy, copy=True, relative_remap=False)
    os.unlink(link)
    link_file(copy, link)


def copy_written(folder: str) -> bool:
    """Copy into `folder` the files that Blender needs write access to.

    Cycles writes a compiled shader beside its source, and geometry nodes open their bakes for writing. Returns whether the
    file must be opened again, as `move` does.
    """
    baked = False
    for number, name in enumerate(names()):
        copy = os.path.join(folder, f"{number}-{os.path.basename(name.path)}")
        if getattr(name.holder, "type", "") == "SCRIPT" and os.path.isfile(name.path):
            shutil.copyfile(name.path, copy)
        elif hasattr(name.holder, "bake_target") and os.path.isdir(name.path):
            shutil.copytree(name.path, copy, copy_function=_copy_baked)
            baked = True
        else:
            continue
        setattr(name.holder, name.field, copy)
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
