"""Makes writes to the store survive a power cut, by syncing many files, their folders and the index
together.

This is a group commit: all threads that call `flush` during one sync share the next one.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from mesh.blocks.disk import Disk

_THREADS = 16
_VOLUME_SYNC_FROM = 256
"""From this number of files on, one sync of the whole file system is cheaper than one for each file."""


class GroupSync:
    def __init__(self, disk: Disk, folder: Path, log: Path) -> None:
        """`folder` contains the folders of the block files. `log` is the index's write-ahead log, to which
        every change appends."""
        self._disk = disk
        self._folder = folder
        self._log = log
        self._lock = threading.Lock()
        self._syncing = threading.Lock()
        self._unsynced: dict[str, None] = {}
        self._write_count = 1
        """Counts the calls of `note_written`. It starts at 1, so that the first flush covers what an earlier
        process has left."""
        self._synced_count = 0
        """The value of `_write_count` up to which everything is durable."""

    def note_written(self, files: Iterable[str]) -> None:
        """Note that these files, and some rows of the index, have been written and need a sync."""
        with self._lock:
            self._unsynced |= dict.fromkeys(files)
            self._write_count += 1

    def flush(self) -> None:
        """Return once everything that was passed to `note_written` before this call is durable. Raises OSError."""
        with self._lock:
            wanted = self._write_count
        with self._syncing:
            # Another thread's flush may have covered our writes while we waited for the lock.
            if self._synced_count >= wanted:
                return
            with self._lock:
                files, self._unsynced = list(self._unsynced), {}
                reached = self._write_count
            try:
                if len(files) < _VOLUME_SYNC_FROM or not self._disk.sync_volume(self._log.parent):
                    self._sync(list(map(Path, files)))
                    self._sync(list(map(Path, dict.fromkeys(map(os.path.dirname, files)))))
                    self._sync([self._folder, self._log] if files else [self._log])
            except OSError:
                with self._lock:
                    self._unsynced |= dict.fromkeys(files)
                raise
            self._synced_count = reached

    def _sync(self, paths: Sequence[Path]) -> None:
        """Sync paths. Many paths are synced concurrently, so that the file system can commit them together."""
        if len(paths) <= _THREADS:
            self._sync_in_turn(paths)
            return
        with ThreadPoolExecutor(_THREADS) as pool:
            list(pool.map(self._sync_in_turn, (paths[first::_THREADS] for first in range(_THREADS))))

    def _sync_in_turn(self, paths: Sequence[Path]) -> None:
        for path in paths:
            self._disk.sync(path)
