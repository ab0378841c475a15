"""Has Blender open a .blend as it is. Use `mirror.py` on the submitter's machine, and `relocate.py` on a node."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import bpy

from .handlers import replacing_handlers


def open_file(path: str, *, scripts: bool, with_ui: bool = False) -> None:
    """Raises RuntimeError."""
    with _opening(path):
        bpy.ops.wm.open_mainfile(filepath=path, load_ui=with_ui, use_scripts=scripts)


def recover_file(copy: str, path: str, *, with_ui: bool) -> None:
    """Open a copy without its scripts. It gets the `path` that is stored in it as its own. Raises RuntimeError."""
    bpy.context.preferences.filepaths.use_load_ui = with_ui
    with _opening(path):
        bpy.ops.wm.recover_auto_save(filepath=copy, use_scripts=False)


@contextmanager
def _opening(path: str) -> Iterator[None]:
    try:
        with replacing_handlers():
            yield
    except RuntimeError:
        # Blender raises for mere warnings too, such as a library that is missing.
        if bpy.data.filepath != path:
            raise
