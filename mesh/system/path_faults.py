"""Explains an error on a folder by inspecting its path. Every function blocks.

The system's own words often mislead: creating a folder through a link whose target is gone fails with "File exists".
"""

from __future__ import annotations

import errno
import os
import stat
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

_FEW_INODES = 16
"""A write that has failed frees those of its temporary files."""


def broken_part(folder: Path, name: Callable[[Path], str] = str) -> str:
    """Describe the link or the file that keeps `folder` from being one, or return an empty string. `name` formats each path."""
    part = _nearest_entry(folder)
    try:
        return "" if stat.S_ISDIR(part.stat().st_mode) else f"{name(part)} is a file, not a folder"
    except OSError as error:
        if not os.path.islink(part):
            return ""
        # The target is left out, because viewers of the web page read this too.
        if isinstance(error, FileNotFoundError):
            return f"{name(part)} is a link whose target does not exist"
        return f"{name(part)} is a link whose target cannot be opened ({error.strerror})"


def why_unwritable(folder: Path, reason: str | None) -> str:
    """`reason` is the system's message for a failed write. It is returned if the path shows nothing more."""
    if broken := broken_part(folder):
        return broken
    part = _nearest_entry(folder)
    if reason == os.strerror(errno.EROFS):
        return f"{part} is on a drive that is mounted read-only"
    if reason == os.strerror(errno.EACCES) and not os.access(part, os.W_OK | os.X_OK):
        with suppress(OSError):
            return f"{reason}, because {part} has the permissions {stat.filemode(part.stat().st_mode)}{_owner(part)}"
    return reason or "the drive has refused it"


def is_out_of_inodes(folder: Path) -> bool:
    """Whether the disk has free space, but can hold no more files. The system reports that as a lack of space."""
    if sys.platform != "win32":
        with suppress(OSError):
            disk = os.statvfs(_nearest_entry(folder))
            # Btrfs reports no inodes at all, and XFS has none left whenever it has no space.
            return disk.f_files > 0 and disk.f_favail < _FEW_INODES and disk.f_bavail > disk.f_blocks // 100
    return False


def _nearest_entry(path: Path) -> Path:
    return next(filter(os.path.lexists, (path, *path.parents)), path)


def _owner(path: Path) -> str:
    owner = ""
    if sys.platform != "win32":
        try:
            owner = path.owner()
        except KeyError:  # the owner is a user of the file server only
            owner = f"user {path.stat().st_uid}"
    return f" and belongs to {owner}" if owner else ""
