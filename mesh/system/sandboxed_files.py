"""What callers of the sandbox must know about files."""

from __future__ import annotations

import os
from functools import partial
from pathlib import Path

KERNEL_FOLDERS = tuple(map(Path, ("/proc", "/sys", "/dev")))
"""Access to the whole disk must leave these out, because they expose other processes and devices."""


def create_file(path: Path, data: bytes, *, executable: bool) -> None:
    """Write a new file with its final mode, because the sandbox forbids changing a mode. Raises OSError."""
    with open(path, "xb", opener=partial(os.open, mode=0o700 if executable else 0o600)) as file:
        file.write(data)
