"""Links to files. Windows reserves symbolic links for administrators."""

from __future__ import annotations

import os
import shutil

from .volumes import WINDOWS


def link_file(target: str, place: str) -> None:
    if not WINDOWS:
        os.symlink(target, place)
        return
    try:
        os.link(target, place)
    except OSError:
        shutil.copyfile(target, place)
