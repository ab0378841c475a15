"""Names, path lengths and links. Paths are already in their portable form."""

from __future__ import annotations

import os
import sys
from pathlib import Path

HAS_SYMLINKS: bool = True
ALLOW_LONG_PATHS: str = ""
MAX_PROGRAM_PATH: int | None = None


def portable(path: str) -> str:
    return path


def native(path: str) -> str:
    return path


def fold_case(path: str) -> str:
    return path.lower() if sys.platform == "darwin" else path


def max_length() -> int | None:
    return None


def problem(folder: str | Path, name: str) -> str:  # noqa: ARG001 - every name is allowed
    return ""


def link(target: str, place: str) -> None:
    os.symlink(target, place)


def is_link(path: str) -> bool:
    return os.path.islink(path)
