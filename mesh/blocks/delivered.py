"""Reads the blocks of evicted results from the files that they were delivered as (docs/design/eviction.md).

A result is a table followed by its files. The index keeps the table, the paths and the recipes, and the range of the result that each
leaf covers. A block is found only by its digest and is returned only if it has that digest, so no other bytes can leave a user's folder.
"""

from __future__ import annotations

import json
import os
import sqlite3
import stat
import sys
import threading
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple, TypeVar

from mesh.blocks.database import Database, execute_rows, select_in
from mesh.blocks.errors import BadRecipe
from mesh.blocks.recipe import BLOCK_MAX, BlockRef, decode_recipe, digest_of
from mesh.blocks.walk import BlockSource
from mesh.model.ids import Digest, JobId
from mesh.system import files

T = TypeVar("T")

FORMAT = 1
_PLACES_AT_ONCE = 8
_MAX_BLOCKS = 1 << 20
"""A few recipes that list each other many times could describe far more."""
_SCHEMA = """
CREATE TABLE result (id INTEGER PRIMARY KEY, job BLOB NOT NULL, root BLOB NOT NULL, head BLOB NOT NULL, files TEXT NOT NULL);
CREATE INDEX result_by_job ON result (job, root);
CREATE TABLE block (
    digest BLOB NOT NULL,
    result INTEGER NOT NULL,
    start INTEGER NOT NULL,
    size INTEGER NOT NULL,
    recipe BLOB,
    PRIMARY KEY (digest, result)
) WITHOUT ROWID;
CREATE INDEX block_by_result ON block (result);
"""
_LOCATIONS = f"""
SELECT id, start, size, recipe, head, files FROM block JOIN result ON result = id
WHERE digest = ? AND result < ? ORDER BY result DESC LIMIT {_PLACES_AT_ONCE}
"""


class BlockRange(NamedTuple):
    digest: Digest
    start: int
    size: int
    recipe: bytes | None = None
    """A recipe is in no file, so it is kept whole."""


class DeliveredResult(NamedTuple):
    head: bytes
    """The bytes before its first file."""
    files: Sequence[tuple[str, int]]
    """The real path and the size of each file."""

    def read(self, block: BlockRange) -> bytes | None:
        """Return a block's verified bytes, unless a file has changed. It blocks while their drive hangs."""
        with suppress(OSError, ValueError):
            data = block.recipe or b"".join(
                self._pieces(block.start, block.start + min(block.size, BLOCK_MAX))
            )
            if digest_of(data) == block.digest:
                return data
        return None

    def matches(self, blocks: Sequence[BlockRange]) -> bool:
        """Return whether the files are exactly those of the result with these blocks."""
        return all(map(self.read, blocks))

    def _pieces(self, start: int, stop: int) -> Iterator[bytes]:
        """Yield a range of the result from its head and its files.

        It stops early at a path that is no longer a regular file of the recorded size, or that now leads
        through a symbolic link.
        """
        yield self.head[start:stop]
        file_start = len(self.head)
        for path, size in self.files:
            low, high = max(start, file_start), min(stop, file_start + size)
            if low < high:
                status = os.lstat(path)
                if (
                    not stat.S_ISREG(status.st_mode)
                    or status.st_size != size
                    or os.path.realpath(path) != path
                ):
                    return
                yield files.read_at(path, low - file_start, high - low)
            file_start += size


def block_ranges(source: BlockSource, root: Digest) -> list[BlockRange]:
    """Return the recipes and the leaves of a blob, in order. Raises BlockAbsent, BlockCorrupt, BadRecipe."""
    found, stack, offset = list[BlockRange](), [BlockRef(root)], 0
    while stack:
        part = stack.pop()
        if len(found) > _MAX_BLOCKS:
            raise BadRecipe(digest=root.hex()[:16], reason="it has too many blocks")
        if part.is_recipe:
            data = source.get(part.digest)
            found.append(BlockRange(part.digest, 0, len(data), data))
            stack += reversed(decode_recipe(data, part).parts)
        else:
            found.append(BlockRange(part.digest, offset, part.size))
            offset += part.size
    return found


