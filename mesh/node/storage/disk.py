"""Runs the node's disk I/O on the block store and the record store, in worker threads.

Performs the effects that touch the disk, and passes their results back as events. Records are written in
order and in batches, and are retried until the write succeeds.
"""

from __future__ import annotations

import logging
import os
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, aclosing, nullcontext
from errno import EFBIG
from pathlib import Path

import trio

from mesh.blocks import events as blocks
from mesh.blocks.errors import BadRecipe, BadTree, BlockAbsent, BlockCorrupt, DiskFault
from mesh.blocks.file_index import Stored
from mesh.blocks.recipe import LEVELS_MAX
from mesh.blocks.records import RecordStore
from mesh.blocks.store import BlockStore
from mesh.blocks.survey import Survey, survey
from mesh.blocks.tree import TreeEntry
from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.scene_parts import ALL_PARTS, FileSelection
from mesh.model.traits import FRAME_IN_MEMORY
from mesh.model.transfer import UNPACKING
from mesh.node.loading import InstallationChanged, load_module
from mesh.node.monitoring.internal_errors import STRICT, origin_of
from mesh.node.storage.blob_writer import AGAIN_SECONDS, BlobNotStored, BlobWriter, Outcome
from mesh.node.storage.block_exchange import BlockExchange
from mesh.node.storage.leases import ReadLeases
from mesh.node.storage.result_blocks import cut_result
from mesh.node.storage.scene_room import SceneRoom
from mesh.node.storage.transfers import Transfers
from mesh.node.storage.upkeep import Upkeep
from mesh.node.storage.volumes.reader import VolumeReader
from mesh.system import resources
from mesh.wire.codec import Unencodable, encode_record
from mesh.wire.effects import BlobFailed, BlobReady, Compare, Compared, Persist, StoreBlob, Unpin

logger = logging.getLogger(__name__)

THREADS = 4
"""Maximum number of concurrent disk operations."""

GATHER_SECONDS = 0.02
"""How long records are collected before a write. A commit costs the same for one record or many."""

READ_CHUNK = 1 << 20


