"""A durable key-value store in SQLite, (job, key) -> bytes, for the node's state machines. Values are
opaque.

It is designed for the scheduler's `Persist` effects. Records are written in batches, with one commit and
one sync each, and are read once at start-up. Each record has a checksum, because SQLite has none and would
return a value that the disk has corrupted. If a checksum fails, the database is rebuilt from the intact
records.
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
_CHECKSUM_SIZE = 8
"""The size in bytes of the checksum that precedes each value."""

Key = tuple[str, ...]


class RecordStore:
    """Safe for use by several threads."""

    def __init__(self, path: Path, damaged: Callable[[str], None] = lambda _message: None) -> None:
        """Open or create the database, whose folder must exist. Like every method, this raises DiskFault.

        `damaged(message)` is called, from any thread, when records may have been lost.
        """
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
        """Apply (job, key, value) writes in order, atomically. They are durable when this returns.

        A value of None deletes the record. With an empty key, it deletes all records of the job.
        """
        cleared_jobs, final_values = _net_effect(records)
        if not cleared_jobs and not final_values:
            return
        deleted: dict[JobId, list[tuple[bytes]]] = {}
        rows: list[tuple[JobId, bytes, bytes]] = []
        for (job, key), value in final_values.items():
            if value is None:
                deleted.setdefault(job, []).append((key,))
            else:
                rows.append((job, key, _checksum(job, key, value) + value))

        def write(database: sqlite3.Connection) -> None:
            for job in cleared_jobs:
                database.execute("DELETE FROM record WHERE job = ?", (job,))
            for job, keys in deleted.items():
                execute_rows(database, "DELETE FROM record WHERE job = ? AND key IN (VALUES {})", keys, job)
            execute_rows(database, "INSERT OR REPLACE INTO record VALUES {}", rows)

        with self._lock:
            self._database.transaction(write)

    def jobs(self) -> tuple[JobId, ...]:
        """Return the jobs that have records, sorted by id."""
        query = "SELECT DISTINCT job FROM record ORDER BY job"
        with self._lock:
            rows = self._database.run(lambda database: database.execute(query).fetchall())
        return tuple(JobId(row[0]) for row in rows)

    def read(self, job: JobId) -> Iterator[tuple[Key, bytes]]:
        """Yield a job's records, sorted by key. A wrong checksum causes a rebuild, which drops that record."""
        query = "SELECT job, key, value FROM record WHERE job = ? ORDER BY key"

        def read(database: sqlite3.Connection) -> list[Values]:
            rows = database.execute(query, (job,)).fetchall()
            if not all(map(_is_intact, rows)):
                raise Corrupt
            return rows

        with self._lock:
            rows = self._database.run(read)
        for _, key, value in rows:
            assert isinstance(key, bytes) and isinstance(value, bytes)
            yield tuple(key.decode().split("\0")), value[_CHECKSUM_SIZE:]

    def set_aside(self, job: JobId) -> Path:
        """Move a job's records into a separate database next to this one, and return its path."""
        aside = self._path.with_name(f"job-{short(job)}{ENDING}")
        with RecordStore(aside) as other:
            other.write((job, key, value) for key, value in self.read(job))
        self.write([(job, (), None)])
        return aside


def _checksum(job: bytes, key: bytes, value: bytes) -> bytes:
    return digest_of(b"%b%d %b%b" % (job, len(key), key, value))[:_CHECKSUM_SIZE]


def _is_intact(row: Values) -> bool:
    """Return whether a row has the right types and a correct checksum."""
    match row:
        case (bytes(job), bytes(key), bytes(value)):
            return _checksum(job, key, value[_CHECKSUM_SIZE:]) == value[:_CHECKSUM_SIZE]
    return False


def _refill(database: sqlite3.Connection, salvaged: Iterator[Values]) -> None:
    for row in salvaged:
        if _is_intact(row):
            database.execute("INSERT OR REPLACE INTO record VALUES (?, ?, ?)", row)


def _net_effect(
    records: Iterable[tuple[JobId, Key, bytes | None]],
) -> tuple[set[JobId], dict[tuple[JobId, bytes], bytes | None]]:
    """Reduce a batch to its net effect: the jobs to clear first, and then the final value of each key."""
    cleared_jobs: set[JobId] = set()
    final_values: dict[tuple[JobId, bytes], bytes | None] = {}
    for job, key, value in records:
        if not key and value is None:
            cleared_jobs.add(job)
            final_values = {name: earlier for name, earlier in final_values.items() if name[0] != job}
        else:
            final_values[job, _encode_key(key)] = value
    return cleared_jobs, final_values


def _encode_key(key: Key) -> bytes:
    """Encode a key so that the bytes sort as the tuples do. The separator NUL sorts first, and no part may contain it."""
    if not key or any("\0" in part for part in key):
        raise ValueError(f"{key!r} cannot be a record's key")
    return "\0".join(key).encode()
