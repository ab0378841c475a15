"""What differs for a node that runs from the Blender extension. The add-on's `runtime.py` writes these files."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

FULL_INSTALLATION = "Use a machine on which mesh was installed with pipx."
"""The remedy for everything that the extension leaves out."""


def runtime_name() -> str:
    """Return the name of the extension's runtime that this process runs from, or nothing in other installations."""
    return os.path.basename(sys.prefix) if os.path.exists(os.path.join(sys.prefix, "runtime.json")) else ""


def added_libraries() -> Path:
    """Return the folder of the libraries that the user has downloaded. All runtimes import from it, so it survives upgrades."""
    return Path(sys.prefix).parents[1] / "engines" / "site-packages"


def builds_folder(home: Path) -> Path:
    """Return the folder of the extensions that were built here, and of their wheels."""
    return home / "extension"


def registered_blenders(home: Path) -> Iterator[str]:
    """Yield the programs of the Blenders in which the extension has run, if they still exist."""
    for file in sorted((home / "engines" / "blenders").glob("*.path")):
        with suppress(OSError, ValueError):
            if os.path.isfile(program := os.fsdecode(file.read_bytes())):
                yield program
