"""Fails the units that exceed their job's frame timeout, and kills their renderers.

It counts calls instead of reading a clock, so the time during which the machine or the node is suspended does not count.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from mesh.engines.hosting.host import EngineHost
from mesh.model.controls import time_span
from mesh.model.status import Stage
from mesh.wire.effects import Attempt

MIN_LOAD_SECONDS = 3600
"""Loading is timed separately. It can take much longer than a frame, and would start again after each timeout."""
_ADVICE = "If the frame needs longer, raise --frame-timeout"


class FrameTimeouts:
    def __init__(self, timeout_of: Callable[[Attempt], int]) -> None:
        self._timeout_of = timeout_of
        self._seconds: dict[tuple[Attempt, bool], int] = {}

    def tick(self, hosts: Iterable[EngineHost]) -> None:
        """Call this once a second."""
        before, self._seconds = self._seconds, {}
        for host in hosts:
            if (attempt := host.current) is None:
                continue
            is_loading = host.stage is not Stage.READY
            seconds = self._seconds[attempt, is_loading] = before.get((attempt, is_loading), -1) + 1
            if not 0 < (timeout := self._timeout_of(attempt)) <= seconds:
                continue
            if not is_loading:
                host.abort(
                    f"it took longer than the frame timeout of {time_span(timeout)}. {_ADVICE}",
                    timeout=timeout,
                )
            elif seconds >= MIN_LOAD_SECONDS:
                host.abort(
                    f"the scene was still loading after {time_span(seconds)}, and the job has a frame timeout. "
                    "If it needs longer, remove --frame-timeout"
                )
