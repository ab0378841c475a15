"""Keeps one Blender running while a request inspects a file several times, as a batch does for each of its jobs."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from functools import cache
from pathlib import Path
from typing import Any

from mesh.engines.blender.program import Program
from mesh.engines.blender.scanning import Scanner
from mesh.engines.blender.snapshot import in_place_of


class Inspection:
    def __init__(self) -> None:
        self.in_place_of = cache(in_place_of)
        self.printed: list[str] = []
        """The log of the Blender that was started last."""
        self.outlines: dict[object, Any] = {}
        """By the file and its version."""
        self._stack = ExitStack()
        self._running: tuple[Scanner, Path, Program] | None = None

    def blender(self, scanner: Scanner, file: Path) -> Program:
        """An inspection changes the open file, so each opens it again. What an add-on has changed would outlast that."""
        running = self._running
        if running is None or running[:2] != (scanner, file) or scanner.addons or running[2].is_closed:
            self.close()
            self.printed = []
            running = self._running = (
                scanner,
                file,
                self._stack.enter_context(scanner.start("inspect", self.printed.append)),
            )
        return running[2]

    def close(self) -> None:
        self._running = None
        self._stack.close()


_current: ContextVar[Inspection | None] = ContextVar("inspection", default=None)


@contextmanager
def inspecting() -> Iterator[Inspection]:
    """Nested blocks share the outermost one's Blender."""
    with ExitStack() as stack:
        if (inspection := _current.get()) is None:
            inspection = Inspection()
            stack.callback(_current.reset, _current.set(inspection))
            stack.callback(inspection.close)
        yield inspection
