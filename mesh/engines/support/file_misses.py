"""What the observers of Blender and of other programs share, when they judge the files that a renderer opens."""

from __future__ import annotations

import os
import re

from mesh.model.bounds import cut_to_bytes

MAX_MISSES = 1024
"""The most paths that one failure reports."""
_MAX_PATH = 1000


def is_available(path: str, *, opens: bool) -> bool:
    """Return whether this machine has the path. The sandbox lets programs examine files that they cannot open."""
    if not opens or not (os.path.isfile(path) or os.path.isdir(path)):
        return os.access(path, os.F_OK)
    try:
        with os.scandir(path) if os.path.isdir(path) else open(path, "rb"):
            return True
    except OSError:
        return False


def printable(text: str) -> str:
    """Return text that is safe in a terminal and fits into a message."""
    safe = re.sub(r"[\x00-\x1f\x7f-\x9f\ud800-\udfff]", "?", text)
    return cut_to_bytes(safe, _MAX_PATH)
