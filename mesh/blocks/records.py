"""Small durable records of the node's machines: (job, key) -> bytes, in SQLite. Knows not what they mean.

Made for the scheduler's `Persist` effects: written in batches, one commit and one sync each, read back once
at start-up. Each has a checksum, since SQLite has none and would hand out what a disk made of a value: where one does
not hold, the whole database is made anew of those that do.
"""

from __future__ import annotations

import sqlite3
import threading
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from types import TracebackType
from typing import Self

from mesh.blocks.database import Corrupt, Database, execute_rows
from mesh.blocks.recipe import digest_of
from mesh.blocks.salvage import Values
from mesh.config.aside import ENDING
from mesh.model.ids import JobId, short

FORMAT = 2

_SCHEMA = """
CREATE TABLE record (job BLOB NOT NULL, key BLOB NOT NULL, value BLOB NOT NULL, PRIMARY KEY (job, key))
WITHOUT ROWID;
"""
_CHECK = 8
"""Bytes of a record's checksum, which are before it."""

Key = tuple[str, ...]


class RecordStore:
    """Safe for use by several threads."""

    def __init__(self, path: Path, damaged: Callable[[str], None] = lambda _sentence: None) -> None:
        """Opens or makes the database; its folder exists. `damaged` is called from any thread with a sentence for people
        where records may be missing that were here. Raises DiskFault, as all of these do."""
        self._path = path
        self._lock = threading.Lock()
        self._database = Database(path, _SCHEMA, FORMAT, "FULL", _refill, damaged)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()

    def close(self) -> None:
        with self._lock:
            self._database.close()

    def write(self, records: Iterable[tuple[JobId, Key, bytes | None]]) -> None:
        """Replaces the record of each (job, key), in this order; None deletes it, and with an empty key all
        records of the job. All is on disk when this returns, and nothing when it raises."""
        emptied, last = _final(records)
        if not emptied and not last:
            return
        gone: dict[JobId, list[tuple[bytes]]] = {}
        kept: list[tuple[JobId, bytes, bytes]] = []
        for (job, key), value in last.items():
            if value is None:
                gone.setdefault(job, []).append((key,))
            else:
                kept.append((job, key, _check(job, key, value) + value))

        def write(database: sqlite3.Connection) -> None:
            for job in emptied:
                database.execute("DELETE FROM record WHERE job = ?", (job,))
            for job, keys in gone.items():
                execute_rows(database, "DELETE FROM record WHERE job = ? AND key IN (VALUES {})", keys, job)
            execute_rows(database, "INSERT OR REPLACE INTO record VALUES {}", kept)

        with self._lock:
            self._database.change(write)

    def jobs(self) -> tuple[JobId, ...]:
        """Jobs that have records, in the order of their ids."""
        query = "SELECT DISTINCT job FROM record ORDER BY job"
        with self._lock:
            rows = self._database.run(lambda database: database.execute(query).fetchall())
        return tuple(JobId(row[0]) for row in rows)

    def read(self, job: JobId) -> Iterator[tuple[Key, bytes]]:
        """A job's records in the order of their keys."""
        query = "SELECT job, key, value FROM record WHERE job = ? ORDER BY key"

        def read(database: sqlite3.Connection) -> list[Values]:
            rows = database.execute(query, (job,)).fetchall()
            if not all(map(_is_true, rows)):
                raise Corrupt
            return rows

        with self._lock:
            rows = self._database.run(read)
        for _, key, value in rows:
            assert isinstance(key, bytes) and isinstance(value, bytes)
            yield tuple(key.decode().split("\0")), value[_CHECK:]

    def set_aside(self, job: JobId) -> Path:
        """Moves a job's records into a store of their own beside this one; says where that is."""
        aside = self._path.with_name(f"job-{short(job)}{ENDING}")
        with RecordStore(aside) as other:
            other.write((job, key, value) for key, value in self.read(job))
        self.write([(job, (), None)])
        return aside


def _check(job: bytes, key: bytes, value: bytes) -> bytes:
    return digest_of(b"%b%d %b%b" % (job, len(key), key, value))[:_CHECK]


def _is_true(row: Values) -> bool:
    """Whether this store wrote it as it is."""
    match row:
        case (bytes(job), bytes(key), bytes(value)):
            return _check(job, key, value[_CHECK:]) == value[:_CHECK]
    return False


def _refill(database: sqlite3.Connection, found: Iterator[Values]) -> None:
    for row in found:
        if _is_true(row):
            database.execute("INSERT OR REPLACE INTO record VALUES (?, ?, ?)", row)


def _final(
    records: Iterable[tuple[JobId, Key, bytes | None]],
) -> tuple[set[JobId], dict[tuple[JobId, bytes], bytes | None]]:
    """What a batch comes to: jobs all of whose records go first, then the last word on every key."""
    emptied: set[JobId] = set()
    last: dict[tuple[JobId, bytes], bytes | None] = {}
    for job, key, value in records:
        if not key and value is None:
            emptied.add(job)
            last = {name: word for name, word in last.items() if name[0] != job}
        else:
            last[job, _pack(key)] = value
    return emptied, last


def _pack(key: Key) -> bytes:
    """Bytes that sort as the tuples do: NUL, which no part has, is below all other characters."""
    if not key or any("\0" in part for part in key):
        raise ValueError(f"{key!r} cannot be a record's key")
    return "\0".join(key).encode()
