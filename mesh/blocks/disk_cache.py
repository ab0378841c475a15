"""A size-limited cache of blocks on disk, addressed by digest. It knows about blobs only through pins.

Small blocks are stored in the SQLite index. Each larger block is written to a temporary file and renamed
to its digest, with `.zst` appended if it is compressed. `flush` makes many blocks durable at once by
syncing their files, their folders and the index's log. Correctness does not depend on write order, because
every block is verified against its digest when it is read. After a crash the index only has to be
reconciled with the files, and a damaged or missing index is rebuilt from them.

One lock protects the index and is held only briefly. File reads, hashing, compression and syncs run
concurrently outside it.
"""

from __future__ import annotations

import threading
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import Self

from mesh.blocks.compression import from_form, to_form
from mesh.blocks.disk import Disk, fault
from mesh.blocks.errors import BlockAbsent, BlockCorrupt, DiskFault, DiskFull, WrongBytes
from mesh.blocks.index import BlockIndex, Row
from mesh.blocks.recipe import BLOCK_MAX, digest_of
from mesh.blocks.syncs import Syncs
from mesh.blocks.walk import present_blocks
from mesh.config.aside import make_folder
from mesh.model.ids import DIGEST_SIZE, Digest
from mesh.wire.blocks import BLOCK_DATA_MAX, BlockData, BlockForm

SMALL = 8192
"""Blocks up to this stored size in bytes are kept in the index."""
_GATHER = 8 << 20
"""Bytes of blocks to collect before adding them to the index in one batch."""
_ENDINGS = {BlockForm.PLAIN: "", BlockForm.ZSTD: ".zst"}


@dataclass(frozen=True, slots=True)
class CacheUsage:
    bytes: int
    """The stored size, after compression."""
    blocks: int
    capacity: int


