"""Keeps one Blender running while a request inspects its files, because starting one takes longer than most inspections."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from functools import cache
from typing import Any

from mesh.engines.blender.program import Program
from mesh.engines.blender.scanning import Scanner
from mesh.engines.blender.snapshot import in_place_of


class Inspection:
    def __init__(self) -> None:
        self.in_place_of = cache(in_place_of)
        self.printed: list[str] = []
        """What Blender has printed since the last call of `blender`."""
        self.outlines: dict[object, Any] = {}
        """By the file and its version."""
        self._stack = ExitStack()
        self._running: tuple[Scanner, Program] | None = None

    def blender(self, scanner: Scanner) -> Program:
        """An inspection changes the open file, so each opens its file again. What an add-on has changed would outlast that."""
        running = self._running
        if running is None or running[0] != scanner or scanner.addons or running[1].is_closed:
            self.close()
            blender = self._stack.enter_context(scanner.start("inspect", self.printed.append))
            running = self._running = scanner, blender
        else:
            running[1].take_warnings()
        self.printed.clear()
        return running[1]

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
