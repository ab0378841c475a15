"""How the stores use SQLite: opening a database, rebuilding a damaged one, and writing many rows in few statements.

The sqlite3 module lets go of the interpreter's lock around every step of a statement, and a thread that wants it
back from a busy one waits up to 5 ms (`sys.getswitchinterval`). A statement a row would have a batch of a hundred
wait for half a second while the node's own thread works; a statement of many rows waits once.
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
from mesh.blocks.disk import fault, objection
from mesh.blocks.errors import DiskFault, StoreTooNew, StoreTooOld
from mesh.config.aside import set_aside
from mesh.system.sync_guard import check_may_sync

_PIECES = (256, 64, 16, 4, 1)
"""Rows in one statement: few different numbers, so that statements are compiled once."""

_DAMAGED = frozenset(
    (
        sqlite3.SQLITE_CORRUPT,
        sqlite3.SQLITE_NOTADB,
        sqlite3.SQLITE_FORMAT,
        sqlite3.SQLITE_ERROR,  # a table or column of ours is not there
        sqlite3.SQLITE_IOERR_READ,
        sqlite3.SQLITE_IOERR_SHORT_READ,
        sqlite3.SQLITE_IOERR_CORRUPTFS,
    )
)
"""What SQLite says of a file that cannot be read, now or ever."""

COMPANIONS = ("-wal", "-shm")
"""What SQLite adds to a database's name for its log, and for the log's index."""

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
        tell: Callable[[str], None],
    ) -> None:
        """`synchronous` is the SQLite setting that decides whether a commit also syncs. `refill` inserts those salvaged
        rows that it can verify into a new database. `tell` receives a message for the user after a salvage.

        Raises StoreTooNew, StoreTooOld, DiskFault.
        """
        check_format(path, version)
        self._path, self._schema, self._version = path, schema, version
        self._synchronous, self._refill, self._tell = synchronous, refill, tell
        self._connection: sqlite3.Connection | None = None
        self.run(lambda _connection: None)

    def run(self, work: Callable[[sqlite3.Connection], T]) -> T:
        """What `work` gives; where the database proves damaged meanwhile it is done again, on a new one. Raises
        DiskFault where the disk does not let it be used."""
        try:
            try:
                return work(self._opened())
            except sqlite3.DatabaseError as error:
                if not _is_damage(error):
                    raise
            self._renew()
            return work(self._opened())
        except OSError as error:
            raise fault(self._path.parent, error) from error
        except sqlite3.OperationalError as error:
            if _is_damage(error):
                raise
            raise self._fault(error) from error

    def change(self, work: Callable[[sqlite3.Connection], T]) -> T:
        """The same for work that is to be done as a whole or not at all."""

        def whole(connection: sqlite3.Connection) -> T:
            with connection:
                connection.execute("BEGIN IMMEDIATE")
                return work(connection)

        check_may_sync()
        return self.run(whole)

    def close(self) -> None:
        if self._connection is not None:
            check_may_sync()
            self._connection.close()

    def _opened(self) -> sqlite3.Connection:
        if self._connection is None:
            self._connection = self._open()
        return self._connection

    def _open(self) -> sqlite3.Connection:
        files = [self._path.with_name(f"{self._path.name}{ending}") for ending in ("", *COMPANIONS)]
        if any(file.is_dir() for file in files) or (_size(files[1]) and not _size(self._path)):
            raise Corrupt  # SQLite would delete a log without a database, and most may be in it
        connection = sqlite3.connect(self._path, check_same_thread=False, isolation_level=None, timeout=10)
        try:
            connection.text_factory = bytes
            connection.execute(f"PRAGMA page_size={salvage.PAGE}")
            found = connection.execute("PRAGMA user_version").fetchone()[0]
            if found not in (0, self._version):
                raise Corrupt  # an intact header of another format was refused before, so this one is damaged
            connection.execute("PRAGMA journal_mode=WAL")
            committed = salvage.committed(self._path)
            if connection.execute("PRAGMA wal_checkpoint(PASSIVE)").fetchone()[1] < committed:
                raise Corrupt
            connection.execute(f"PRAGMA synchronous={self._synchronous}")
            if found == 0:
                connection.executescript(
                    f"BEGIN; {self._schema} PRAGMA user_version={self._version}; COMMIT;"
                )
        except BaseException:
            connection.close()
            raise
        return connection

    def _renew(self) -> None:
        self.close()
        aside = set_aside(self._path, COMPANIONS)
        self._connection = self._open()
        with self._connection:
            self._connection.execute("BEGIN IMMEDIATE")
            self._refill(self._connection, salvage.rows(aside))
        self._tell(
            f"{self._path} was damaged and has been rebuilt from its readable rows. Missing data is fetched from other "
            f"nodes or rendered again. The damaged file is kept as {aside}"
        )

    def _fault(self, error: sqlite3.OperationalError) -> DiskFault:
        """SQLite does not say of every full disk that it is full; the system does."""
        folder = self._path.parent
        found = objection(folder)
        if found is None and error.sqlite_errorcode == sqlite3.SQLITE_FULL:
            found = OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        return DiskFault(folder=folder, reason=str(error)) if found is None else fault(folder, found)


def check_format(path: Path, version: int) -> None:
    """Raises StoreTooNew or StoreTooOld if the database declares another format. It changes no file."""
    found = salvage.declared_format(path)
    if found and found != version:
        raise (StoreTooNew if found > version else StoreTooOld)(file=path, found=found, known=version)


def _is_damage(error: sqlite3.DatabaseError) -> bool:
    """Rather than a disk that does not let the file be used now."""
    code = getattr(error, "sqlite_errorcode", sqlite3.SQLITE_OK)
    return isinstance(error, Corrupt) or code in _DAMAGED or code & 0xFF in _DAMAGED


def _size(file: Path) -> int:
    try:
        return file.stat().st_size
    except OSError:
        return 0


def execute_rows(
    connection: sqlite3.Connection, statement: str, rows: Sequence[tuple[object, ...]], *first: object
) -> None:
    """Runs `statement`, in which `{}` stands for any number of rows: `(?, ?), (?, ?)`. `first` are the values of
    the marks before them."""
    for some in _pieces(rows):
        marks = ", ".join([f"({', '.join('?' * len(some[0]))})"] * len(some))
        connection.execute(statement.format(marks), (*first, *chain.from_iterable(some)))


def select_in(connection: sqlite3.Connection, query: str, keys: Collection[bytes]) -> list[Any]:
    """Return the rows of `query` followed by `IN (keys)`, for any number of keys."""
    rows = []
    for some in _pieces(list(keys)):
        rows += connection.execute(f"{query} IN ({','.join('?' * len(some))})", some).fetchall()
    return rows


def _pieces(rows: Sequence[T]) -> Iterator[Sequence[T]]:
    done = 0
    while done < len(rows):
        size = next(piece for piece in _PIECES if piece <= len(rows) - done)
        yield rows[done : done + size]
        done += size