class DiskCache:
    """Evicts the least recently used blocks to stay under `capacity` bytes. Blocks of pinned blobs are
    never evicted, even if they alone exceed it."""

    def __init__(
        self,
        folder: Path,
        capacity: int,
        disk: Disk | None = None,
        damaged: Callable[[str], None] = lambda _sentence: None,
    ) -> None:
        """Open or create the cache. Raises DiskFault.

        `damaged(message)` is called, from any thread, when damage is found. Blocks may then be missing.
        """
        self.folder = folder
        self.capacity = capacity
        self._disk = disk or Disk()
        self._lock = threading.RLock()
        self._guarded: Counter[Digest] = Counter()
        self._crowded_until = 0
        self._serial = 0
        self._damaged = damaged
        self._rots = False
        """Whether any damage has been found since the cache was opened."""
        self._files = folder / "blocks"
        self._partial = folder / "partial"
        try:
            make_folder(self._files)
            make_folder(self._partial)
            self._index = BlockIndex(folder / "index.sqlite", self._in_files, self._tell)
            self._syncs = Syncs(self._disk, self._files, self._index.sync_path)
            self._mend()
        except OSError as error:
            raise fault(folder, error) from error

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()

    def close(self) -> None:
        with suppress(DiskFault):  # unflushed data is then recovered as after a power cut
            self.flush()
        with self._lock:
            self._index.close()

    # --- blocks ---------------------------------------------------------------------------------------

    def put(self, data: bytes) -> Digest:
        """Store one block of at most `BLOCK_MAX` bytes, durably. Raises DiskFull."""
        digest = digest_of(data)
        self._add([self._row(digest, data)])
        self.flush()
        return digest

    def get(self, digest: Digest) -> bytes:
        """Return a block's verified bytes. Raises BlockAbsent, or drops the block and raises BlockCorrupt."""
        return self._read(digest)[1]

    def get_data(self, digest: Digest) -> BlockData:
        """Return a verified block in its stored form, ready to send. Raises BlockAbsent or BlockCorrupt."""
        return self._read(digest)[0]

    def has(self, digest: Digest) -> bool:
        return not self.absent((digest,))

    def absent(self, digests: Collection[Digest]) -> set[Digest]:
        with self._lock:
            return set(digests) - self._index.present(digests)

    def touch(self, digests: Iterable[Digest]) -> None:
        """Mark blocks as recently used, so that others are evicted first."""
        with self._lock:
            self._index.touch(digests)

    def flush(self) -> None:
        """Make everything stored so far durable. Threads that arrive during a flush share the next one.
        Raises DiskFull."""
        try:
            self._syncs.flush()
        except OSError as error:
            raise fault(self.folder, error) from error

    # --- pinning and eviction -------------------------------------------------------------------------

    def pin(self, owner: bytes, root: Digest) -> None:
        """Keep all blocks of the blob `root`, including those not yet stored, until `unpin(owner)`."""
        self.pin_all([(owner, root)])

    def unpin(self, owner: bytes) -> None:
        self.pin_all([(owner, None)])

    def pin_all(self, pins: Sequence[tuple[bytes, Digest | None]]) -> None:
        """Apply pins in order. A root of None unpins everything for that owner."""
        with self._lock:
            self._with_room(partial(self._index.pin_all, pins), 1)
            if any(root is None for _, root in pins):
                self._crowded_until = 0

    def owners(self) -> tuple[bytes, ...]:
        """Return all owners that have pins."""
        with self._lock:
            return self._index.owners()

    def usage(self) -> CacheUsage:
        """Return the usage without taking the lock, so that the event loop never waits for a batch."""
        return CacheUsage(self._index.total, self._index.count, self.capacity)

    def evictable(self) -> int:
        """Return the total size of the blocks that could be evicted."""
        with self._lock:
            kept = self._kept()
            return sum(size for digest, size, _ in self._index.by_use() if digest not in kept)

    def give_back(self, wanted: int) -> int:
        """Evict unpinned blocks to free up to `wanted` bytes, and return the bytes freed."""
        return self._evict(wanted)

    def _kept(self) -> set[Digest]:
        return present_blocks(self, self._index.pinned()) | set(self._guarded)

    def _make_room(self, needed: int) -> None:
        """Evict blocks before `needed` bytes are added. Frees an extra 5% of the capacity, so that the
        walk over pinned blobs is rare."""
        slack = self.capacity // 20
        with self._lock:
            above = self._index.total + needed - self.capacity
            if above > 0 and self._index.total >= self._crowded_until:
                freed = self._evict(above + slack)
                self._crowded_until = self._index.total + slack if freed < above else 0

    def _evict(self, wanted: int) -> int:
        """Evict unpinned blocks, least recently used first, until `wanted` bytes are free. Returns the
        bytes freed.

        Files are deleted before their rows, because on a full disk the index cannot be written either.
        """
        with self._lock:
            kept = self._kept()
            victims: list[tuple[Digest, int]] = []
            freed = 0
            for digest, size, form in self._index.by_use():
                if freed >= wanted:
                    break
                if digest not in kept:
                    if form is not None:
                        self._disk.remove(self._path(digest, form))
                    victims.append((digest, size))
                    freed += size
            self._index.remove(victims)
            return freed

    def _with_room(self, action: Callable[[], None], needed: int) -> None:
        """Run `action`. If the disk is full, evict blocks and retry once. Raises DiskFault."""
        for is_last in (False, True):
            try:
                try:
                    action()
                    return
                except OSError as error:
                    raise fault(self.folder, error, needed) from error
            except DiskFull:
                if is_last or not self._evict(needed + _GATHER):
                    raise

    # --- internals ------------------------------------------------------------------------------------

    @contextmanager
    def _guarding(self) -> Iterator[Callable[[bytes], Digest]]:
        """Yield a function that adds blocks in batches, and protect them from eviction until the context
        exits."""
        guarded: list[Digest] = []
        rows: dict[Digest, Row] = {}
        gathered = 0

        def add(data: bytes) -> Digest:
            nonlocal gathered
            digest = digest_of(data)
            guarded.append(digest)
            with self._lock:
                self._guarded[digest] += 1
            if digest not in rows and self._lacks(digest):
                rows[digest] = self._row(digest, data)
                gathered += rows[digest].size
            if gathered >= _GATHER:
                self._add(list(rows.values()))
                rows.clear()
                gathered = 0
            return digest

        try:
            yield add
            self._add(list(rows.values()))
        finally:
            with self._lock:
                self._guarded.subtract(guarded)
                self._guarded = +self._guarded
                self._index.touch(guarded)

    def _lacks(self, digest: Digest) -> bool:
        """Return whether a block must be stored. Once damage has been seen, existing blocks are verified
        first, so that a user who resubmits a scene is not asked for it a third time."""
        if self._rots:
            with suppress(BlockAbsent, BlockCorrupt):
                self.get(digest)
        return not self.has(digest)

    def _row(self, digest: Digest, data: bytes) -> Row:
        if len(data) > BLOCK_MAX:
            raise ValueError(f"a block of {len(data)} bytes")
        form, stored = to_form(data)
        return Row(digest, form, len(stored), stored)

    def _add(self, rows: Sequence[Row]) -> None:
        """Store blocks. No partial file remains after a failure."""
        with self._lock:
            absent = self.absent([row.digest for row in rows])
            self._index.touch(row.digest for row in rows if row.digest not in absent)
        fresh = [row for row in rows if row.digest in absent]
        if not fresh:
            return
        needed = sum(row.size for row in fresh)
        self._make_room(needed)
        partials: dict[Digest, Path] = {}
        try:
            for row in fresh:
                if row.size > SMALL and row.data is not None:
                    path = partials[row.digest] = self._partial / str(self._next_serial())
                    self._with_room(partial(self._disk.write, path, row.data), needed)
            self._with_room(partial(self._place, fresh, partials), needed)
        finally:
            for path in partials.values():
                with suppress(OSError):  # the next start removes it
                    self._disk.remove(path)

    def _place(self, rows: Sequence[Row], partials: dict[Digest, Path]) -> None:
        """Move the files in `partials` into place and add the rows to the index.

        A block that another thread stored meanwhile is left alone. Its row and file agree on a form, which
        may differ from ours.
        """
        moved: list[tuple[Path, Path]] = []
        placed: list[Row] = []
        with self._lock:
            known = self._index.present([row.digest for row in rows])
            try:
                for row in rows:
                    if row.digest in known:
                        continue
                    if row.digest in partials:
                        source, target = partials[row.digest], self._path(row.digest, row.form)
                        self._disk.rename(source, target)
                        moved.append((source, target))
                        placed.append(replace(row, data=None))
                    else:
                        placed.append(row)
                self._index.add(placed)
            except Exception:
                for source, target in moved:
                    with suppress(OSError):
                        self._disk.rename(target, source)
                raise
            self._syncs.placed(target for _, target in moved)
        for row in placed:
            partials.pop(row.digest, None)

    def _read(self, digest: Digest) -> tuple[BlockData, bytes]:
        with self._lock:
            row = self._index.find(digest)
            if row is not None:
                self._index.touch((digest,))
        if row is None:
            raise BlockAbsent(digest=digest.hex()[:16])
        try:
            stored, plain = self._load(row)
        except FileNotFoundError as error:
            self._drop(row)
            raise BlockAbsent(digest=digest.hex()[:16]) from error
        except (WrongBytes, OSError) as error:
            self._drop(row)
            raise BlockCorrupt(digest=digest.hex()[:16], folder=self.folder) from error
        return BlockData(digest, row.form, stored), plain

    def _load(self, row: Row) -> tuple[bytes, bytes]:
        """Return a block's stored bytes and its verified plain bytes. Raises OSError or WrongBytes."""
        stored = self._disk.read(self._path(row.digest, row.form)) if row.data is None else row.data
        plain = from_form(row.form, stored)
        if digest_of(plain) != row.digest:
            raise WrongBytes("a block that changed on disk")
        return stored, plain

    def _drop(self, row: Row) -> None:
        """Remove an unreadable block, as far as the disk allows."""
        with self._lock, suppress(OSError, DiskFault):
            if not self._index.present((row.digest,)):
                return  # another thread has evicted it meanwhile
            if row.data is None:
                self._disk.remove(self._path(row.digest, row.form))
            self._index.remove([(row.digest, row.size)])
        self._tell_of_lost()

    def _tell(self, sentence: str) -> None:
        self._rots = True
        self._damaged(sentence)

    def _tell_of_lost(self) -> None:
        self._tell(
            f"Blocks in {self.folder} are missing or corrupt. They will be fetched from other nodes or rendered again. "
            "Check that disk for errors"
        )

    def _path(self, digest: Digest, form: BlockForm) -> Path:
        name = digest.hex()
        return self._files.joinpath(name[0], name + _ENDINGS[form])

    def _in_files(self) -> Iterator[Row]:
        """Yield a row for each block file, based on its name."""
        return filter(None, (self._named(path, size) for path, size in self._disk.files(self._files)))

    def _named(self, path: Path, size: int) -> Row | None:
        """Return the row for a block file based on its name, or None if it is not a block file."""
        name, dot, ending = path.name.partition(".")
        form = BlockForm.ZSTD if dot + ending == _ENDINGS[BlockForm.ZSTD] else BlockForm.PLAIN
        try:
            digest = Digest(bytes.fromhex(name))
        except ValueError:
            return None
        is_block = path == self._path(digest, form) and len(digest) == DIGEST_SIZE and size <= BLOCK_DATA_MAX
        return Row(digest, form, size, None) if is_block else None

    def _next_serial(self) -> int:
        with self._lock:
            self._serial += 1
            return self._serial

    def _mend(self) -> None:
        """Reconcile the index with the files after an unclean shutdown."""
        for path, _ in self._disk.files(self._partial):
            self._disk.remove(path)
        if not self._index.was_torn:
            return
        files = dict(self._disk.files(self._files))
        lost = []
        for digest, size, form in self._index.by_use():
            if form is not None and files.get(path := self._path(digest, form)) == size:
                del files[path]
            elif form is not None:
                lost.append((digest, size))
        self._index.remove(lost)
        strays = [row for path, size in files.items() if (row := self._named(path, size)) is not None]
        known = self._index.present([row.digest for row in strays])
        adopted = {row.digest: row for row in strays if row.digest not in known and self._is_whole(row)}
        self._index.add(adopted.values())
        for path in files.keys() - {self._path(row.digest, row.form) for row in adopted.values()}:
            self._disk.remove(path)
        if lost:
            self._tell_of_lost()

    def _is_whole(self, row: Row) -> bool:
        try:
            self._load(row)
        except (OSError, WrongBytes):
            return False
        return True
