"""What the store knows of its blocks: size, form, last use, pins; and the small blocks themselves. SQLite.

Not safe for use by several threads at once: the store holds a lock around every call.

Commits are not durable by themselves (`synchronous=NORMAL` in WAL mode appends without fsync); they are
after `sync_path` was fsynced, which the store does once for many blocks.

Nothing here is believed: a block has the digest it is named by or is none. So an index that proves damaged is made anew
of its true rows and of the names of the blocks' files.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Collection, Container, Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import count, groupby
from pathlib import Path

from mesh.blocks.compression import from_form
from mesh.blocks.database import Corrupt, Database, execute_rows, select_in
from mesh.blocks.errors import DiskFault, WrongBytes
from mesh.blocks.recipe import digest_of
from mesh.blocks.salvage import Values
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import DIGEST_SIZE, Digest
from mesh.wire.blocks import BLOCK_DATA_MAX, BlockForm

FORMAT = 1
_TOUCHES = 1000
"""Uses of blocks that are gathered before they are written."""

_SCHEMA = """
CREATE TABLE block (
    digest BLOB PRIMARY KEY,
    form INTEGER NOT NULL,
    size INTEGER NOT NULL,
    used INTEGER NOT NULL,
    data BLOB
);
CREATE INDEX block_by_use ON block (used);
CREATE TABLE pin (owner BLOB NOT NULL, root BLOB NOT NULL, PRIMARY KEY (owner, root)) WITHOUT ROWID;
CREATE TABLE state (open INTEGER NOT NULL);
INSERT INTO state VALUES (1);
"""

_LATEST = 1 << 60
"""Above every `used`."""
_SOUND = f"""
typeof(digest) = 'blob' AND length(digest) = {DIGEST_SIZE} AND form IN ({", ".join(str(form.value) for form in BlockForm)})
AND typeof(size) = 'integer' AND size BETWEEN 0 AND {BLOCK_DATA_MAX}
AND typeof(used) = 'integer' AND used BETWEEN 0 AND {_LATEST}
AND (data IS NULL OR typeof(data) = 'blob' AND length(data) = size)
"""
"""Of a row that may be one of ours."""


@dataclass(frozen=True, slots=True)
class Row:
    """`size` is in bytes as stored; `data` is None for blocks that have a file of their own."""

    digest: Digest
    form: BlockForm
    size: int
    data: bytes | None

    @property
    def summary(self) -> tuple[Digest, int, BlockForm | None]:
        """The digest, the size, and the form of the block's file if it has one."""
        return self.digest, self.size, self.form if self.data is None else None


