"""Decides how many renderers work on a job side by side, from the cores and the memory that they leave unused."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Collection
from functools import partial

import psutil

from mesh.engines.hosting.hosts import ALONE, EngineHosts, Sharing
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId
from mesh.model.manifest import Manifest
from mesh.sched.events import SetRenderers
from mesh.system import resources

MAX_MEASURED, MAX_ON_CARD = 8, 2
MIN_UNUSED, MIN_IDLE = 0.08, 0.04
"""Another renderer starts if the renderers leave this part of the threads unused, and this part stays idle. The node needs
some of it to store the frames."""
MIN_GAIN = 1.05
"""It stays if the cores in use grow by this factor."""
WINDOW_SECONDS, PAUSE_SECONDS = 1.9, 10.0
"""The shortest measurement, and the longest pause after one that has changed nothing."""
MAX_HELD, PRESSURE_HELD, PRESSURE_FREE = 0.5, 0.75, 0.1
"""Parts of the memory: what all renderers may be expected to hold, and the use or the rest at which only one continues."""


@dataclass(frozen=True, slots=True)
class Reading:
    at: float
    worked: float
    """Processor seconds of the renderers."""
    idle: float
    """Processor seconds that nothing on this machine has used."""


class Gauges:
    """Reading the renderers' figures lists all processes of the machine, so it is done at most once a second."""

    def __init__(self, hosts: EngineHosts) -> None:
        self._hosts = hosts

    def now(self) -> float:
        return time.monotonic()

    def processor(self) -> Reading:
        return Reading(self.now(), sum(host.worked() for host in self._hosts.lanes), psutil.cpu_times().idle)

    def held(self) -> list[int]:
        return [host.held() for host in self._hosts.lanes]

    def memory(self) -> tuple[int, int]:
        """The bytes that renderers may have, and those that are available now."""
        total = min(resources.physical_memory(), self._hosts.memory or sys.maxsize)
        return total, resources.available_memory()


@dataclass(slots=True)
class _JobRenderers:
    manifest: Manifest
    count: int = 1
    limit: int = sys.maxsize
    """A higher count has been no faster, or has run into trouble."""
    peak: int = 0
    """The most memory that one renderer has held."""
    load_seconds: float = 0.0
    frames: int = 0
    """Those that have ended since `began`, or since the count has changed."""
    began: Reading | None = None
    pause: float = 0.0
    paused_until: float = 0.0
    before: tuple[int, float] | None = None
    """While a higher count is on trial: the previous one, and the cores that it used."""


