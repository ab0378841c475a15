"""Tracks the scenes that this node is storing, fetching or unpacking, so that it can announce their progress."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from mesh.blocks.meter import Meter
from mesh.model.ids import Digest
from mesh.model.transfer import FETCHING, TRANSFER_STAGES
from mesh.wire.gossip import SCENE_PREFIX, Transfer

_MAX_COUNT = 2**62
"""A forged scene can claim sizes that do not fit into a message."""


class Transfers:
    """Use it from the node's own thread."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._working: dict[Meter, bytes] = {}
        self._fetching: tuple[Meter, bytes] | None = None

    @contextmanager
    def measuring(self, stage: str, total: int, scene: bytes = b"") -> Iterator[Meter]:
        """Announce the yielded meter until the context exits. `scene` is the scene's root, if that is known."""
        meter = Meter(stage, total, self._clock())
        self._working[meter] = scene
        try:
            yield meter
        finally:
            del self._working[meter]

    def current(self, fetch: tuple[Digest, int, int] | None) -> Transfer | None:
        """Return the transfer to announce. `fetch` is the result of `Fetcher.progress`."""
        now, meters = self._clock(), list(self._working.items())
        if fetch is None:
            self._fetching = None
        else:
            scene, received, missing = fetch
            if self._fetching is None or self._fetching[1] != scene or self._fetching[0].done > received:
                self._fetching = Meter(FETCHING, 0, now, received), scene
            self._fetching[0].done, self._fetching[0].total = received, received + missing
            meters.append(self._fetching)
        for meter, root in meters:
            if status := meter.status(now):
                counts = status.done_bytes, status.total_bytes, round(status.bytes_per_second)
                stage = TRANSFER_STAGES.index(status.stage)
                return Transfer(stage, root[:SCENE_PREFIX], *(min(count, _MAX_COUNT) for count in counts))
        return None
