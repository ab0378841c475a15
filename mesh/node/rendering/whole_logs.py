"""The whole logs of the attempts that this node has rendered: a cache of text files, with a folder for each job.

Nothing waits for a log to be written, and losing one loses no result. See docs/design/logs.md.
"""

from __future__ import annotations

import os
import threading
from collections import OrderedDict
from collections.abc import Callable, Collection
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

import trio

from mesh.config.settings import CacheConfig
from mesh.engines.hosting.unit_output import UnitOutput
from mesh.model.attempts import attempt_id
from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.units import Unit
from mesh.node.storage.free_space import comfortable_space
from mesh.sched.view_types import AttemptView
from mesh.system import files, resources
from mesh.wire.previews import MAX_ANSWER

_DISK_BLOCK = 4096
"""Even a short file takes this much, which also bounds the number of files."""
_MAX_UNWRITTEN = 64
"""If the disk is so slow that more logs wait in memory, new ones are dropped."""
_OUTPUT_SECONDS = 10.0
"""How long the end of a unit's output may arrive after its result."""
_GIVE_WAY_SECONDS = 10.0

Answer = TypeVar("Answer")


def log_id(attempt: AttemptView) -> str:
    """Return the ID by which an attempt's whole log is requested. A silent success has none."""
    if attempt.failure is None and attempt.log is None:
        return ""
    return attempt_id(attempt.node, attempt.unit, attempt.log, has_failed=attempt.failure is not None).hex()


class WholeLogs:
    """The oldest logs are evicted first. Only `release` may be called from other threads."""

    def __init__(
        self,
        folder: Path,
        cache: CacheConfig,
        me: NodeId,
        is_known: Callable[[JobId], bool],
        start: Callable[..., None],
    ) -> None:
        """`start(task, *arguments)` runs a task in the background."""
        self._folder, self._me, self._is_known, self._start = folder, me, is_known, start
        self._total_limit = cache.logs_limit
        self._log_limit = min(cache.log_size, cache.logs_limit)
        self._unwritten: dict[Path, trio.Event] = {}
        self._in_order = trio.CapacityLimiter(1)
        """A hung disk holds only one thread, and a job's logs are not removed before its last one is written."""
        self._lock = threading.Lock()
        self._sizes: OrderedDict[Path, int] = OrderedDict()
        self._total = 0

    def keep(
        self, job: JobId, unit: Unit, tail: Digest | None, output: UnitOutput | None, *, has_failed: bool
    ) -> None:
        """Store an attempt's log in the background. `tail` is the end of it that the ledger names."""
        if output is None or not self._log_limit or len(self._unwritten) >= _MAX_UNWRITTEN:
            return
        path = self._path(job, attempt_id(self._me, unit, tail, has_failed=has_failed))
        written = self._unwritten[path] = trio.Event()
        self._start(self._write_when_complete, job, path, output, written)

    async def read(self, job: JobId, attempt: bytes) -> bytes:
        """Return a log, or nothing if it is not here."""
        path = self._path(job, attempt)
        if path in self._unwritten:
            await self._unwritten[path].wait()
        return await self._on_thread(_read, path)

    def drop(self, job: JobId) -> None:
        self._start(self._on_thread, self._remove_job, self._folder / job.hex())

    async def load(self, jobs: Collection[JobId]) -> None:
        """Find the logs of earlier runs, and remove those that belong to none of `jobs`."""
        await self._on_thread(self._load, {job.hex() for job in jobs})

    async def give_way(self) -> None:
        """Remove all logs, because new work needs their space."""
        with trio.move_on_after(
            _GIVE_WAY_SECONDS
        ):  # the scene may be bound for another disk than one that hangs
            await self._on_thread(self.release, self._total)

    def release(self, wanted: int) -> int:
        """Remove the oldest logs to free `wanted` bytes, and return the bytes freed. It blocks."""
        freed = 0
        with self._lock:
            while freed < wanted and self._sizes:
                path, size = self._sizes.popitem(last=False)
                with suppress(OSError):
                    files.remove(path)
                freed += size
            self._total -= freed
        return freed

    def _path(self, job: JobId, attempt: bytes) -> Path:
        return self._folder / job.hex() / f"{attempt.hex()}.log"

    async def _on_thread(self, work: Callable[..., Answer], *arguments: object) -> Answer:
        return await trio.to_thread.run_sync(work, *arguments, limiter=self._in_order, abandon_on_cancel=True)

    async def _write_when_complete(
        self, job: JobId, path: Path, output: UnitOutput, written: trio.Event
    ) -> None:
        try:
            with trio.move_on_after(_OUTPUT_SECONDS):
                await output.complete.wait()
            if output.complete.is_set() and self._is_known(job):
                await self._on_thread(self._write, path, output)
        finally:
            written.set()
            if self._unwritten.get(path) is written:
                del self._unwritten[path]

    def _write(self, path: Path, output: UnitOutput) -> None:
        text, partial = output.text(self._log_limit), path.with_suffix(".partial")
        if not text:
            return
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            total, _, free = resources.disk_usage(path.parent)
            if free - len(text) < comfortable_space(total):
                return
            partial.write_bytes(text)
            files.replace(partial, path)
        except OSError:  # the stored end of the log remains
            with suppress(OSError):
                files.remove(partial)
            return
        self._count(path, len(text))
        self.release(self._total - self._total_limit)

    def _count(self, path: Path, size: int) -> None:
        with self._lock:
            self._total -= self._sizes.pop(path, 0)
            self._sizes[path] = max(size, _DISK_BLOCK)
            self._total += self._sizes[path]

    def _remove_job(self, folder: Path) -> None:
        with self._lock, suppress(OSError):
            for name in os.listdir(folder):
                self._total -= self._sizes.pop(folder / name, 0)
        files.remove_tree(folder)

    def _load(self, jobs: Collection[str]) -> None:
        found = []
        with suppress(OSError):
            for folder in self._folder.iterdir():
                if folder.name not in jobs:
                    self._remove_job(folder)
        for path in self._folder.glob("*/*"):
            with suppress(OSError):
                status = path.stat()
                found.append((status.st_mtime_ns, path, status.st_size))
        for _, path, size in sorted(found):
            self._count(path, size)
        self.release(self._total - self._total_limit)


def _read(path: Path) -> bytes:
    try:
        with path.open("rb") as file:
            return file.read(MAX_ANSWER)
    except OSError:
        return b""