class RendererCounts:
    def __init__(self, hosts: EngineHosts, gauges: Gauges) -> None:
        self._hosts, self._gauges = hosts, gauges
        self.fixed = 0
        """The setting `frames_at_once`."""
        self._jobs: dict[JobId, _JobRenderers] = {}

    def sharing(self, job: JobId, manifest: Manifest) -> Sharing:
        """Return how the next unit of a job shares the machine."""
        if len(manifest.frames) == 1 or manifest.traits.in_order:
            return ALONE
        state = self._jobs.setdefault(job, _JobRenderers(manifest))
        count = self._fixed_count(state) or state.count
        return Sharing(count, count if count > 1 and self._divides_threads else 1)

    @property
    def _divides_threads(self) -> bool:
        """Otherwise each renderer has a thread for every core, so none restarts, and the last frame uses the whole machine."""
        return bool(self.fixed) or self._hosts.threads < resources.cores()

    def _fixed_count(self, state: _JobRenderers) -> int:
        return self.fixed and min(
            self.fixed, state.limit, self._hosts.max_renderers(state.manifest, MAX_ON_CARD)
        )

    def frame_ended(self, job: JobId, load_seconds: float) -> None:
        if (state := self._jobs.get(job)) is not None:
            state.frames += 1
            if load_seconds:
                state.load_seconds, state.began, state.frames = load_seconds, None, state.count

    def failed(self, job: JobId, begun_as: Sharing) -> SetRenderers | None:
        """Go back to one renderer, because the others may be the cause. Returns None if there was only one."""
        state = self._jobs.get(job)
        if state is None or (state.count == 1 and begun_as == ALONE):
            return None
        state.limit = 1
        return self._set(job, 1)

    def forget(self, has_ended: Callable[[JobId], bool]) -> list[SetRenderers]:
        """A job that is started again begins with one renderer."""
        ended = {job: self._jobs.pop(job) for job in list(filter(has_ended, self._jobs))}
        return [SetRenderers(job, 1) for job, state in ended.items() if state.count > 1]

    def tick(
        self, running: Collection[JobId], frames_ahead: Callable[[JobId], float], *, is_lent: bool
    ) -> list[SetRenderers]:
        """Call this once a second. A live view that has borrowed the machine waits for only one frame."""
        changes = []
        for job, state in self._jobs.items():
            if job not in running or len(running) > 1:
                state.began = None
            if job in running:
                count = 1 if is_lent else self._wanted(state, partial(frames_ahead, job))
                if count != state.count:
                    changes.append(self._set(job, count))
        return changes

    def _set(self, job: JobId, count: int) -> SetRenderers:
        state = self._jobs[job]
        restart = count > state.count and self._divides_threads and not self.fixed
        state.before = state.before if count > state.count else None
        state.count, state.began, state.frames = count, None, 0
        return SetRenderers(job, count, restart)

    def _wanted(self, state: _JobRenderers, frames_ahead: Callable[[], float]) -> int:
        most = min(state.limit, self._hosts.threads, MAX_MEASURED)
        is_measured = not self.fixed and most > 1 and self._hosts.may_add_renderers(state.manifest)
        is_due = is_measured and self._gauges.now() >= state.paused_until
        if not (is_due or state.count > 1):
            return self._fixed_count(state) or 1
        held, (total, free) = self._gauges.held(), self._gauges.memory()
        state.peak = max(state.peak, *held, 1)
        if state.count > 1 and (sum(held) > PRESSURE_HELD * total or free < PRESSURE_FREE * total):
            state.limit = 1
            return 1
        if not is_due:
            return self._fixed_count(state) or min(state.count, most)
        fitting = min(
            MAX_HELD * total / state.peak, state.count + (free - PRESSURE_FREE * total) / (2 * state.peak)
        )
        return self._measure(state, min(most, int(fitting)), frames_ahead)

    def _measure(self, state: _JobRenderers, most: int, frames_ahead: Callable[[], float]) -> int:
        """A measurement covers whole frames of every renderer, and no loading."""
        count, began, frames = state.count, state.began, state.frames
        if (
            frames < count
            or self._hosts.is_loading
            or (began and self._gauges.now() < began.at + WINDOW_SECONDS)
        ):
            return count
        now = state.began = self._gauges.processor()
        state.frames = 0
        if began is None:
            return count
        seconds, threads = now.at - began.at, self._hosts.threads
        used = max(0.01, (now.worked - began.worked) / seconds)
        before, state.before = state.before, None
        if before and used < MIN_GAIN * before[1]:
            state.limit = before[0]
            return state.limit
        spare, left = min(threads - used, (now.idle - began.idle) / seconds), frames_ahead()
        has_room = threads - used >= MIN_UNUSED * threads and spare >= MIN_IDLE * threads
        saved = left * seconds / frames * spare / (used + spare) if has_room else 0.0
        more = min(most, int(left / 2), max(count + 1, int(count * (used + spare) / used)))
        if more > count and saved > 2 * state.load_seconds:
            state.before = count, used
            return more
        # Other programs start with a job, so the first measurements may find no idle core.
        state.paused_until, state.pause = (
            now.at + state.pause,
            min(PAUSE_SECONDS, state.pause + WINDOW_SECONDS),
        )
        return count
