"""Keeps one Blender running while a request inspects its files, because starting one takes longer than most inspections."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from contextvars import ContextVar
from functools import cache
from typing import Any

from mesh.engines.blender.program import BlenderDied, BlenderFailed, Program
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
        blender = None if scanner.addons else self._emptied(scanner)
        if blender is None:
            self.close()
            blender = self._spare(scanner) or self._stack.enter_context(
                scanner.start("inspect", self.printed.append)
            )
            self._running = scanner, blender
        self.printed.clear()
        return blender

    def _spare(self, scanner: Scanner) -> Program | None:
        """Return the Blender that the command has started in advance, if `scanner` would start the same."""
        from mesh.engines.blender.spare_scanner import take_spare  # an unchanged film scans nothing

        if (spare := take_spare()) is None:
            return None
        if scanner != Scanner(spare.program, scanner.build) or spare.blender.has_exited:
            spare.close()
            return None
        self._stack.callback(spare.close)
        spare.hear_log = self.printed.append
        return spare.blender

    def _emptied(self, scanner: Scanner) -> Program | None:
        """Return the running Blender without anything of its last file, if it suits."""
        if self._running and self._running[0] == scanner and not (blender := self._running[1]).is_closed:
            with suppress(BlenderDied, BlenderFailed):
                blender.ask("close_file")
                blender.take_warnings()
                return blender
        return None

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
