"""Saves a copy of a .blend whose simulations are attached to the caches that the farm has baked."""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from typing import Any

import bpy

from .attach import cache_folder, configure, move_in, new_prefix, unbaked_among
from .datablocks import all_point_caches
from .litter import is_litter
from .mirror import open_at_home, restore_written_paths
from .names import names


def save(
    file: str,
    mapped: dict[str, str],
    own_caches: str,
    output: str,
    caches: str,
    simulations: list[dict[str, Any]],
) -> None:
    """`own_caches` is the folder with the file's existing disk caches, and `caches` the one with the new files."""
    links = open_at_home(file, mapped, with_ui=True)
    simulations, prefix = unbaked_among(simulations), new_prefix()
    bpy.context.preferences.filepaths.save_version = 0
    paths = [(name, name.path) for name in names()]
    bpy.ops.wm.save_as_mainfile(filepath=output, relative_remap=True)
    for name, path in paths:
        if name.path != path:  # Blender does not remap every kind of path
            same_drive = Path(path).drive.lower() == Path(output).drive.lower()
            setattr(name.holder, name.field, bpy.path.relpath(path) if same_drive else path)
    has_own = any(cache.is_baked and cache.use_disk_cache for _, cache in all_point_caches())
    configure(simulations, prefix, baked=True)
    restore_written_paths(link for link in links if link.is_absolute)  # for the system that wrote them
    bpy.ops.wm.save_mainfile()
    move_in(caches, simulations, prefix)
    # Blender finds point caches by the name of the .blend, so the copy needs its own.
    for entry in os.scandir(own_caches) if has_own and os.path.isdir(own_caches) else ():
        if entry.name.endswith(".bphys") and not is_litter(entry.name):
            shutil.copy2(entry.path, cache_folder())
