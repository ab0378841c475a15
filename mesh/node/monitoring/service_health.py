"""Records which of the node's services have failed, for the log and as problems."""

from __future__ import annotations

import logging
import os
import time
from collections.abc import Callable, Iterator

from mesh.errors import MeshError
from mesh.lazy.dataclasses import dataclass
from mesh.model.problems.kinds.machines import service_down, service_restarted
from mesh.model.problems.problem import Problem, ProblemSubject
from mesh.model.words import duration
from mesh.node.monitoring.event_log import EventLog
from mesh.node.monitoring.internal_errors import STRICT, origin_of

logger = logging.getLogger(__name__)

SHOWN_SECONDS = 24 * 3600
"""How long a failure is shown although the service runs again."""


@dataclass(slots=True)
class _Failures:
    cause: str = ""
    is_bug: bool = False
    count: int = 0
    last_at: float = 0.0
    is_down: bool = False


def first_error(error: BaseException) -> BaseException:
    return first_error(error.exceptions[0]) if isinstance(error, BaseExceptionGroup) else error


class ServiceHealth:
    def __init__(self, event_log: EventLog, clock: Callable[[], float] = time.monotonic) -> None:
        self._event_log = event_log
        self._clock = clock
        self._failures: dict[str, _Failures] = {}

    def started(self, name: str) -> None:
        if name in self._failures:
            self._failures[name].is_down = False

    def failed(self, name: str, errors: Exception, pause: float) -> None:
        """Log a failure, unless it repeats the last one. In strict mode, raise it if it is a bug."""
        error = first_error(errors)
        is_bug = not isinstance(error, MeshError)
        if is_bug and os.environ.get(STRICT):
            raise errors
        # Other members read the cause, and the text of an arbitrary exception may contain a secret.
        cause = origin_of(error) if is_bug else str(error).rstrip(".")
        known, now = self._failures.setdefault(name, _Failures()), self._clock()
        if cause != known.cause or now - known.last_at > 10 * max(pause, 60):
            text = f"the service for {name} has failed, and restarts in {duration(pause)}: {cause}"
            self._event_log.warn("service-failed", text)
            if is_bug:
                logger.error("Please report this internal error.", exc_info=errors)
        self._failures[name] = _Failures(cause, is_bug, known.count + 1, now, is_down=True)

    def problems(self, machine: ProblemSubject) -> Iterator[Problem]:
        for name, known in self._failures.items():
            if self._clock() - known.last_at < SHOWN_SECONDS:
                kind = service_down if known.is_down else service_restarted
                yield kind(machine, service=name, count=known.count, cause=known.cause, is_bug=known.is_bug)
