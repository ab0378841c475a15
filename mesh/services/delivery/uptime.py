"""The periods in which this node has run, as far as its data folder knows. All other times count as off."""

from __future__ import annotations

import math
import time
from contextlib import suppress
from dataclasses import replace

from mesh.config.paths import Paths
from mesh.jobs.results.run_token import new_run_token
from mesh.lazy.dataclasses import dataclass
from mesh.services.shelf import checked_json_file

_MAX_RUNS = 100
_SAVE_SECONDS = 60.0


@dataclass(frozen=True, slots=True)
class NodeRun:
    start_ns: int
    end_ns: int


@dataclass(frozen=True, slots=True)
class _StoredRuns:
    runs: tuple[NodeRun, ...] = ()


class Uptime:
    def __init__(self, paths: Paths) -> None:
        # It is not synced. If a power cut loses it, more time counts as off, which can only hold frames.
        self._file = replace(checked_json_file(paths.home / "uptime.json", _StoredRuns), is_cache=True)
        self._earlier = (self._file.read_if_intact() or _StoredRuns()).runs
        self._started, self._saved_at = time.monotonic(), -math.inf
        self.token = new_run_token(paths)

    def current(self) -> NodeRun:
        """The start is counted back from now, because the clock may have been corrected since the machine booted."""
        now_ns = time.time_ns()
        return NodeRun(now_ns - int((time.monotonic() - self._started) * 1e9), now_ns)

    def earlier(self) -> tuple[NodeRun, ...]:
        """A run that seems to have ended after this one started had another clock, and is left out."""
        start_ns = self.current().start_ns
        return tuple(run for run in self._earlier if run.end_ns <= start_ns)

    def includes(self, unix_ns: int) -> bool:
        """Whether a time lies in this run. Requests and jobs have their times in whole milliseconds."""
        run = self.current()
        return run.start_ns - 1_000_000 < unix_ns <= run.end_ns

    def save_now_and_then(self) -> None:
        """Call this while there is work anyway. A timer would keep the disk of an idle machine awake."""
        if time.monotonic() - self._saved_at >= _SAVE_SECONDS:
            self.save()

    def save(self) -> None:
        """Record that the node has run until now."""
        self._saved_at = time.monotonic()
        with suppress(OSError):
            self._file.write(_StoredRuns((*self.earlier(), self.current())[-_MAX_RUNS:]))
