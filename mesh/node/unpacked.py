"""Scenes as files, for renderers to read: unpacked when they are needed, and removed once they are not."""

from __future__ import annotations

import shutil
from collections.abc import Callable, Collection
from contextlib import suppress
from itertools import count
from pathlib import Path

import trio

from mesh.model.ids import Digest
from mesh.node.disk import NodeDisk


class Unpacked:
    def __init__(self, disk: NodeDisk, scenes: Path, start: Callable[..., None]) -> None:
        """All are below `scenes`: a folder for each, and those of a series in one more (`mesh/engines/series.py`).
        `start(task, *arguments)` runs a task in the background."""
        self._disk = disk
        self._scenes = scenes
        self._start = start
        self._locks: dict[Path, trio.Lock] = {}
        self._roots: dict[Path, Digest] = {}
        """Of those that are whole, the newest last."""
        self._numbers = count()

    def has(self, folder: Path) -> bool:
        return folder in self._roots and folder.exists()  # people tidy up, and so do their machines

    async def unpack(self, root: Digest, folder: Path) -> None:
        """Raises what `BlockStore.materialise` does."""
        async with self._locks.setdefault(folder, trio.Lock()):
            series = [each for each in self._roots.items() if each[0].parent == folder.parent != self._scenes]
            await self._disk.materialise(root, folder, series[-1] if series else None)
            self._roots[folder] = root

    def keep(self, roots: Collection[Digest], folders: Collection[Path]) -> None:
        """Removes all but these scenes and these folders."""
        for folder, lock in list(self._locks.items()):
            if lock.locked() or folder in folders or self._roots.get(folder) in roots:
                continue
            del self._locks[folder]
            self._roots.pop(folder, None)
            # Out of the way at once: the same scene may be wanted again while half of its files are left.
            with suppress(OSError):
                gone = folder.rename(self._scenes / f".gone-{next(self._numbers)}")
                self._start(trio.to_thread.run_sync, shutil.rmtree, gone, True)
