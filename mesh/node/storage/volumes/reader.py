"""Copies the files of a scene from mounted volumes into the store, so that they need not be fetched.

A file is read once. The same bytes are hashed and stored, and they enter the store only if the hash is the expected one.
Renderers read the store's copy, so a later edit on the volume cannot reach them. Whatever fails here is fetched as usual.
"""

from __future__ import annotations

import errno
import math
import stat
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import field
from typing import BinaryIO

import trio

from mesh.blocks.errors import FileChanged
from mesh.blocks.importing import Importer
from mesh.blocks.marks import mark_from
from mesh.blocks.meter import Meter
from mesh.blocks.split import VOLUMES_FILE, find_entry
from mesh.blocks.store import BlockStore
from mesh.blocks.tree import TreeEntry
from mesh.config.volumes import Volume
from mesh.errors import MeshError
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, NodeId
from mesh.model.scene_parts import FileSelection
from mesh.model.transfer import FETCHING
from mesh.model.words import plural
from mesh.node.storage.transfers import Transfers
from mesh.node.storage.volumes.listing import VolumeFile, decode_listing, proof_hasher
from mesh.node.storage.volumes.mounts import resolve_inside

HANG_SECONDS = 5.0
"""A mount that takes this long to answer one call is left alone until that call returns."""
_CHECK_SECONDS = 0.5
_WARNING_SECONDS = 60.0
_READ = 256 << 10
_MAX_REMEMBERED = 10_000


class _Abandoned(Exception):
    """Ends a thread that nothing waits for any more."""


@dataclass(slots=True)
class _Copying:
    """What one thread that reads a volume shares with the task that watches it."""

    mount: str
    submitter: NodeId
    meter: Meter
    waiting_since: float = math.inf
    is_abandoned: bool = False
    copied: int = 0
    failures: list[str] = field(default_factory=list)

    @contextmanager
    def waiting(self) -> Iterator[None]:
        """Enclose each call that touches the volume."""
        self.waiting_since = time.monotonic()
        try:
            yield
        finally:
            self.waiting_since = math.inf
            if self.is_abandoned:
                raise _Abandoned

    def hangs(self) -> bool:
        return time.monotonic() - self.waiting_since >= HANG_SECONDS


