"""How the stores use SQLite: opening a database, rebuilding a damaged one, and writing many rows in few
statements.

The sqlite3 module releases the GIL around every step of a statement, and getting it back from a busy
thread takes up to 5 ms (`sys.getswitchinterval`). With one statement for each row, a batch of a hundred
rows would wait half a second while the node's main thread is busy. A statement with many rows waits only
once.
"""

from __future__ import annotations

import errno
import os
import sqlite3
from collections.abc import Callable, Collection, Iterator, Sequence
from itertools import chain
from pathlib import Path
from typing import Any, TypeVar

from mesh.blocks import salvage
from mesh.blocks.disk import disk_fault, probe_write_error
from mesh.blocks.errors import DiskFault, StoreTooNew, StoreTooOld
from mesh.config.aside import set_aside
from mesh.system.sync_guard import check_may_sync

_BATCH_SIZES = (256, 64, 16, 4, 1)
"""The numbers of rows that one statement may have. There are few of them, so that compiled statements are reused."""

_DAMAGED = frozenset(
    (
        sqlite3.SQLITE_CORRUPT,
        sqlite3.SQLITE_NOTADB,
        sqlite3.SQLITE_FORMAT,
        sqlite3.SQLITE_ERROR,  # one of our tables or columns is missing
        sqlite3.SQLITE_IOERR_READ,
        sqlite3.SQLITE_IOERR_SHORT_READ,
        sqlite3.SQLITE_IOERR_CORRUPTFS,
    )
)
"""The result codes that mean that the file is damaged or unreadable."""

COMPANIONS = ("-wal", "-shm")
"""The suffixes of a database's write-ahead log and of the log's index."""

T = TypeVar("T")


class Corrupt(sqlite3.DatabaseError):
    """SQLite reads the database without an error, but its content is not what this program wrote."""


class Database:
    """A database in WAL mode whose `user_version` is the format of its tables. It is not thread-safe.

    A damaged database is set aside, and its readable rows go into a new one. A database of another format is not damaged:
    it is refused and left untouched. `mesh.migration` converts older formats before the stores open.
    """

    def __init__(
        self,
        path: Path,
        schema: str,
        version: int,
        synchronous: str,
        refill: Callable[[sqlite3.Connection, Iterator[salvage.Values]], None],
        report_damage: Callable[[str], None],
    ) -> None:
        """Open or create the database. Raises StoreTooNew, StoreTooOld, DiskFault.

        `synchronous` is the SQLite setting that decides whether a commit also syncs. `refill` inserts
        those salvaged rows that it can verify into a new database. `report_damage` receives a message for
        the user after a salvage.
        """
        check_format(path, version)
        self._path, self._schema, self._version = path, schema, version
        self._synchronous, self._refill, self._report_damage = synchronous, refill, report_damage
        self._connection: sqlite3.Connection | None = None
        self.run(lambda _connection: None)

    def run(self, work: Callable[[sqlite3.Connection], T]) -> T:
        """Call `work` with the connection, and return its result. Raises DiskFault if the disk fails.

        If the database turns out to be damaged, it is rebuilt and `work` is called a second time.
        """
        try:
            try:
                return work(self._ensure_open())
            except sqlite3.DatabaseError as error:
                if not _is_damage(error):
                    raise
            self._rebuild()
            return work(self._ensure_open())
        except OSError as error:
            raise disk_fault(self._path.parent, error) from error
        except sqlite3.OperationalError as error:
            if _is_damage(error):
                raise
            raise self._fault(error) from error

    def transaction(self, work: Callable[[sqlite3.Connection], T]) -> T:
        """Like `run`, in one transaction."""

        def in_transaction(connection: sqlite3.Connection) -> T:
            with connection:
                connection.execute("BEGIN IMMEDIATE")
                return work(connection)

        check_may_sync()
        return self.run(in_transaction)

    def close(self) -> None:
        if self._connection is not None:
            check_may_sync()
            self._connection.close()

    def _ensure_open(self) -> sqlite3.Connection:
        if self._connection is None:
            self._connection = self._open()
        return self._connection

    def _open(self) -> sqlite3.Connection:
        """Connect in WAL mode, and create the tables of a new database. Raises Corrupt for damage that
        SQLite would hide."""
        files = [self._path.with_name(f"{self._path.name}{suffix}") for suffix in ("", *COMPANIONS)]
        if any(file.is_dir() for file in files) or (_size(files[1]) and not _size(self._path)):
            raise Corrupt  # SQLite would delete a log without a database, and it may hold most rows
        connection = sqlite3.connect(self._path, check_same_thread=False, isolation_level=None, timeout=10)
        try:
            connection.text_factory = bytes
            connection.execute(f"PRAGMA page_size={salvage.PAGE}")
            stored_version = connection.execute("PRAGMA user_version").fetchone()[0]
            if stored_version not in (0, self._version):
                raise Corrupt  # an intact header of another format was refused before, so this one is damaged
            connection.execute("PRAGMA journal_mode=WAL")
            committed = salvage.committed(self._path)
            # SQLite silently drops every commit after a damaged frame of the log.
            if connection.execute("PRAGMA wal_checkpoint(PASSIVE)").fetchone()[1] < committed:
                raise Corrupt
            connection.execute(f"PRAGMA synchronous={self._synchronous}")
            if stored_version == 0:
                connection.executescript(
                    f"BEGIN; {self._schema} PRAGMA user_version={self._version}; COMMIT;"
                )
        except BaseException:
            connection.close()
            raise
        return connection

    def _rebuild(self) -> None:
        """Set the damaged file aside, fill a new database with its salvaged rows, and notify the user."""
        self.close()
        aside = set_aside(self._path, COMPANIONS)
        self._connection = self._open()
        with self._connection:
            self._connection.execute("BEGIN IMMEDIATE")
            self._refill(self._connection, salvage.rows(aside))
        self._report_damage(
            f"{self._path} was damaged and has been rebuilt from its readable rows. Missing data is fetched from other "
            f"nodes or rendered again. The damaged file is kept as {aside}"
        )

    def _fault(self, error: sqlite3.OperationalError) -> DiskFault:
        """Convert an SQLite error into a DiskFault. SQLite does not recognise every full disk, so a test
        write finds the cause."""
        folder = self._path.parent
        cause = probe_write_error(folder)
        if cause is None and error.sqlite_errorcode == sqlite3.SQLITE_FULL:
            cause = OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        return DiskFault(folder=folder, reason=str(error)) if cause is None else disk_fault(folder, cause)


