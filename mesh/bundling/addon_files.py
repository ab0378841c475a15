"""Collects the add-on's files, and writes zip archives whose bytes depend only on their contents."""

from __future__ import annotations

import zipfile
from collections.abc import Mapping
from importlib import resources
from importlib.resources.abc import Traversable
from pathlib import Path
from typing import BinaryIO

PACKAGE = "render_mesh"
_DATE = (2024, 1, 1, 0, 0, 0)
_READABLE_FILE = 0o100644 << 16


def addon_files() -> dict[str, bytes]:
    """Return the files by their names in the package. It shares some modules with the farm's Blenders."""
    inside = resources.files("mesh.engines") / "blender" / "inside"
    shared = {name: (inside / name).read_bytes() for name in ("attach.py", "identity.py")}
    return files_below(resources.files("mesh.addon") / PACKAGE) | shared


def files_below(folder: Traversable, prefix: str = "") -> dict[str, bytes]:
    """Return the files in a package and its subpackages, without bytecode."""
    found = {}
    for entry in folder.iterdir():
        if not entry.is_dir():
            found[f"{prefix}{entry.name}"] = entry.read_bytes()
        elif entry.name != "__pycache__":
            found |= files_below(entry, f"{prefix}{entry.name}/")
    return found


def write_zip(output: Path | BinaryIO, files: Mapping[str, bytes]) -> None:
    with zipfile.ZipFile(output, "w") as archive:
        for name in sorted(files):
            member = zipfile.ZipInfo(name, _DATE)
            member.external_attr = _READABLE_FILE
            is_compressed = name.endswith(".whl")
            archive.writestr(
                member, files[name], zipfile.ZIP_STORED if is_compressed else zipfile.ZIP_DEFLATED
            )
