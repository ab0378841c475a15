"""Removes what a renderer has left on the disk, which may be anything."""

from __future__ import annotations

import shutil
import subprocess
from contextlib import suppress
from pathlib import Path


def remove_folder(folder: Path) -> None:
    """As far as that is possible. Follows no link, and raises nothing."""
    try:
        shutil.rmtree(folder, ignore_errors=True)
    except RecursionError:  # folders within folders, deeper than Python goes
        with suppress(OSError):
            subprocess.run(("rm", "-rf", "--", folder), stderr=subprocess.DEVNULL, check=False)