class BlockIndex:
    def __init__(
        self, path: Path, in_files: Callable[[], Iterable[Row]], tell: Callable[[str], None]
    ) -> None:
        """`in_files` finds the blocks that have a file of their own; `tell` gets a sentence for people where the index is
        made anew. Raises DiskFault, as all of these do."""
        self.sync_path = path.with_name(path.name + "-wal")
        self._in_files = in_files
        self._touched: dict[Digest, None] = {}
        """Used since the last writing, the latest last."""
        self._clock = count()
        self.total = 0
        """Bytes of all blocks as stored."""
        self.count = 0
        self._database = Database(path, _SCHEMA, FORMAT, "NORMAL", self._refill, tell)
        self._database.run(self._measure)
        query = "SELECT coalesce(max(open), 1) FROM state"
        self.was_torn = bool(self._database.run(lambda database: database.execute(query).fetchone()[0]))
        """Whether the last user of this store ended without closing it, or there was none."""
        self._database.run(lambda database: database.execute("UPDATE state SET open = 1"))

    def close(self, *, torn: bool = False) -> None:
        if not torn:
            self._write_touches()
            with suppress(DiskFault):  # which costs the next start a look at every file, and nothing else
                self._database.run(lambda database: database.execute("UPDATE state SET open = 0"))
        self._database.close()

    def tick(self) -> int:
        """Return the next number in the order of use. Any thread may call this."""
        return next(self._clock)

    def continue_after(self, used: int) -> None:
        """Make `tick` return numbers above `used`."""
        self._clock = count(max(self.tick(), _moment(used) + 1))

    def find(self, digests: Collection[Digest]) -> dict[Digest, Row]:
        query = f"SELECT digest, form, size, data, {_SOUND} FROM block WHERE digest"

        def find(database: sqlite3.Connection) -> dict[Digest, Row]:
            found = select_in(database, query, digests)
            if not all(row[-1] for row in found):
                raise Corrupt
            return {digest: Row(digest, BlockForm(form), size, data) for digest, form, size, data, _ in found}

        return self._database.run(find)

    def present(self, digests: Collection[Digest]) -> set[Digest]:
        query = "SELECT digest FROM block WHERE digest"
        return {row[0] for row in self._database.run(lambda database: select_in(database, query, digests))}

    def add(self, rows: Collection[Row]) -> None:
        """Adds blocks that are not here yet, as just used."""
        values = [(row.digest, row.form, row.size, next(self._clock), row.data) for row in rows]
        self._database.change(lambda database: execute_rows(database, "INSERT INTO block VALUES {}", values))
        self.total += sum(row.size for row in rows)
        self.count += len(rows)

    def touch(self, digests: Iterable[Digest]) -> None:
        """Marks blocks as just used, in this order: in memory, and now and then in the database."""
        for digest in digests:
            self._touched.pop(digest, None)
            self._touched[digest] = None
        if len(self._touched) > _TOUCHES:
            self._write_touches()

    def _write_touches(self) -> None:
        touched, self._touched = self._touched, {}
        rows = [(digest, next(self._clock)) for digest in touched]
        statement = (
            "UPDATE block SET used = fresh.column2 FROM (VALUES {}) AS fresh WHERE digest = fresh.column1"
        )
        with suppress(DiskFault):  # which costs the order of use, and nothing else
            self._database.change(lambda database: execute_rows(database, statement, rows))

    def remove(self, rows: Sequence[tuple[Digest, int]]) -> None:
        """Forgets blocks, given as (digest, size)."""
        statement, digests = "DELETE FROM block WHERE digest IN (VALUES {})", [row[:1] for row in rows]
        self._database.change(lambda database: execute_rows(database, statement, digests))
        self.total -= sum(size for _, size in rows)
        self.count -= len(rows)

    def uses(self) -> Iterator[tuple[int, Digest, int, BlockForm | None]]:
        """Yield each block's last use, digest, size and the form of its file, least recently used first."""
        self._write_touches()
        query = "SELECT used, digest, size, CASE WHEN data IS NULL THEN form END FROM block ORDER BY used"
        for used, digest, size, form in self._database.run(
            lambda database: database.execute(query).fetchall()
        ):
            yield used, digest, size, None if form is None else BlockForm(form)

    def by_use(self) -> Iterator[tuple[Digest, int, BlockForm | None]]:
        return (row[1:] for row in self.uses())

    def pin_all(self, pins: Sequence[tuple[bytes, Digest | None]]) -> None:
        """Adds pins, in order; None as the root removes all of the owner's."""

        def pin(database: sqlite3.Connection) -> None:
            for lets_go, some in groupby(pins, key=lambda pin: pin[1] is None):
                if lets_go:
                    statement, owners = (
                        "DELETE FROM pin WHERE owner IN (VALUES {})",
                        [pin[:1] for pin in some],
                    )
                    execute_rows(database, statement, owners)
                else:
                    execute_rows(database, "INSERT OR IGNORE INTO pin VALUES {}", list(some))

        self._database.change(pin)

    def expire(self, owner: bytes, root: Digest, blocks: Collection[Digest]) -> None:
        """Remove one pin, and mark its `blocks` as the least recently used."""

        def expire(database: sqlite3.Connection) -> None:
            database.execute("DELETE FROM pin WHERE owner = ? AND root = ?", (owner, root))
            database.executemany("UPDATE block SET used = 0 WHERE digest = ?", [(one,) for one in blocks])

        self._write_touches()
        self._database.change(expire)

    def pinned(self, ignored: Container[tuple[bytes, Digest]] = ()) -> tuple[Digest, ...]:
        """Return the roots that have a pin other than those `ignored`."""
        query = "SELECT owner, root FROM pin WHERE typeof(root) = 'blob' ORDER BY root"
        pins = self._database.run(lambda database: database.execute(query).fetchall())
        return tuple(dict.fromkeys(pin[1] for pin in pins if pin not in ignored))

    def owners(self) -> tuple[bytes, ...]:
        query = "SELECT DISTINCT owner FROM pin ORDER BY owner"
        found = self._database.run(lambda database: database.execute(query).fetchall())
        return tuple(Digest(name) for (name,) in found if isinstance(name, bytes))

    # --- made anew ------------------------------------------------------------------------------------

    def _measure(self, database: sqlite3.Connection) -> None:
        """Raises Corrupt where a row cannot be one of ours."""
        query = f"SELECT count(*), total(size), max(used), min({_SOUND}) FROM block"
        self.count, total, latest, sound = database.execute(query).fetchone()
        if self.count and not sound:
            raise Corrupt
        self.total = round(total)
        self._clock = count((latest or 0) + 1)

    def _refill(self, database: sqlite3.Connection, found: Iterator[Values]) -> None:
        """Takes the blocks that are what their names say, the pins, and all that have files: those are checked when they
        are read."""
        used: dict[bytes, int] = {}
        for values in found:
            match values:
                case (bytes(digest), int(form), int(), int(moment), bytes(data)) if _is_whole(
                    digest, form, data
                ):
                    row = (digest, form, len(data), _moment(moment), data)
                    execute_rows(database, "INSERT OR REPLACE INTO block VALUES {}", [row])
                case (bytes(digest), int(), int(), int(moment), None):
                    used[digest] = _moment(moment)
                case (bytes(owner), bytes(root)) if len(root) == DIGEST_SIZE:
                    execute_rows(database, "INSERT OR IGNORE INTO pin VALUES {}", [(owner, root)])
        rows = [(row.digest, row.form, row.size, used.get(row.digest, 0), None) for row in self._in_files()]
        execute_rows(database, "INSERT OR IGNORE INTO block VALUES {}", rows)
        self._measure(database)


def _is_whole(digest: bytes, form: int, data: bytes) -> bool:
    try:
        return digest_of(from_form(BlockForm(form), data)) == digest
    except (ValueError, WrongBytes):
        return False


def _moment(used: int) -> int:
    return used if 0 <= used < _LATEST else 0
