"""Links to files and folders. Windows reserves symbolic links for administrators."""

from __future__ import annotations

import os
import shutil
import sys

from .volumes import WINDOWS


def link_file(target: str, place: str) -> None:
    if not WINDOWS:
        os.symlink(target, place)
        return
    try:
        os.link(target, place)
    except OSError:
        shutil.copyfile(target, place)


def link_folder(target: str, place: str) -> None:
    if sys.platform == "win32":
        import _winapi

        _winapi.CreateJunction(target, place)
    else:
        os.symlink(target, place)


def is_link(path: str) -> bool:
    """Unlike `os.path.islink`, this knows junctions, and does not count as looking for a file."""
    try:
        os.readlink(path)
    except (OSError, ValueError):
        return False
    return True