def _locations(digest: Digest, before: int, database: sqlite3.Connection) -> list[Any]:
    """Return a batch of the locations of a block, newest first, from results whose id is below `before`."""
    return database.execute(_LOCATIONS, (digest, before)).fetchall()


class DeliveredIndex:
    """Records where the blocks of delivered results lie in the user's files.

    It is thread-safe, and its methods raise DiskFault. The database exists only on machines that have
    delivered frames.
    """

    def __init__(self, path: Path, damaged: Callable[[str], None]) -> None:
        self._path, self._damaged = path, damaged
        self._lock = threading.Lock()
        self._database: Database | None = None
        self.exists = path.exists()

    def add(
        self, job: JobId, results: Sequence[tuple[Digest, DeliveredResult, Sequence[BlockRange]]]
    ) -> None:
        """Durably record the files and block ranges of a job's results. A result that is recorded with the
        same files is skipped."""

        def add(database: sqlite3.Connection) -> None:
            for root, result, blocks in results:
                row = job, root, result.head, json.dumps(result.files)
                known = "SELECT 1 FROM result WHERE job = ? AND root = ? AND head = ? AND files = ?"
                if not database.execute(known, row).fetchone():
                    number = database.execute("INSERT INTO result VALUES (NULL, ?, ?, ?, ?)", row).lastrowid
                    rows = [(block.digest, number, *block[1:]) for block in blocks]
                    execute_rows(database, "INSERT OR IGNORE INTO block VALUES {}", rows)

        if results:
            with self._lock:
                self._ensure_open().transaction(add)

    def known(self, digests: Collection[Digest]) -> list[Digest]:
        """Return those of the digests that have a recorded location. Their files may have changed since."""
        query = "SELECT DISTINCT digest FROM block WHERE digest"
        found = {row[0] for row in self._query(lambda database: select_in(database, query, digests))}
        return [digest for digest in digests if digest in found]

    def read(self, digest: Digest) -> bytes | None:
        """Return a verified block from any delivered file that still has it, or None. The newest result is
        tried first.

        This blocks while the file's drive hangs.
        """
        before = sys.maxsize
        while rows := self._query(partial(_locations, digest, before)):
            before = rows[-1][0]
            for _, start, size, recipe, head, paths in rows:
                with suppress(ValueError, TypeError):  # the row is damaged
                    if data := DeliveredResult(head, json.loads(paths)).read(
                        BlockRange(digest, start, size, recipe)
                    ):
                        return data
        return None

    def jobs(self) -> list[JobId]:
        return [
            row[0]
            for row in self._query(
                lambda database: database.execute("SELECT DISTINCT job FROM result").fetchall()
            )
        ]

    def forget(self, job: JobId) -> None:
        """Delete the records of a job. The user's files are not touched."""

        def forget(database: sqlite3.Connection) -> None:
            database.execute(
                "DELETE FROM block WHERE result IN (SELECT id FROM result WHERE job = ?)", (job,)
            )
            database.execute("DELETE FROM result WHERE job = ?", (job,))

        if self.exists:
            with self._lock:
                self._ensure_open().transaction(forget)

    def close(self) -> None:
        with self._lock:
            self.exists = False  # a thread that a hung drive has held up must not open it again
            if self._database is not None:
                self._database.close()

    def _query(self, work: Callable[[sqlite3.Connection], list[T]]) -> list[T]:
        with self._lock:
            return self._ensure_open().run(work) if self.exists else []

    def _ensure_open(self) -> Database:
        if self._database is None:
            self._database = Database(
                self._path, _SCHEMA, FORMAT, "FULL", lambda _new, _rows: None, self._damaged
            )
            self.exists = True
        return self._database
