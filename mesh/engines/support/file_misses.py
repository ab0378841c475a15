"""What the observers of Blender and of other programs share, when they judge the files that a renderer opens."""

from __future__ import annotations

import os
import re
import stat

from mesh.model.bounds import cut_to_bytes

MAX_MISSES = 1024
"""The most paths that one failure reports."""
_MAX_PATH = 1000


def is_available(path: str, *, opens: bool) -> bool:
    """Return whether this machine has the path. The sandbox lets programs examine files that they cannot open."""
    try:
        mode = os.stat(path).st_mode
        if opens and stat.S_ISDIR(mode):
            os.scandir(path).close()
        elif opens and stat.S_ISREG(mode):
            open(path, "rb", buffering=0).close()
    except OSError:
        return False
    return True


def printable(text: str) -> str:
    """Return text that is safe in a terminal and fits into a message."""
    safe = re.sub(r"[\x00-\x1f\x7f-\x9f\ud800-\udfff]", "?", text)
    return cut_to_bytes(safe, _MAX_PATH)
