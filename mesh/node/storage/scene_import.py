"""Stores a scene whose files the node reads from this machine's disk, in worker threads.

Files that are stored already are recognised by their marks and are not read. The caller learns of progress through a
`Meter`, and cancels the work by cancelling the task.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress

import trio

from mesh.blocks.errors import DiskFault, NoRoomToStore
from mesh.blocks.file_index import Stored
from mesh.blocks.importing import EarlyOffers, Importer, NotTheSameFile, SourceFile
from mesh.blocks.marks import key_of
from mesh.blocks.meter import Meter
from mesh.blocks.recipe import BLOCK_MAX
from mesh.blocks.split import FRAMES_FILE, VOLUMES_FILE, split_scene
from mesh.blocks.tree import TreeEntry, check_limits, check_paths
from mesh.errors import MeshError
from mesh.model.ids import Digest
from mesh.model.transfer import STORING
from mesh.node.storage.disk import NodeDisk
from mesh.node.storage.early_transfer import Recipients, announce_batches, is_worth_sending
from mesh.node.storage.upkeep import SYNC_SECONDS
from mesh.node.storage.volumes.proofs import Proofs

READERS = 2
"""Threads for large files. Most of their time is spent outside the interpreter's lock, unlike that of small files."""
HELD_SECONDS = 120.0
"""How long a stored scene is protected from eviction, so that its job can be submitted and pin it."""


class SceneImport:
    def __init__(
        self, disk: NodeDisk, files: Sequence[SourceFile], recipients: Recipients | None = None
    ) -> None:
        """`recipients` fetch the files of a large scene as soon as they are stored."""
        self._recipients = recipients
        self._disk = disk
        self._store = disk.store
        self._proofs = Proofs(disk.store, disk.volumes.config, disk.volumes.me)
        self._files = [file for file in files if file.name != VOLUMES_FILE]
        self._holder = object()
        self._held: set[Digest] = set()
        self._stored: list[Stored | None] = []
        self._failure: Exception | None = None
        self.meter: Meter | None = None
        """Counts the bytes of the files that have to be read."""

    async def run(self) -> Digest:
        """Store the files and their table durably, and return the scene's root.

        Raises ProjectTooLarge, BadTree and NoRoomToStore before it reads anything, and then FileChanged, NotTheSameFile and
        DiskFault. Files that were completely stored by then are not read again next time.
        """
        try:
            new = await trio.to_thread.run_sync(self._find_new)
            needed = sum(self._files[each].size for each in new)
            await self._disk.scene_room.make_for_import(needed)
            with self._disk.transfers.measuring(STORING, needed) as self.meter:
                await self._read(new, self.meter)
                return await trio.to_thread.run_sync(self._put_tree)
        except (NoRoomToStore, DiskFault):
            self._held.clear()  # or two scenes that do not fit together would keep each other out
            raise
        finally:
            self._disk.start(_release_later, self._disk, self._holder)

    def _find_new(self) -> list[int]:
        """Validate the scene, and return the positions of the files that are not stored yet."""
        store, files = self._store, self._files
        check_limits(len(files), sum(file.size for file in files))
        check_paths([file.name for file in files])
        keys = [key_of(file.path, file.mark) for file in files]
        known = store.recall(keys)
        self._held.update(stored[0] for stored in known if stored)
        store.hold(self._holder, self._held)
        self._stored = [stored if stored and store.has_file(stored[0]) else None for stored in known]
        unproven = self._proofs.find(files, self._stored)
        new = [at for at, stored in enumerate(self._stored) if stored is None or files[at] in unproven]
        store.forget_marks([keys[at] for at in new if known[at]])
        return new

    def _to_send_early(self, new: Sequence[int]) -> list[SourceFile]:
        """Return the new files that every rendering node will fetch, if there are enough of them."""
        files = [self._files[at] for at in new if not self._proofs.is_on_volume(self._files[at])]
        if not (self._recipients and self._recipients.nodes):
            return []
        if listed := next((file for file in self._files if file.name == FRAMES_FILE), None):
            importer = Importer(self._store, self._held, lambda _size: None)
            entry = TreeEntry(listed.name, *importer.add(listed.path, listed.mark))
            importer.commit()
            names = [TreeEntry(file.name, Digest(b""), file.size) for file in files]
            common = {one.path for one in split_scene(names, self._store.read_list(entry)).common}
            files = [file for file in files if file.name in common]
        return files if is_worth_sending([file.size for file in files]) else []

    async def _read(self, new: Sequence[int], meter: Meter) -> None:
        def progress(count: int) -> None:
            trio.from_thread.check_cancelled()
            meter.advance(count)

        async def read(queues: Sequence[deque[int]]) -> None:
            try:
                await trio.to_thread.run_sync(self._read_all, queues, progress, offers)
            except (MeshError, NotTheSameFile) as error:
                self._failure = self._failure or error
                nursery.cancel_scope.cancel()

        small = deque(number for number in new if self._files[number].size <= BLOCK_MAX)
        large = deque(number for number in new if self._files[number].size > BLOCK_MAX)
        early = await trio.to_thread.run_sync(self._to_send_early, new)
        offers = EarlyOffers({file.path for file in early}, deque())
        async with trio.open_nursery() as background:
            background.start_soon(self._keep_syncing)
            if early and self._recipients:
                total = sum(file.size for file in early)
                background.start_soon(announce_batches, self._store, offers, total, self._recipients)
            async with trio.open_nursery() as nursery:
                nursery.start_soon(read, (small, large))
                for _ in range(READERS - 1):
                    nursery.start_soon(read, (large,))
            background.cancel_scope.cancel()
        if self._failure is not None:
            raise self._failure

    async def _keep_syncing(self) -> None:
        while True:
            self._disk.upkeep.sync_soon()
            await trio.sleep(SYNC_SECONDS)

    def _read_all(
        self, queues: Sequence[deque[int]], progress: Callable[[int], None], offers: EarlyOffers
    ) -> None:
        importer = Importer(self._store, self._held, progress, offers)
        try:
            for queue in queues:
                while (number := _next(queue)) is not None:
                    self._stored[number] = self._proofs.add(importer, self._files[number])
        except BaseException:
            with suppress(DiskFault):
                importer.commit()
                self._proofs.save()
            raise
        importer.commit()
        self._proofs.save()

    def _put_tree(self) -> Digest:
        pairs = zip(self._files, self._stored, strict=True)
        listed = self._proofs.entries()
        self._held.update(entry.root for entry in listed)
        root = self._store.put_scene(
            (*listed, *(TreeEntry(file.name, *stored) for file, stored in pairs if stored)), HELD_SECONDS
        )
        self._store.release(self._holder)
        return root


def _next(queue: deque[int]) -> int | None:
    try:
        return queue.popleft()
    except IndexError:
        return None


async def _release_later(disk: NodeDisk, holder: object) -> None:
    await trio.sleep(HELD_SECONDS)
    await trio.to_thread.run_sync(disk.store.release, holder)