class NodeDisk:
    """`answer(event)` passes an event to the node's state machines. A failed write is first reported to
    `refused(fault)`."""

    def __init__(
        self,
        store: BlockStore,
        records: RecordStore,
        answer: Callable[[object], None],
        refused: Callable[[DiskFault], None],
        *,
        link_files: bool = False,
    ) -> None:
        """With `link_files`, scene folders share their files with the store. That needs a sandbox that forbids writing."""
        self._link_files = link_files
        self.transfers = Transfers()
        self.volumes = VolumeReader(
            store, self.transfers, (), NodeId(b""), lambda _key: False, logger.warning
        )
        """The node replaces this with a reader for the volumes in its settings."""
        self.survived: Callable[[object], AbstractContextManager[object]] = nullcontext
        """The node replaces this with `InternalErrors.survived`."""
        self.upkeep = Upkeep(store, refused)
        self.scene_room = SceneRoom(store)
        self.store = store
        self.records = records
        self._answer = answer
        self.refused = refused
        self._limiter = trio.CapacityLimiter(THREADS)
        self._unpackers = trio.CapacityLimiter(THREADS)
        """Unpacking a scene can take very long, so it has its own threads and blocks no other I/O."""
        self._uploaders = trio.CapacityLimiter(THREADS)
        """So has an upload, whose thread waits for the client."""
        self._nursery: trio.Nursery | None = None
        self.blob_writer = BlobWriter(store, self._limiter, answer, refused)
        self.exchange = BlockExchange(store, self._limiter, answer, refused, self.upkeep.sync_soon)
        self.delivered = self.exchange.delivered
        self.leases = ReadLeases(store)
        self._restoring: list[Digest] = []
        store.hold(self, self._restoring)
        self._to_write: dict[tuple[JobId, tuple[str, ...]], object | None] = {}
        """Pending records by key, in arrival order. Only the latest record for a key is written."""
        self.writing_records = trio.Lock()
        """Held while `records` is changed, so that changes keep their order."""
        self._news = trio.Event()
        self._batch_over = trio.Event()
        """Set when the write of the records now in `_to_write` has succeeded or failed."""
        self._under_way = trio.Event()
        """The same event for the previous batch."""
        self._under_way.set()

    async def run(self, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Serve until cancelled. Pending records are still written on cancellation."""
        async with trio.open_nursery() as nursery:
            self._nursery = nursery
            nursery.start_soon(self.blob_writer.run)
            nursery.start_soon(self.exchange.run)
            nursery.start_soon(self.upkeep.run)
            task_status.started()
            try:
                await self._write_records()
            finally:
                with trio.CancelScope(shield=True):
                    await self._write_rest()

    # --- records --------------------------------------------------------------------------------------

    def persist(self, effect: Persist) -> None:
        if not effect.key:
            for name in [name for name in self._to_write if name[0] == effect.job]:
                del self._to_write[name]
        self._to_write[effect.job, effect.key] = effect.record
        self._news.set()

    async def records_written(self) -> None:
        """Wait until all pending records are on disk, or their failure has been reported to `refused`."""
        await (self._batch_over if self._to_write else self._under_way).wait()

    async def _write_records(self) -> None:
        pause = GATHER_SECONDS
        while True:
            await self._news.wait()
            await trio.sleep(pause)
            pause = GATHER_SECONDS
            self._news = trio.Event()
            batch, self._to_write = self._to_write, {}
            self._under_way, self._batch_over = self._batch_over, trio.Event()
            try:
                await self._write_batch(batch)
            except DiskFault as error:
                self.refused(error)
                # Newer records replace the failed ones, and a job's deletion must stay after its records.
                older = {name: record for name, record in batch.items() if name not in self._to_write}
                self._to_write = older | self._to_write
                pause = AGAIN_SECONDS
                self._news.set()
            self._under_way.set()

    async def _write_rest(self) -> None:
        try:
            while self._to_write:
                batch, self._to_write = self._to_write, {}
                await self._write_batch(batch)
        except DiskFault as error:
            logger.warning("The latest job records could not be saved: %s", error)

    async def _write_batch(self, batch: Mapping[tuple[JobId, tuple[str, ...]], object | None]) -> None:
        with trio.CancelScope(shield=True):  # the batch is no longer in `_to_write`
            async with self.writing_records:
                await trio.to_thread.run_sync(self.records.write, _encoded(batch), limiter=self._limiter)

    # --- blocks ---------------------------------------------------------------------------------------

    def ask_local(self, effect: blocks.CheckStore) -> None:
        self.start(self._ask_local, effect)

    def store_blob(self, effect: StoreBlob) -> None:
        def event(outcome: Outcome) -> object:
            if isinstance(outcome, BlobNotStored):
                return BlobFailed(effect.root, outcome.reason)
            return BlobReady(effect.root)

        self.blob_writer.keep(effect.job, effect.root, effect.block, event)

    def unpin(self, effect: Unpin) -> None:
        self.blob_writer.unpin(effect.job, effect.root, expires=effect.expires)
        if effect.root is None and self.store.delivered.exists:
            self.start(self.delivered.forget, effect.job)

    def start(self, task: Callable[..., Awaitable[object]], *args: object) -> None:
        """Run a background task for as long as the disk is in use."""
        assert self._nursery is not None
        self._nursery.start_soon(self._run_task, task, args)

    async def _run_task(self, task: Callable[..., Awaitable[object]], args: Sequence[object]) -> None:
        with self.survived(task):
            await task(*args)

    async def _ask_local(self, effect: blocks.CheckStore) -> None:
        try:
            found = await self.survey(effect.root, effect.selection)
            lacking = found.files if found.missing else ()
            needed = sum(part.size for part in found.missing) if lacking else 0
            if effect.selection and not await self.scene_room.admits_fetch(effect.selection, needed):
                self._answer(
                    blocks.StoreCheckFailed(effect.root, "the disk has no room for it yet", is_postponed=True)
                )
                return
            if lacking and effect.selection and await self.volumes.read(effect.selection, lacking):
                found = await self.survey(effect.root, effect.selection)
            elif found.missing and await self.delivered.known((effect.root,)):
                found = await self._restore(effect.root, found)
        except (BadRecipe, BadTree, BlockAbsent, BlockCorrupt, DiskFault) as error:
            if isinstance(error, DiskFault):
                self.refused(error)
            self._answer(blocks.StoreCheckFailed(effect.root, str(error)))
        except Exception as error:
            self._answer(blocks.StoreCheckFailed(effect.root, f"internal error: {origin_of(error)}"))
            raise
        else:
            self._answer(blocks.StoreChecked(effect.root, found.missing, found.parts))

    async def _restore(self, root: Digest, found: Survey) -> Survey:
        """Read an evicted result from its files. Each round reveals the next level of its tree."""
        self._restoring.append(root)
        try:
            for _ in range(LEVELS_MAX + 1):
                if not await self.delivered.restore(found.missing):
                    break
                found = await self.survey(root)
        finally:
            self._restoring.remove(root)
        return found

    async def survey(self, root: Digest, selection: FileSelection | None = None) -> Survey:
        """Run `survey` in a thread."""
        return await trio.to_thread.run_sync(survey, self.store, root, selection, limiter=self._limiter)

    # --- audits ---------------------------------------------------------------------------------------

    def compare(self, effect: Compare) -> None:
        self.start(self._compare, effect)

    async def _compare(self, effect: Compare) -> None:
        try:
            await load_module("mesh.render.pixels")
            mine = await at_most(effect.max_bytes, self.read_blob(effect.rerendered))
            theirs = await at_most(effect.max_bytes, self.read_blob(effect.pixels))
        except (BlockAbsent, BlockCorrupt, BadRecipe, DiskFault, InstallationChanged):
            return  # skip this audit
        if len(theirs) == FRAME_IN_MEMORY:
            return  # too large to compare, and it may be correct
        equal = await trio.to_thread.run_sync(_same_piece, theirs, effect, mine, limiter=self._limiter)
        self._answer(Compared(effect.job, effect.renderer, effect.pixels, effect.piece, equal))

    # --- whole blobs ----------------------------------------------------------------------------------

    async def put_stream(self, chunks: AsyncIterator[bytes]) -> tuple[Digest, int]:
        """Store a stream of bytes as a blob. Returns (root, size). Raises DiskFault."""

        async def next_chunk() -> bytes | None:
            return await anext(chunks, None)

        def pull() -> Iterator[bytes]:
            while (chunk := trio.from_thread.run(next_chunk)) is not None:
                yield chunk

        return await trio.to_thread.run_sync(lambda: self.store.put_upload(pull()), limiter=self._uploaders)

    async def put_bytes(self, data: bytes) -> tuple[Digest, int]:
        """Store bytes as a blob. Returns (root, size). Raises DiskFault."""
        return await trio.to_thread.run_sync(self.store.put_blob, [data], limiter=self._limiter)

    async def put_file(self, path: Path, seen: Callable[[bytes], object] = len) -> tuple[Digest, int]:
        """Store a file as a blob, cut as in a submission. `seen` gets each chunk. Returns (root, size). Raises DiskFault or OSError."""

        def chunks() -> Iterator[bytes]:
            with path.open("rb") as file:
                while chunk := file.read(READ_CHUNK):
                    seen(chunk)
                    yield chunk

        return await trio.to_thread.run_sync(self.store.put_blob, chunks(), limiter=self._limiter)

    async def put_result(self, path: Path) -> tuple[Digest, int]:
        """Store a renderer's result as a blob. Returns (root, size). Raises DiskFault or OSError."""

        def put() -> tuple[Digest, int]:
            with path.open("rb") as file:
                is_empty = not file.peek(1)
                return self.store.put_blob(()) if is_empty else self.store.put_pieces(cut_result(file))

        return await trio.to_thread.run_sync(put, limiter=self._limiter)

    async def get_file(self, root: Digest, path: Path, most: int) -> None:
        """Write a blob to a file. Raises BlockAbsent, BlockCorrupt, BadRecipe, or OSError if it exceeds
        `most` bytes."""

        def get() -> None:
            size = 0
            with path.open("wb") as file:
                for chunk in self.store.read_blob(root):
                    size += file.write(chunk)
                    if size > most:
                        raise OSError(EFBIG, os.strerror(EFBIG))

        await trio.to_thread.run_sync(get, limiter=self._limiter)

    async def put_tree(self, entries: tuple[TreeEntry, ...]) -> Digest:
        """Store a scene's file table. Raises BadTree or DiskFault."""
        return await trio.to_thread.run_sync(self.store.put_scene, entries, limiter=self._limiter)

    async def whole(self, root: Digest) -> bool:
        """Return whether a blob, or a scene with all its files, is complete here. Raises BadRecipe or
        BadTree."""
        return not await trio.to_thread.run_sync(self.store.missing, root, limiter=self._limiter)

    async def remember(self, mark: str, stored: Stored) -> None:
        """Record which blob the file with this mark has become. Raises DiskFault."""
        await trio.to_thread.run_sync(self.store.remember, {mark: stored}, limiter=self._limiter)

    async def known_files(self, marks: Sequence[str]) -> tuple[Stored | None, ...]:
        """Run `BlockStore.known_files` in a thread."""
        return await trio.to_thread.run_sync(self.store.known_files, marks, limiter=self._limiter)

    def room(self) -> int:
        """Return how many bytes the store could hold with nothing pinned, given its limit and the disk's
        size."""
        usage = self.store.usage()
        return min(usage.capacity, usage.bytes + resources.disk_usage(self.store.folder).free)

    async def tree(self, root: Digest) -> tuple[TreeEntry, ...]:
        """Return the files of the scene `root`. Raises the errors of `BlockStore.tree`."""
        return await trio.to_thread.run_sync(self.store.tree, root, limiter=self._limiter)

    async def materialise(
        self, root: Digest, folder: Path, earlier: tuple[Path, Digest] | None, parts: int = ALL_PARTS
    ) -> None:
        """Run `BlockStore.materialise` in a thread, and measure its progress."""

        def progress(size: int) -> None:
            trio.from_thread.check_cancelled()
            meter.advance(size)

        def unpack() -> None:
            split = self.store.split(root)
            wanted = (*(() if folder.exists() else split.common), *split.files_of(parts))
            meter.total = sum(entry.size for entry in wanted)
            self.store.materialise(root, folder, earlier, self._link_files, progress, parts)

        with self.transfers.measuring(UNPACKING, 0, root) as meter:
            await trio.to_thread.run_sync(unpack, limiter=self._unpackers)
        self.upkeep.tidy_soon()

    async def read_small(self, root: Digest, size: int) -> bytes | None:
        """Read a blob of `size` bytes with one call to a thread. Returns None if it is not intact here, or has another size."""

        def read() -> bytes | None:
            data = b""
            try:
                for chunk in self.store.read_blob(root):
                    data += chunk
                    if len(data) > size:
                        return None
            except (BlockAbsent, BlockCorrupt, BadRecipe, DiskFault):
                return None
            return data if len(data) == size else None

        return await trio.to_thread.run_sync(read, limiter=self._limiter)

    async def read_blob(self, root: Digest) -> AsyncGenerator[bytes, None]:
        """Yield the bytes of a locally stored blob. Raises BlockAbsent, BlockCorrupt or BadRecipe."""
        source = self.store.read_blob(root)
        while True:
            chunk = await trio.to_thread.run_sync(next, source, None, limiter=self._limiter)
            if chunk is None:
                return
            yield chunk


async def at_most(most: int, chunks: AsyncGenerator[bytes, None]) -> bytes:
    """Read at most `most` bytes of a peer's payload, and never more than `FRAME_IN_MEMORY`. A few
    malicious blocks that reference each other can expand to a terabyte."""
    most, data = min(most, FRAME_IN_MEMORY), bytearray()
    async with aclosing(chunks):
        async for chunk in chunks:
            data += chunk[: most - len(data)]
            if len(data) == most:
                break
    return bytes(data)


def _same_piece(whole: bytes, effect: Compare, piece: bytes) -> bool:
    from mesh.render.pixels import same_piece  # numpy costs 10 MB, so load it only for audits

    return same_piece(whole, effect.unit, piece, effect.piece, effect.tolerance)


def _encoded(
    batch: Mapping[tuple[JobId, tuple[str, ...]], object | None],
) -> Iterator[tuple[JobId, tuple[str, ...], bytes | None]]:
    """Encode a batch. A record that violates its declared limits is a bug, and is logged and skipped."""
    for (job, key), record in batch.items():
        try:
            data = None if record is None else encode_record(record)
        except Unencodable:
            if os.environ.get(STRICT):
                raise
            logger.exception("A job record cannot be encoded. Please report this bug.")
            continue
        yield job, key, data
