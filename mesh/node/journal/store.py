"""Keeps the journal in `journal.sqlite`. Each row has a checksum, and a damaged row is left out: other nodes have copies."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from hashlib import blake2b
from pathlib import Path

from mesh.blocks.database import Database, execute_rows
from mesh.blocks.salvage import Values
from mesh.journal.events import EntryName
from mesh.wire.codec import BadMessage, decode_record, encode_record
from mesh.wire.journal import MAX_BODY, JournalEntry

JOURNAL_FILE = "journal.sqlite"
FORMAT = 2
"""The data format of the release that introduced this file."""
_SCHEMA = "CREATE TABLE entry (name BLOB NOT NULL PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID;"
_CHECK = 8
_NOTIFY_SINCE = b""
"""The name of the one row that is not an entry."""


def _row(name: bytes, value: bytes) -> tuple[bytes, bytes]:
    return name, blake2b(b"%d %b%b" % (len(name), name, value), digest_size=_CHECK).digest() + value


def _is_intact(row: Values) -> bool:
    match row:
        case (bytes(name), bytes(value)):
            return _row(name, value[_CHECK:])[1] == value
    return False


def _refill(database: sqlite3.Connection, rows: Iterator[Values]) -> None:
    intact = (row for row in rows if _is_intact(row))
    database.executemany("INSERT OR REPLACE INTO entry VALUES (?, ?)", intact)


class JournalStore:
    """Every method blocks, and raises DiskFault or StoreTooNew. Use it from one thread at a time."""

    def __init__(self, home: Path, damaged: Callable[[str], None] = lambda _message: None) -> None:
        self._path, self._damaged = home / JOURNAL_FILE, damaged
        self._opened: Database | None = None

    @property
    def _database(self) -> Database:
        if self._opened is None:
            self._opened = Database(self._path, _SCHEMA, FORMAT, "FULL", _refill, self._damaged)
        return self._opened

    def close(self) -> None:
        """The next use opens it again."""
        if self._opened is not None:
            self._opened.close()
            self._opened = None

    def read(self) -> list[JournalEntry]:
        rows = self._database.run(
            lambda database: database.execute("SELECT name, value FROM entry").fetchall()
        )
        entries = []
        for name, value in filter(_is_intact, rows):
            if name != _NOTIFY_SINCE:
                with suppress(BadMessage):
                    entries.append(decode_record(JournalEntry, value[_CHECK:], 2 * MAX_BODY))
        return entries

    def write(self, changes: Mapping[EntryName, JournalEntry | None]) -> None:
        """Save the entries, and delete those that are None."""
        named = {bytes([kind]) + key: entry for (kind, key), entry in changes.items()}
        self._write({name: None if one is None else encode_record(one) for name, one in named.items()})

    def notify_since(self, now_ms: int, *, enabled: bool) -> int:
        """Return since when this machine has had `[notify]`, and record a change."""
        query = "SELECT name, value FROM entry WHERE name = ?"
        row = self._database.run(lambda database: database.execute(query, (_NOTIFY_SINCE,)).fetchone())
        saved = row is not None and _is_intact(row)
        if saved != enabled:
            self._write({_NOTIFY_SINCE: b"%d" % now_ms if enabled else None})
        return min(now_ms, int(row[1][_CHECK:])) if saved else now_ms

    def _write(self, values: Mapping[bytes, bytes | None]) -> None:
        def write(database: sqlite3.Connection) -> None:
            gone = [(name,) for name, value in values.items() if value is None]
            kept = [_row(name, value) for name, value in values.items() if value is not None]
            execute_rows(database, "DELETE FROM entry WHERE name IN (VALUES {})", gone)
            execute_rows(database, "INSERT OR REPLACE INTO entry VALUES {}", kept)

        self._database.transaction(write)
