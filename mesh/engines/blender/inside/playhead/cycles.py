"""Asks Blender for dependency cycles. Within a cycle, it starts from the values that were saved at the playhead."""

from __future__ import annotations

import ctypes
import os
import re
import sys
import tempfile
from collections.abc import Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import IO, Any

import bpy

from ..overrides import is_animated, override

_CYCLE = re.compile(r"Dependency cycle detected:?[\s|]*(?:OB(?P<object>[^/\n]+)/)?")


def find_cycle(scenes: Sequence[Any], reach: Collection[Any]) -> str:
    """Describe a cycle, or return an empty string. This changes the open file, which must not be saved afterwards.

    Python cannot build a render's dependency graph without rendering. So the viewport is made to show all that a
    render may show, and its graph is built again.
    """
    with tempfile.TemporaryFile(dir=bpy.app.tempdir) as log:
        with _output_in(log):
            for block in reach:
                _reveal(block)
            for layer in (layer for scene in scenes for layer in scene.view_layers):
                _reveal_layer(layer.layer_collection)
                layer.update()  # which creates its graph
                layer.depsgraph.debug_tag_update()
                layer.update()
        log.seek(0)
        found = _CYCLE.search(log.read().decode(errors="replace"))
    if found is None:
        return ""
    return f"the dependency cycle of {found['object']}" if found["object"] else "a dependency cycle"


def _reveal(block: Any) -> None:
    if isinstance(block, (bpy.types.Object, bpy.types.Collection)):
        is_rendered = not block.hide_render or is_animated(block, "hide_render")
        if block.hide_viewport and is_rendered:
            override(block, "hide_viewport", False)


def _reveal_layer(collection: Any) -> None:
    collection.hide_viewport = False
    for child in collection.children:
        _reveal_layer(child)


@contextmanager
def _output_in(log: IO[bytes]) -> Iterator[None]:
    """Blender reports a cycle only by printing it. Its versions differ in which stream they use."""
    flush = ctypes.CDLL("ucrtbase" if sys.platform == "win32" else None).fflush
    flush(None)
    with ExitStack() as undo:
        for stream in (1, 2):
            before = os.dup(stream)
            undo.callback(os.close, before)
            undo.callback(os.dup2, before, stream)
            os.dup2(log.fileno(), stream)
        undo.callback(flush, None)
        yield
