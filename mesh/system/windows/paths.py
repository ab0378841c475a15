"""Names, path lengths and links. Symbolic links need an administrator or developer mode, so they are not used."""

from __future__ import annotations

import _winapi
import os
import shutil
from contextlib import suppress
from functools import cache
from pathlib import Path

from mesh.system.windows import path_rules, registry
from mesh.system.windows.commands import as_administrator

_FILE_SYSTEM = r"SYSTEM\CurrentControlSet\Control\FileSystem"
_MAX_PATH = 259

HAS_SYMLINKS: bool = False
ALLOW_LONG_PATHS: str = as_administrator(
    "reg", rf"add HKLM\{_FILE_SYSTEM} /v LongPathsEnabled /t REG_DWORD /d 1 /f"
)

portable = path_rules.portable
native = path_rules.native


@cache
def max_length() -> int | None:
    """Windows reads the setting once for each process."""
    return None if registry.value(registry.MACHINE, _FILE_SYSTEM, "LongPathsEnabled") else _MAX_PATH


def problem(folder: str | Path, name: str) -> str:
    if (limit := max_length()) and len(os.path.join(folder, name)) > limit:
        return f"Windows allows only {limit} characters in a path until you turn on long paths, as `mesh doctor` shows"
    return path_rules.name_problem(name)


def link(target: str, place: str) -> None:
    """A folder becomes a junction, and a file a hard link. If the file system or the sandbox refuses, it is copied."""
    target = os.path.normpath(os.path.join(os.path.dirname(place), target))
    if not os.path.isdir(target):
        _link_file(target, place)
        return
    with suppress(OSError):
        _winapi.CreateJunction(target, place)
    if not is_link(place):
        shutil.copytree(target, place, copy_function=_link_file, dirs_exist_ok=True)


def _link_file(target: str, place: str) -> None:
    try:
        os.link(target, place)
    except OSError:
        shutil.copy2(target, place)


def is_link(path: str) -> bool:
    try:
        os.readlink(path)
    except (OSError, ValueError):
        return False
    return True
