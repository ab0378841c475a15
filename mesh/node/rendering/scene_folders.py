"""Unpacks scenes into folders for renderers, and removes the folders when they are no longer needed."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection
from itertools import count
from pathlib import Path

import trio

from mesh.model.ids import Digest
from mesh.model.scene_parts import ALL_PARTS
from mesh.node.storage.disk import NodeDisk
from mesh.system import files


class SceneFolders:
    def __init__(self, disk: NodeDisk, scenes: Path, start: Callable[..., None]) -> None:
        """Each scene gets a folder under `scenes`. The scenes of a series share a parent folder
        (`mesh/engines/hosting/series.py`). `start(task, *arguments)` runs a task in the background."""
        self._disk = disk
        self._scenes = scenes
        self._start = start
        self._locks: dict[Path, trio.Lock] = {}
        self._roots: dict[Path, Digest] = {}
        """The root digest of each completely unpacked folder, oldest first."""
        self._parts: dict[Path, int] = {}
        """The parts of the scene that each folder has."""
        self._numbers = count()
        self._removals: set[trio.Event] = set()

    def has(self, folder: Path, parts: int = ALL_PARTS) -> bool:
        # A user or a cleanup job may delete the folder.
        return folder in self._roots and not parts & ~self._parts[folder] and os.path.exists(folder)

    def roots_of(self, folders: Collection[Path]) -> set[Digest]:
        return {root for folder, root in self._roots.items() if folder in folders}

    async def unpack(self, root: Digest, folder: Path, parts: int = ALL_PARTS) -> None:
        """Unpack the scene `root` with these parts into `folder`. Raises the errors of `BlockStore.materialise`."""
        async with self._locks.setdefault(folder, trio.Lock()):
            if self.has(folder, parts):
                return
            before = self._parts[folder] if self.has(folder, 0) else 0
            series = [each for each in self._roots.items() if each[0].parent == folder.parent != self._scenes]
            await self._disk.materialise(root, folder, series[-1] if series else None, parts=parts)
            self._roots[folder], self._parts[folder] = root, before | parts

    def keep(self, roots: Collection[Digest], folders: Collection[Path]) -> None:
        """Remove all unpacked scenes except those in `roots` or `folders`, and have the store compacted."""
        self._disk.upkeep.tidy_soon()
        for folder, lock in list(self._locks.items()):
            if lock.locked() or folder in folders or self._roots.get(folder) in roots:
                continue
            self._roots.pop(folder, None)
            self._parts.pop(folder, None)
            self._removals.add(done := trio.Event())
            self._start(self._remove_and_signal, folder, lock, done)

    async def wait_removed(self) -> None:
        """Wait for the removals that `keep` has started."""
        for done in tuple(self._removals):
            await done.wait()

    async def _remove_and_signal(self, folder: Path, lock: trio.Lock, done: trio.Event) -> None:
        try:
            await self._remove(folder, lock)
        finally:
            self._removals.remove(done)
            done.set()

    async def _remove(self, folder: Path, lock: trio.Lock) -> None:
        """Rename first, because the scene may be needed again while its files are being deleted."""
        gone = self._scenes / f".gone-{next(self._numbers)}"
        async with lock:
            if folder in self._roots or self._locks.get(folder) is not lock:
                return  # it has been unpacked again, or removed already
            try:
                await trio.to_thread.run_sync(files.replace, folder, gone)
            except FileNotFoundError:
                pass
            except OSError:
                return  # a program has a file open, so the next `keep` tries again
            if not lock.statistics().tasks_waiting:
                del self._locks[folder]
        await trio.to_thread.run_sync(files.remove_tree, gone)
