"""Measures the progress of one transfer."""

from __future__ import annotations

import threading
from collections import deque

from mesh.model.transfer import TransferStatus

_AVERAGE_SECONDS = 5.0
_QUIET_SECONDS = 0.5
"""Work that takes less time than this is not reported."""


class Meter:
    """Counts the bytes of one transfer, and derives its rate from the times at which it is read."""

    def __init__(self, stage: str, total: int, now: float, done: int = 0) -> None:
        self.total = total
        self.done = done
        self._stage = stage
        self._lock = threading.Lock()
        self._samples = deque([(now, done)])

    def advance(self, size: int) -> None:
        """Any thread may call this."""
        with self._lock:
            self.done += size

    def status(self, now: float) -> TransferStatus | None:
        """Return the progress and the average rate of the last few seconds, or None during the first half second."""
        samples, done = self._samples, self.done
        while len(samples) > 1 and now - samples[1][0] >= _AVERAGE_SECONDS:
            samples.popleft()
        samples.append((now, done))
        since, before = samples[0]
        if now - since < _QUIET_SECONDS:
            return None
        return TransferStatus.of(self._stage, done, self.total, (done - before) / (now - since))
