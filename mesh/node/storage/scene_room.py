"""Decides whether a scene may take disk space, so that waiting jobs cannot stop those that would free it (docs/design/eviction.md)."""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable

import trio

from mesh.blocks.errors import NoRoomToStore, SceneNeverFits
from mesh.blocks.store import BlockStore
from mesh.model.ids import Digest
from mesh.model.scene_parts import FileSelection
from mesh.model.words import size
from mesh.node.storage.free_space import free_floor, next_walk
from mesh.sched.fairness.needed_scenes import Need
from mesh.sched.storage.free_space import reserve_of
from mesh.system import resources

_MAX_RESERVE_FACTOR = 32
"""No scene has to leave more than so many times its own size, so small jobs still run on a crowded disk."""


class SceneRoom:
    def __init__(self, store: BlockStore) -> None:
        self._store = store
        self.need_for: Callable[[Digest], Need] = lambda _scene: Need.NOW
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
        used, usage = store.usage().bytes, resources.disk_usage(store.folder)
        to_unpack = min(needed + free_floor(usage.total), _MAX_RESERVE_FACTOR * needed)
        reserve = min(reserve_of(used + usage.free), to_unpack)
        if needed + reserve > usage.free:
            evictable = store.evictable()
            room = max(0, usage.free + evictable - min(reserve, used - evictable))
            if needed > room:
                # Other jobs may also have an unpacked copy of what they hold in the store.
                at_best = min(usage.total, usage.free + used + (used - evictable))
                error = SceneNeverFits if needed > at_best else NoRoomToStore
                raise error(needed=size(needed), folder=store.folder, room=size(room))
            store.give_back_weak(needed - usage.free)

    async def admits_fetch(self, files: FileSelection, needed: int) -> bool:
        """Call this whenever the disk has been asked what it lacks of these files. Raises DiskFault."""
        async with self._lock:
            self._fetches = {key: lacked for key, lacked in self._fetches.items() if self.is_fetching(key)}
            if not needed:
                self._fetches.pop(files.key, None)
            elif files.key not in self._fetches:
                if not (await self.fits_ahead(needed) or await self._make_way(files.scene, needed)):
                    return False
                self._fetches[files.key] = needed
                self._taken += needed
            return True

    async def _make_way(self, scene: Digest, needed: int) -> bool:
        """Returns whether a scene is fetched although the disk is crowded."""
        need = self.need_for(scene)
        if need is Need.NOW:
            await self.close_finished()
            return True
        if need is Need.INSTEAD and not self._fetches:
            await self.close_finished()
            return await self.fits_ahead(needed, reserve_of)
        return False

    async def fits_ahead(self, needed: int, kept: Callable[[int], int] = lambda space: space // 2) -> bool:
        """Whether files that are not needed yet leave the `kept` part of the space to other jobs. Raises DiskFault."""
        try:
            return await trio.to_thread.run_sync(self._fits_ahead, needed, sum(self._fetches.values()), kept)
        except OSError:  # `FreeSpaceMonitor` reports it
            return False

    def _fits_ahead(self, needed: int, coming: int, kept: Callable[[int], int]) -> bool:
        store, began = self._store, time.monotonic()
        used, free = store.usage().bytes, resources.disk_usage(store.folder).free
        reserve = min(kept(used + free), _MAX_RESERVE_FACTOR * needed)
        if coming + needed + reserve <= free:
            return True
        if began >= self._next_walk:
            self._taken = used - store.evictable() + coming
            self._next_walk = next_walk(began)
        return self._taken + needed + min(reserve, self._taken) <= used + free