def check_format(path: Path, version: int) -> None:
    """Raises StoreTooNew or StoreTooOld if the database declares another format. It changes no file."""
    found = salvage.declared_format(path)
    if found and found != version:
        raise (StoreTooNew if found > version else StoreTooOld)(file=path, found=found, known=version)


def _is_damage(error: sqlite3.DatabaseError) -> bool:
    """Return whether the error means a damaged file, rather than a disk that cannot be used at the moment."""
    code = getattr(error, "sqlite_errorcode", sqlite3.SQLITE_OK)
    return isinstance(error, Corrupt) or code in _DAMAGED or code & 0xFF in _DAMAGED


def _size(file: Path) -> int:
    try:
        return file.stat().st_size
    except OSError:
        return 0


def execute_rows(
    connection: sqlite3.Connection, statement: str, rows: Sequence[tuple[object, ...]], *leading: object
) -> None:
    """Execute `statement` for all rows, in batches.

    `{}` in the statement is replaced by the placeholders of a batch, such as `(?, ?), (?, ?)`. `leading`
    has the values for any placeholders before those.
    """
    for batch in _batches(rows):
        placeholders = ", ".join([f"({', '.join('?' * len(batch[0]))})"] * len(batch))
        connection.execute(statement.format(placeholders), (*leading, *chain.from_iterable(batch)))


def select_in(connection: sqlite3.Connection, query: str, keys: Collection[bytes]) -> list[Any]:
    """Return the rows of `query` followed by `IN (keys)`, for any number of keys."""
    rows = []
    for batch in _batches(list(keys)):
        rows += connection.execute(f"{query} IN ({','.join('?' * len(batch))})", batch).fetchall()
    return rows


def _batches(rows: Sequence[T]) -> Iterator[Sequence[T]]:
    done = 0
    while done < len(rows):
        size = next(batch_size for batch_size in _BATCH_SIZES if batch_size <= len(rows) - done)
        yield rows[done : done + size]
        done += size
