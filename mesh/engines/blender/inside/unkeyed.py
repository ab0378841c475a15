"""Keeps the unkeyed changes of a live view, which are in the artist's copy of the file or in deltas.

Blender replaces animated values when it has opened a file, and after every render. So they are read before that, and set again
afterwards.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

import bpy

from .datablocks import animated_blocks
from .open_render import handling
from .overrides import curves

_Key = tuple[type, type, str, str]
"""The types of a data-block and of itself or its node tree, its name, and a path. It stays valid if the file is opened again."""


class SavedValues:
    def __init__(self) -> None:
        self._values: dict[_Key, object] | None = None

    def read(self) -> None:
        self._values = {key: _plain(value) for key, _, value in _animated()}

    @contextmanager
    def reading(self) -> Iterator[None]:
        """Read the first file that is opened within this block. Blender calls `load_post` before it evaluates anything."""

        def read(*_: object) -> None:
            if self._values is None:
                self.read()

        with handling(bpy.app.handlers.load_post, bpy.app.handlers.persistent(read)):
            yield

    def replaced(self) -> list[tuple[Any, str, object]]:
        """Return the data-block, the path and the saved value of each property that now has another value."""
        if not (saved := self._values):
            return []
        return [
            (block, key[-1], saved[key])
            for key, block, value in _animated()
            if key in saved and saved[key] != _plain(value)
        ]

    def restore(self) -> None:
        """The values hold until the frame changes, as they do for the artist."""
        _assign(self.replaced())


@dataclass
class HeldValues:
    """The unkeyed changes of an open scene. They are searched once after each edit, because the view changes far more often."""

    _changes: list[tuple[Any, str, object]] | None = None

    def forget(self) -> None:
        self._changes = None

    def update(self, depsgraph: Any) -> None:
        """Let Blender evaluate the animation, and then undo what that has replaced."""
        if self._changes is None:
            saved = SavedValues()
            saved.read()
            depsgraph.update()
            self._changes = saved.replaced()
        else:
            depsgraph.update()
        _assign(self._changes)
        depsgraph.update()


def animated_switches() -> list[tuple[Any, str]]:
    """Return the data-block and the path of each animated checkbox and menu."""
    return [(block, key[-1]) for key, block, value in _animated() if isinstance(value, str | bool)]


def _assign(changes: list[tuple[Any, str, object]]) -> None:
    for block, path, value in changes:
        holder, name = _holder(block, path)
        if not name.startswith("["):
            setattr(holder, name, value)
        elif isinstance(value, list):
            holder.path_resolve(name)[:] = value
        else:
            holder[bpy.utils.unescape_identifier(name[2:-2])] = value
        block.update_tag()  # which custom properties do not do themselves


def _animated() -> Iterator[tuple[_Key, Any, Any]]:
    """Yield each property that an action sets and that the file stores, with its data-block and its value."""
    for owner, block in animated_blocks():
        if owner.library:
            continue
        driven = set(block.animation_data.drivers)
        for path in {curve.data_path for curve in curves(block) if not (curve.mute or curve in driven)}:
            try:
                value = block.path_resolve(path)
            except ValueError:  # the curve of something that was deleted, or of another slot of the action
                continue
            if value is None or isinstance(
                value, bpy.types.bpy_struct
            ):  # a custom property has changed its type
                continue
            holder, name = _holder(block, path)
            if not owner.override_library or holder.is_property_overridable_library(name):
                yield (type(owner), type(block), owner.name_full, path), block, value


def _holder(block: Any, path: str) -> tuple[Any, str]:
    """Split a path into the struct and its property, which is a name or `["name"]`."""
    if path.endswith('"]'):
        start = path.rindex('["', 0, -2)  # quotes within a name are escaped
        owner, name = path[:start], path[start:]
    else:
        owner, _, name = path.rpartition(".")
    return block.path_resolve(owner) if owner else block, name


def _plain(value: Any) -> object:
    if isinstance(value, int | float | str | set):
        return value
    return [_plain(one) for one in value]
