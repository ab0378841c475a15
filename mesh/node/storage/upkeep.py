"""Runs the block store's background work: early syncs during a transfer, and compaction."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import trio

from mesh.blocks.errors import DiskFault
from mesh.blocks.store import BlockStore

SYNC_SECONDS = 0.5
"""The pause between syncs while a scene is written. The disk then works during the transfer, instead of after it."""
TIDY_SECONDS = 1.0
"""The delay before compaction, which lets a renderer open the scene that was just unpacked."""


class Upkeep:
    """A failed write is reported to `refused(fault)`."""

    def __init__(self, store: BlockStore, refused: Callable[[DiskFault], None]) -> None:
        self._refused = refused
        self._tasks: dict[str, tuple[Callable[[], None], float]] = {
            "sync": (store.flush, SYNC_SECONDS),
            "tidy": (partial(store.tidy, trio.from_thread.check_cancelled), TIDY_SECONDS),
        }
        self._wanted = {name: trio.Event() for name in self._tasks}

    def sync_soon(self) -> None:
        self._wanted["sync"].set()

    def tidy_soon(self) -> None:
        self._wanted["tidy"].set()

    async def run(self) -> None:
        """Serve until cancelled."""
        async with trio.open_nursery() as nursery:
            for name in self._tasks:
                nursery.start_soon(self._serve, name)

    async def _serve(self, name: str) -> None:
        work, delay = self._tasks[name]
        while True:
            await self._wanted[name].wait()
            await trio.sleep(delay)
            self._wanted[name] = trio.Event()
            try:
                await trio.to_thread.run_sync(work)
            except DiskFault as error:
                self._refused(error)
