"""Decides which blocks and files must stay in the store, and in which order the others are evicted."""

from __future__ import annotations

import time
from bisect import bisect_right
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from heapq import merge
from itertools import accumulate, chain, takewhile
from operator import attrgetter
from typing import NamedTuple

from mesh.blocks.file_index import FileRow
from mesh.blocks.index import BlockIndex
from mesh.blocks.walk import BlockSource, present_blocks
from mesh.blocks.whole_files import WholeFiles
from mesh.model.ids import Digest
from mesh.wire.blocks import BlockForm

Pins = frozenset[tuple[bytes, Digest]]
"""Pairs of an owner and a root."""


class Evictable(NamedTuple):
    """A block or a whole file that may be evicted."""

    used: int
    digest: Digest
    size: int
    form: BlockForm | None = None
    """The form of a block that has a file of its own."""
    is_whole_file: bool = False


class Retention:
    """Computes what may be evicted. The caller holds the store's lock."""

    def __init__(self, source: BlockSource, index: BlockIndex, files: WholeFiles) -> None:
        self._source = source
        self._index = index
        self._files = files
        self._guarded: Counter[Digest] = Counter()
        """Blocks and files that are being written."""
        self.held: dict[object, Collection[Digest]] = {}
        """The roots of blobs that no job has pinned yet, by holder. Other threads may add to the collections."""
        self._awaiting_pin: dict[Digest, float] = {}
        """New results and scenes, and until when they wait for their pins."""

    def await_pin(self, root: Digest, seconds: float) -> None:
        """Protect a blob until it is pinned, but for at most `seconds`. Also forgets the oldest
        protections that have expired."""
        now = time.monotonic()
        expired = list(takewhile(lambda old: self._awaiting_pin[old] <= now, self._awaiting_pin))
        self.stop_awaiting((*expired, root))
        self._awaiting_pin[root] = now + seconds

    def stop_awaiting(self, roots: Iterable[Digest]) -> None:
        """End the temporary protection that `await_pin` gave these blobs."""
        for root in roots:
            self._awaiting_pin.pop(root, None)

    def guard(self, digests: Collection[Digest]) -> None:
        self._guarded.update(digests)

    def unguard(self, digests: Collection[Digest]) -> None:
        for digest in digests:
            self._guarded[digest] -= 1
            if not self._guarded[digest]:
                del self._guarded[digest]

    def is_in_use(self, root: Digest) -> bool:
        """Return whether a whole file is being written, or is part of a scene folder."""
        return root in self._guarded or self._files.is_linked(root)

    def older_victims(self, allowance: int) -> list[Evictable]:
        """Like `victims`, without the newest that fit into `allowance` bytes. Expired blocks are never left out."""
        older = []
        for victim in reversed(list(self.victims())):
            if victim.used and victim.size <= allowance:
                allowance -= victim.size
            else:
                older.append(victim)
        return older[::-1]

    def weak_victims(self, weak_pins: Pins, allowance: int) -> list[Evictable]:
        """Return what only `weak_pins` keep, largest first, apart from the smallest `allowance` bytes.

        A scene's table and generated files stay, because the user's files cannot restore them.
        """
        if not weak_pins:
            return []
        skipped = present_blocks(self._source, (root for _, root in weak_pins), includes=_is_generated)
        skipped.update(victim.digest for victim in self.victims())
        weak = (victim for victim in self.victims(weak_pins) if victim.digest not in skipped)
        ordered = sorted(weak, key=attrgetter("size"))
        totals = list(accumulate(victim.size for victim in ordered))
        return ordered[bisect_right(totals, allowance) :][::-1]

    def victims(self, ignored: Pins = frozenset()) -> Iterator[Evictable]:
        """Yield what is not pinned, held or guarded, least recently used first."""
        self._files.write_touches()
        with self._files.index() as index:
            files = index.all_files()
        awaited = (root for root, until in self._awaiting_pin.items() if until > time.monotonic())
        roots = chain(self._index.pinned(ignored), awaited, *map(tuple, self.held.values()))
        kept = present_blocks(self._source, roots, {file.root for file in files if file.whole})
        kept.update(self._guarded)
        blocks = (Evictable(*row) for row in self._index.uses() if row[1] not in kept)
        return merge(blocks, self._evictable_files(files, kept), key=attrgetter("used"))

    def _evictable_files(self, files: list[FileRow], kept: set[Digest]) -> Iterator[Evictable]:
        """Yield the whole files that may be evicted, least recently used first.

        A file stays if it is kept itself, is linked into a scene folder, or has the last readable copy of
        a kept block. The last case is common, because all files from one Blender version share some
        blocks.
        """
        evicted: set[Digest] = set()
        for file in sorted(files, key=attrgetter("used")):
            if file.root in kept or self._files.is_linked(file.root):
                continue
            with self._files.index() as index:
                needed = kept.intersection(extent.digest for extent in index.extents(file.root))
            needed -= self._index.present(needed)
            with self._files.index() as index:
                other_copies = [
                    copy
                    for copy in index.copies(needed)
                    if copy.root != file.root and copy.root not in evicted
                ]
            if needed <= {copy.digest for copy in other_copies} and not self._files.unreadable(other_copies):
                evicted.add(file.root)
                yield Evictable(file.used, file.root, file.size, is_whole_file=True)


def _is_generated(path: str) -> bool:
    """Return whether the mesh generated this file of a scene. The folder `.mesh-files` holds the user's own files."""
    return path.startswith(".mesh-") and not path.startswith(".mesh-files/")
