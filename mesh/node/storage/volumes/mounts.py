"""Resolves paths that other nodes name on a volume. This blocks for as long as the mount hangs, so call it in a thread."""

from __future__ import annotations

import errno
import os
from pathlib import Path

from mesh.system import paths


def resolve_inside(folder: str | Path, relative: str) -> Path:
    """Return the real path of `relative` in `folder`. Raises OSError if `..`, a link or an absolute path leads outside."""
    if Path(relative).drive:  # Windows would log in at the server that it names
        raise OSError(errno.EACCES, f"it is outside {folder}")
    if reason := paths.problem("", relative):
        raise OSError(errno.EINVAL, reason)
    try:
        root = Path(os.path.realpath(f"{folder}/"))
        path = Path(os.path.realpath(root / relative))
    except ValueError as error:  # a zero byte, or text that this system cannot encode
        raise OSError(errno.EINVAL, os.strerror(errno.EINVAL)) from error
    if not path.is_relative_to(root):
        raise OSError(errno.EACCES, f"it is outside {folder}")
    return path
