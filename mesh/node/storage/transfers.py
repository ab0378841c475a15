"""Measures the scenes that this node is storing, fetching or unpacking, for progress displays and statistics."""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from mesh.model.ids import Digest
from mesh.model.transfer import FETCHING, TransferStatus

_AVERAGE_SECONDS = 5.0
_QUIET_SECONDS = 0.5
"""Work that takes less time than this is not reported."""
_REMEMBERED = 256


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
        samples, done = self._samples, self.done
        while len(samples) > 1 and now - samples[1][0] >= _AVERAGE_SECONDS:
            samples.popleft()
        samples.append((now, done))
        since, before = samples[0]
        if now - since < _QUIET_SECONDS:
            return None
        return TransferStatus.of(self._stage, done, self.total, (done - before) / (now - since))


class Transfers:
    """Use it from the node's own thread."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self.clock = clock
        self._working: list[Meter] = []
        self._fetching: Meter | None = None
        self._received = 0
        self._fetched_since: dict[Digest, float] = {}
        self._took: dict[Digest, float] = {}

    @contextmanager
    def measuring(self, stage: str, total: int, scene: Digest | None = None) -> Iterator[Meter]:
        """Report the yielded meter until the context exits. The time is added to `took(scene)`."""
        began = self.clock()
        meter = Meter(stage, total, began)
        self._working.append(meter)
        try:
            yield meter
        finally:
            self._working.remove(meter)
            if scene is not None:
                self._spent(scene, began)

    def fetch_began(self, scene: Digest) -> None:
        self._fetched_since.setdefault(scene, self.clock())
        _trim(self._fetched_since)

    def fetch_ended(self, blob: Digest) -> None:
        if blob in self._fetched_since:
            self._spent(blob, self._fetched_since.pop(blob))

    def took(self, scene: Digest) -> float | None:
        """Return the seconds that this node spent fetching and unpacking one of its recent scenes."""
        return self._took.get(scene)

    def current(self, received: int, missing: int) -> TransferStatus | None:
        """Return the transfer to display. The arguments are the result of `Fetcher.progress`."""
        now = self.clock()
        if not missing:
            self._fetching = None
        elif self._fetching is None:
            self._fetching = Meter(FETCHING, received + missing, now, received)
        else:
            self._fetching.advance(
                max(0, received - self._received)
            )  # it drops when one of several scenes is done
            self._fetching.total = self._fetching.done + missing
        self._received = received
        meters = [*self._working, *filter(None, [self._fetching])]
        return next(filter(None, [meter.status(now) for meter in meters]), None)

    def _spent(self, scene: Digest, since: float) -> None:
        self._took[scene] = self._took.get(scene, 0.0) + self.clock() - since
        _trim(self._took)


def _trim(recent: dict[Digest, float]) -> None:
    if len(recent) > _REMEMBERED:
        del recent[next(iter(recent))]