class VolumeReader:
    def __init__(
        self,
        store: BlockStore,
        transfers: Transfers,
        volumes: Sequence[Volume],
        me: NodeId,
        is_wanted: Callable[[Digest], bool],
        warn: Callable[[str], None],
    ) -> None:
        """`is_wanted(key)` returns whether a fetch is still needed. `warn` logs a message on this machine."""
        self.copied = 0
        """The size of the files that were taken from volumes since this node started."""
        self._store = store
        self.config, self.me = volumes, me
        self._transfers = transfers
        self._mounts = {volume.name: volume.mount() for volume in volumes if volume.mount()}
        self._is_wanted = is_wanted
        self._warn = warn
        self._threads = trio.CapacityLimiter(math.inf)
        """A thread that hangs keeps its token, so these threads must not count against any others."""
        self._hanging: dict[str, _Copying] = {}
        self._next_warning: dict[str, float] = {}
        self._different: dict[VolumeFile, str] = {}
        """The marks of files that were read in vain, so that they are not read again while they are unchanged."""
        self._last_listing: tuple[tuple[Digest, NodeId], dict[str, VolumeFile]] | None = None

    def silent_volumes(self) -> list[str]:
        """Return the names of the volumes from which a read has not returned. It touches none of them."""
        return [name for name, copying in self._hanging.items() if copying.hangs()]

    async def read(self, selection: FileSelection, files: Sequence[TreeEntry]) -> bool:
        """Store those of the selected files that are on volumes. Returns whether there were any to try.

        Raises the errors of the block store, and none that concern a volume.
        """
        listed = await trio.to_thread.run_sync(self._lacking, selection, files) if self._mounts else {}
        for name, some in listed.items():
            if name not in self.silent_volumes():
                await self._read_volume(name, selection, some)
        return bool(listed)

    def _lacking(self, selection: FileSelection, files: Sequence[TreeEntry]) -> dict[str, list[VolumeFile]]:
        store, found = self._store, dict[str, list[VolumeFile]]()
        entry = find_entry(store.tree(selection.scene), VOLUMES_FILE)
        if entry is None:
            return found
        key, last = (entry.root, selection.submitter), self._last_listing
        if last is None or last[0] != key:
            last = self._last_listing = key, decode_listing(store.read_list(entry), selection.submitter)
        for file in files:
            listed = last[1].get(file.path)
            if listed and listed.volume in self._mounts and not store.has_file(file.root):
                found.setdefault(listed.volume, []).append(listed)
        return found

    async def _read_volume(self, name: str, selection: FileSelection, files: Sequence[VolumeFile]) -> None:
        async def watch() -> None:
            while not copying.hangs() and self._is_wanted(selection.key):  # noqa: ASYNC110 - a hang is no event
                await trio.sleep(_CHECK_SECONDS)
            if copying.hangs():
                self._hanging[name] = copying
                self._report(name, "does not respond, so its files are fetched from other nodes")
            nursery.cancel_scope.cancel()

        with self._transfers.measuring(FETCHING, sum(file.size for file in files), selection.scene) as meter:
            copying, failure = _Copying(self._mounts[name], selection.submitter, meter), None
            async with trio.open_nursery() as nursery:
                nursery.start_soon(watch)
                try:
                    await trio.to_thread.run_sync(
                        self._copy_all, copying, files, abandon_on_cancel=True, limiter=self._threads
                    )
                except MeshError as error:  # raised below, so that it is not wrapped in a group
                    failure = error
                finally:
                    copying.is_abandoned = True
                    nursery.cancel_scope.cancel()
        self.copied += copying.copied
        if failure is not None:
            raise failure
        if copying.failures:
            number = plural(len(copying.failures), "file")
            self._report(
                name, f"did not supply {number}, which other nodes send instead ({copying.failures[0]})"
            )

    def _report(self, name: str, text: str) -> None:
        if trio.current_time() >= self._next_warning.get(name, -math.inf):
            self._next_warning[name] = trio.current_time() + _WARNING_SECONDS
            self._warn(f"the volume {name} at {self._mounts[name]} {text}")

    def _copy_all(self, copying: _Copying, files: Sequence[VolumeFile]) -> None:
        held = set[Digest]()
        importer = Importer(self._store, held, lambda _size: None)
        self._store.hold(importer, held)
        try:
            for file in files:
                try:
                    self._copy(copying, importer, file)
                except FileChanged:
                    copying.failures.append(f"{file.path!r} has changed since it was submitted")
                except OSError as error:
                    copying.failures.append(f"{file.path[:200]!r}: {error.strerror}")
                # Every member sees the progress, so it must not show how much of a file exists.
                copying.meter.advance(file.size)
            importer.commit()
        finally:
            self._store.release(importer)

    def _copy(self, copying: _Copying, importer: Importer, file: VolumeFile) -> None:
        with copying.waiting():
            path = resolve_inside(copying.mount, file.path)
            status = path.stat()
        if not stat.S_ISREG(status.st_mode):
            raise OSError(errno.EINVAL, "it is not a regular file")
        if status.st_size != file.size or self._different.get(file) == mark_from(status):
            raise FileChanged(file=path)
        with copying.waiting():
            stream = path.open("rb", buffering=0)
        try:
            importer.add_stream(_proven(copying, stream, file), file.size)
            copying.copied += file.size
        except FileChanged:
            if len(self._different) >= _MAX_REMEMBERED:
                self._different.clear()
            self._different[file] = mark_from(status)
            raise
        finally:
            with copying.waiting():
                stream.close()


def _proven(copying: _Copying, stream: BinaryIO, file: VolumeFile) -> Iterator[bytes]:
    """Yield the bytes of a file. Raises FileChanged in place of the last chunk unless they match the proof."""
    hasher, left = proof_hasher(copying.submitter), file.size
    while left:
        with copying.waiting():
            chunk = stream.read(min(left, _READ))
        hasher.update(chunk)
        left -= len(chunk)
        if not chunk or (not left and hasher.hexdigest() != file.proof):
            raise FileChanged(file=file.path)
        yield chunk
