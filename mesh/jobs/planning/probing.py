"""Finds the drives that hang, so that a check reports their shots as unchecked instead of waiting."""

from __future__ import annotations

import os
import threading
from collections.abc import Iterable
from contextlib import nullcontext
from pathlib import Path

from mesh.errors import MeshError
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.needed_drives import NeededDrives
from mesh.jobs.results.drives import wait_for_drive

WAKING_SECONDS = 10.0
"""A sleeping disk needs this long."""
_IMPATIENT_SECONDS = 0.5
"""Once one path has hung. Each shot of a film would otherwise wait for the same server."""


class DriveHangs(MeshError):
    """The drive or server that holds {path} does not answer."""


class ProbedDrives(NeededDrives):
    """Its `wait_for` also raises DriveHangs."""

    def __init__(self, caller: Caller) -> None:
        super().__init__(caller)
        self._hung: set[str] = set()

    def wait_for(self, paths: Iterable[str | Path]) -> None:
        for path in map(os.path.abspath, paths):
            if path in self._hung:
                raise DriveHangs(path=path)
            if path not in self._answered:
                self._probe(path)
                self._answered.add(path)

    def _probe(self, path: str) -> None:
        errors: list[MeshError] = []

        def ask() -> None:
            try:
                wait_for_drive(path, nullcontext)
            except MeshError as error:
                errors.append(error)

        # Nothing can interrupt a call on a dead server, so the thread must not keep the process alive.
        thread = threading.Thread(target=ask, daemon=True)
        thread.start()
        thread.join(_IMPATIENT_SECONDS if self._hung else WAKING_SECONDS)
        if thread.is_alive():
            self._hung.add(path)
            raise DriveHangs(path=path)
        if errors:
            raise errors[0]
