"""Translates the paths that another system has written for a shared volume."""

from __future__ import annotations

import os

WINDOWS = os.name == "nt"
MAPPED_SUFFIX = ".json"
"""A renderer finds its table in the file that is named like the root of its view, with this suffix."""

_mounts: dict[str, str] = {}


def map_prefixes(mounts: dict[str, str]) -> None:
    """Translate with this table from now on. `mesh.config.volumes.foreign_prefixes` describes it."""
    _mounts.clear()
    _mounts.update(sorted(mounts.items(), key=lambda item: -len(item[0])))


def mapping_for(path: str) -> dict[str, str]:
    """Return the entry of the table that applies to a path, or an empty table."""
    start = path.replace("\\", "/").lower() + "/"
    return next(({prefix: mount} for prefix, mount in _mounts.items() if start.startswith(f"{prefix}/")), {})


def translated(path: str) -> str:
    for prefix, mount in mapping_for(path).items():
        whole = mount + path[len(prefix) :].replace("\\", "/")
        # To Blender, a path is on a network share only if it begins with backslashes.
        return whole.replace("/", "\\") if WINDOWS and mount.startswith("//") else whole
    return path
