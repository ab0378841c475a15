"""Decides whether a scene may take disk space, so that waiting jobs cannot stop those that would free it (docs/design/eviction.md)."""

from __future__ import annotations

import shutil
import time
from collections.abc import Awaitable, Callable

import trio

from mesh.blocks.errors import NoRoomToStore
from mesh.blocks.store import BlockStore
from mesh.model.ids import Digest
from mesh.model.scene_parts import FileSelection
from mesh.model.words import size
from mesh.node.storage.free_space import WALK_SHARE, free_floor
from mesh.sched.storage.room import reserve_of

_MAX_RESERVE_FACTOR = 32
"""No scene has to leave more than so many times its own size, so small jobs still run on a crowded disk."""


class SceneRoom:
    def __init__(self, store: BlockStore) -> None:
        self._store = store
        self.is_needed: Callable[[Digest], bool] = lambda _scene: True
        """Whether this node is rendering a scene, or has nothing else to render."""
        self.is_fetching: Callable[[Digest], bool] = lambda _key: False
        self.close_finished: Callable[[], Awaitable[None]] = trio.lowlevel.checkpoint
        """Has idle renderers release the files of finished scenes."""
        self._fetches: dict[Digest, int] = {}
        """The bytes that each admitted fetch lacked at its start."""
        self._taken = 0
        """What could not be evicted at the last walk over the index, and all that has been admitted since."""
        self._next_walk = 0.0
        self._lock = trio.Lock()

    async def make_for_import(self, needed: int) -> None:
        """Raises NoRoomToStore, DiskFault and OSError."""
        try:
            await trio.to_thread.run_sync(self._make, needed)
        except NoRoomToStore:
            await self.close_finished()
            await trio.to_thread.run_sync(self._make, needed)

    def _make(self, needed: int) -> None:
        """A scene leaves the reserve to the other jobs, which free their space only by delivering their frames."""
        store = self._store
        used, usage = store.usage().bytes, shutil.disk_usage(store.folder)
        to_unpack = min(needed + 2 * free_floor(usage.total), _MAX_RESERVE_FACTOR * needed)
        reserve = min(reserve_of(used + usage.free), to_unpack)
        if needed + reserve > usage.free:
            evictable = store.evictable()
            room = max(0, usage.free + evictable - min(reserve, used - evictable))
            if needed > room:
                raise NoRoomToStore(needed=size(needed), folder=store.folder, room=size(room))
            store.give_back_weak(needed - usage.free)

    async def admits_fetch(self, files: FileSelection, needed: int) -> bool:
        """Call this whenever the disk has been asked what it lacks of these files. Raises DiskFault."""
        async with self._lock:
            self._fetches = {key: lacked for key, lacked in self._fetches.items() if self.is_fetching(key)}
            if not needed:
                self._fetches.pop(files.key, None)
            elif files.key not in self._fetches:
                if not await self.fits_ahead(needed):
                    if not self.is_needed(files.scene):
                        return False
                    await self.close_finished()
                self._fetches[files.key] = needed
                self._taken += needed
            return True

    async def fits_ahead(self, needed: int) -> bool:
        """Whether files that are not needed yet leave half of the space to the job that is. Raises DiskFault."""
        try:
            return await trio.to_thread.run_sync(self._fits_ahead, needed, sum(self._fetches.values()))
        except OSError:  # `FreeSpaceMonitor` reports it
            return False

    def _fits_ahead(self, needed: int, coming: int) -> bool:
        store, began = self._store, time.monotonic()
        used, free = store.usage().bytes, shutil.disk_usage(store.folder).free
        reserve = min((used + free) // 2, _MAX_RESERVE_FACTOR * needed)
        if coming + needed + reserve <= free:
            return True
        if began >= self._next_walk:
            self._taken = used - store.evictable() + coming
            self._next_walk = began + WALK_SHARE * (time.monotonic() - began)
        return self._taken + needed + min(reserve, self._taken) <= used + free
