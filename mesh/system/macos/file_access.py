"""macOS reports a program's file accesses only to root, so programs run unwatched."""

from __future__ import annotations

from typing import TYPE_CHECKING

from mesh.system.unwatched import Unwatched

if TYPE_CHECKING:
    from mesh.system.interface import FileObserver

CAN_WATCH = False
SYSTEM_PREFIXES: tuple[str, ...] = ()


def watch(observer: FileObserver) -> Unwatched:  # noqa: ARG001 - it is never called
    return Unwatched("macOS")
