"""Decides from samples of input and processor load whether the owner is using the machine."""

from __future__ import annotations

import math
from collections import deque

from mesh.model.machines import Hold
from mesh.orders.events import UsageSample

LOAD_SECONDS = 3.0
"""Load is averaged over this time, so that a short background task does not cost a frame."""
LEAVING_SECONDS = 10.0
"""Input during this time after `mesh free` is the user leaving the desk."""


class IdleRule:
    """Times are on the state machine's clock."""

    def __init__(self, idle_seconds: float, cores: float) -> None:
        self._idle_seconds = idle_seconds
        self._cores = cores
        self._load_since: float | None = None
        """When the period of the samples in `_load` began. None before the first sample."""
        self._input_at = self._loaded_at = self._freed_at = -math.inf
        self._load: deque[tuple[float, float]] = deque()

    def sample(self, sample: UsageSample, now: float) -> None:
        if self._load_since is None:
            self._load_since = now
        if sample.input_age is not None:
            self._input_at = max(self._input_at, now - sample.input_age)
        self._load.append((now, sample.other_cpu))
        while self._load[0][0] <= now - LOAD_SECONDS:
            self._load_since, _ = self._load.popleft()
        if sum(seconds for _, seconds in self._load) > self._cores * max(
            LOAD_SECONDS, now - self._load_since
        ):
            self._loaded_at = now

    def free(self, now: float) -> None:
        """The user has left, so do not wait. Later input or load counts as usual."""
        self._freed_at, self._loaded_at = now, -math.inf

    def hold(self, now: float) -> Hold:
        since = now - self._idle_seconds
        if self._load_since is None or self._input_at > max(since, self._freed_at + LEAVING_SECONDS):
            return Hold.IN_USE
        return Hold.LOADED if self._loaded_at > since else Hold.NONE
