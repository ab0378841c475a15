"""Mistakes of ours that a node survives: each is told once, with its story, to whoever reads the log.

Tests and simulations want them to end the process, so that none goes unnoticed: `MESH_STRICT=1` in the environment.
"""

from __future__ import annotations

import logging
import os
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from mesh.model.ids import NodeId
from mesh.node.journal import Journal
from mesh.wire.effects import MessageReceived, Together

logger = logging.getLogger(__name__)

STRICT = "MESH_STRICT"

_MOST = 256
"""Places in our code that are remembered; what a hostile member finds beyond is not told."""


class Mistakes:
    def __init__(self, journal: Journal, node_name: Callable[[NodeId], str]) -> None:
        self._journal = journal
        self._node = node_name
        self._told: set[tuple[str, int | None]] = set()

    @contextmanager
    def survived(self, of: object) -> Iterator[None]:
        """Whatever is raised within costs `of` and no more."""
        try:
            yield
        except Exception as error:  # noqa: BLE001
            self.survive(error, of)

    def survive(self, error: Exception, of: object) -> None:
        """`error` came of handling `of`, an event or an effect, which it costs. Raises it where that is wanted."""
        if os.environ.get(STRICT):
            raise error
        if isinstance(of, Together):
            logger.info(
                "A mistake in mesh was met; what came together is looked at one by one.", exc_info=error
            )
            return
        last = traceback.extract_tb(error.__traceback__)[-1]
        place = (last.filename, last.lineno)
        if place in self._told or len(self._told) >= _MOST:
            return
        self._told.add(place)
        cause = f"{type(error).__name__} in {last.filename.rpartition('/mesh/')[2]}, line {last.lineno}"
        what = type(of).__name__
        if isinstance(of, MessageReceived):
            what = f"{type(of.message).__name__} from {self._node(of.sender)}"
        self._journal.say("mistake", f"a mistake in mesh cost a {what}; all else goes on ({cause})")
        logger.error(
            "A mistake in mesh cost a %s; all else goes on. Please report this.", what, exc_info=error
        )
