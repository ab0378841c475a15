"""Catches internal errors so that the node keeps running, and logs each one once with its traceback.

With `MESH_STRICT=1` in the environment they are raised instead, so that tests and simulations notice them.
"""

from __future__ import annotations

import logging
import os
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from mesh.model.ids import NodeId
from mesh.node.monitoring.event_log import EventLog
from mesh.wire.effects import EventBatch, MessageReceived

logger = logging.getLogger(__name__)

STRICT = "MESH_STRICT"

_MAX_LOCATIONS = 256
"""Maximum number of source locations reported, so that a hostile member cannot flood the log."""


def origin_of(error: BaseException) -> str:
    """Return an exception's type and the line that raised it."""
    last = traceback.extract_tb(error.__traceback__)[-1]
    return f"{type(error).__name__} in {last.filename.rpartition('/mesh/')[2]}, line {last.lineno}"


class InternalErrors:
    def __init__(self, event_log: EventLog, node_name: Callable[[NodeId], str]) -> None:
        self._event_log = event_log
        self._node = node_name
        self._told: set[str] = set()

    @contextmanager
    def survived(self, of: object) -> Iterator[None]:
        """Catch and report any exception in the block. Only the handling of `of` is lost."""
        try:
            yield
        except Exception as error:  # noqa: BLE001
            self.survive(error, of)

    def survive(self, error: Exception, of: object) -> None:
        """Report an error raised while handling `of`, an event or effect. In strict mode, raise it
        instead."""
        if os.environ.get(STRICT):
            raise error
        if isinstance(of, EventBatch):
            logger.info("Internal error in a batch of events; retrying them one at a time.", exc_info=error)
            return
        cause = origin_of(error)
        if cause in self._told or len(self._told) >= _MAX_LOCATIONS:
            return
        self._told.add(cause)
        what = type(of).__name__
        if isinstance(of, MessageReceived):
            what = f"{type(of.message).__name__} from {self._node(of.sender)}"
        self._event_log.say("mistake", f"an internal error dropped a {what}; the node continues ({cause})")
        logger.error(
            "An internal error dropped a %s; the node continues. Please report this.", what, exc_info=error
        )
