"""The SQLite index of separately stored blocks: their size, form and last use, the pins, and the data of
small blocks.

It is not thread-safe, so the store holds a lock around its calls.

A commit is not durable by itself, because `synchronous=NORMAL` in WAL mode appends without an fsync. It
becomes durable when `sync_path` is synced, which the store does once for many blocks.

The index need not be trusted, because every block is verified against its digest. A damaged index is
therefore rebuilt from its valid rows and from the names of the block files.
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
_MAX_PENDING_TOUCHES = 1000
"""How many uses of blocks are collected in memory before they are written."""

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

_MAX_USE = 1 << 60
"""An upper bound for the column `used`."""
_IS_VALID = f"""
typeof(digest) = 'blob' AND length(digest) = {DIGEST_SIZE} AND form IN ({", ".join(str(form.value) for form in BlockForm)})
AND typeof(size) = 'integer' AND size BETWEEN 0 AND {BLOCK_DATA_MAX}
AND typeof(used) = 'integer' AND used BETWEEN 0 AND {_MAX_USE}
AND (data IS NULL OR typeof(data) = 'blob' AND length(data) = size)
"""
"""An SQL condition that every row written by this class meets."""


@dataclass(frozen=True, slots=True)
class BlockRow:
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
        self, path: Path, in_files: Callable[[], Iterable[BlockRow]], report_damage: Callable[[str], None]
    ) -> None:
        """Open or create the index. Like every method, this raises DiskFault.

        If the index must be rebuilt, `in_files()` lists the blocks that have a file of their own, and
        `report_damage` is called with a message for the user.
        """
        self.sync_path = path.with_name(path.name + "-wal")
        self._in_files = in_files
        self._touched: dict[Digest, None] = {}
        """The blocks whose use has not been written yet, the most recent last."""
        self._clock = count()
        self.total = 0
        """The stored size of all blocks, in bytes."""
        self.count = 0
        self._database = Database(path, _SCHEMA, FORMAT, "NORMAL", self._refill, report_damage)
        self._database.run(self._measure)
        query = "SELECT coalesce(max(open), 1) FROM state"
        self.had_unclean_shutdown = bool(
            self._database.run(lambda database: database.execute(query).fetchone()[0])
        )
        """True if the previous process did not close the index, or if the index is new."""
        self._database.run(lambda database: database.execute("UPDATE state SET open = 1"))

    def close(self, *, torn: bool = False) -> None:
        """Close the index, and record a clean shutdown unless `torn` is set."""
        if not torn:
            self._write_touches()
            with suppress(DiskFault):  # the next start then merely has to scan the block files
                self._database.run(lambda database: database.execute("UPDATE state SET open = 0"))
        self._database.close()

    def tick(self) -> int:
        """Return the next number in the order of use. Any thread may call this."""
        return next(self._clock)

    def continue_after(self, used: int) -> None:
        """Make `tick` return numbers above `used`."""
        self._clock = count(max(self.tick(), _valid_use(used) + 1))

    def find(self, digests: Collection[Digest]) -> dict[Digest, BlockRow]:
        """Return the rows of those blocks that are in the index. An invalid row causes a rebuild."""
        query = f"SELECT digest, form, size, data, {_IS_VALID} FROM block WHERE digest"

        def find(database: sqlite3.Connection) -> dict[Digest, BlockRow]:
            found = select_in(database, query, digests)
            if not all(row[-1] for row in found):
                raise Corrupt
            return {
                digest: BlockRow(digest, BlockForm(form), size, data) for digest, form, size, data, _ in found
            }

        return self._database.run(find)

    def present(self, digests: Collection[Digest]) -> set[Digest]:
        query = "SELECT digest FROM block WHERE digest"
        return {row[0] for row in self._database.run(lambda database: select_in(database, query, digests))}

    def add(self, rows: Collection[BlockRow]) -> None:
        """Add blocks as the most recently used. They must not be in the index yet."""
        values = [(row.digest, row.form, row.size, next(self._clock), row.data) for row in rows]
        self._database.transaction(
            lambda database: execute_rows(database, "INSERT INTO block VALUES {}", values)
        )
        self.total += sum(row.size for row in rows)
        self.count += len(rows)

    def touch(self, digests: Iterable[Digest]) -> None:
        """Mark blocks as just used, in this order. The marks are written to the database in batches."""
        for digest in digests:
            self._touched.pop(digest, None)
            self._touched[digest] = None
        if len(self._touched) > _MAX_PENDING_TOUCHES:
            self._write_touches()

    def _write_touches(self) -> None:
        touched, self._touched = self._touched, {}
        rows = [(digest, next(self._clock)) for digest in touched]
        statement = (
            "UPDATE block SET used = fresh.column2 FROM (VALUES {}) AS fresh WHERE digest = fresh.column1"
        )
        with suppress(DiskFault):  # only the order of eviction depends on it
            self._database.transaction(lambda database: execute_rows(database, statement, rows))

    def remove(self, rows: Sequence[tuple[Digest, int]]) -> None:
        """Remove blocks, each given as (digest, size)."""
        statement, digests = "DELETE FROM block WHERE digest IN (VALUES {})", [row[:1] for row in rows]
        self._database.transaction(lambda database: execute_rows(database, statement, digests))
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
        """Apply (owner, root) pins in order, in one transaction. A root of None removes all pins of that owner."""

        def pin(database: sqlite3.Connection) -> None:
            for is_unpin, group in groupby(pins, key=lambda pin: pin[1] is None):
                if is_unpin:
                    statement, owners = (
                        "DELETE FROM pin WHERE owner IN (VALUES {})",
                        [pin[:1] for pin in group],
                    )
                    execute_rows(database, statement, owners)
                else:
                    execute_rows(database, "INSERT OR IGNORE INTO pin VALUES {}", list(group))

        self._database.transaction(pin)

    def expire(self, owner: bytes, root: Digest, blocks: Collection[Digest]) -> None:
        """Remove one pin, and mark its `blocks` as the least recently used."""

        def expire(database: sqlite3.Connection) -> None:
            database.execute("DELETE FROM pin WHERE owner = ? AND root = ?", (owner, root))
            database.executemany(
                "UPDATE block SET used = 0 WHERE digest = ?", [(digest,) for digest in blocks]
            )

        self._write_touches()
        self._database.transaction(expire)

    def pinned(self, ignored: Container[tuple[bytes, Digest]] = ()) -> tuple[Digest, ...]:
        """Return the roots that have a pin other than those `ignored`."""
        query = "SELECT owner, root FROM pin WHERE typeof(root) = 'blob' ORDER BY root"
        pins = self._database.run(lambda database: database.execute(query).fetchall())
        return tuple(dict.fromkeys(pin[1] for pin in pins if pin not in ignored))

    def owners(self) -> tuple[bytes, ...]:
        query = "SELECT DISTINCT owner FROM pin ORDER BY owner"
        found = self._database.run(lambda database: database.execute(query).fetchall())
        return tuple(Digest(name) for (name,) in found if isinstance(name, bytes))

    # --- rebuilding -----------------------------------------------------------------------------------

    def _measure(self, database: sqlite3.Connection) -> None:
        """Load the totals and the use counter from the database. Raises Corrupt if any row is invalid."""
        query = f"SELECT count(*), total(size), max(used), min({_IS_VALID}) FROM block"
        self.count, total, latest, all_valid = database.execute(query).fetchone()
        if self.count and not all_valid:
            raise Corrupt
        self.total = round(total)
        self._clock = count((latest or 0) + 1)

    def _refill(self, database: sqlite3.Connection, salvaged: Iterator[Values]) -> None:
        """Fill a new database with the salvaged pins, the salvaged small blocks that match their digests,
        and all block files.

        Block files are verified later, when they are read.
        """
        used: dict[bytes, int] = {}
        for values in salvaged:
            match values:
                case (bytes(digest), int(form), int(), int(last_use), bytes(data)) if _matches_digest(
                    digest, form, data
                ):
                    row = (digest, form, len(data), _valid_use(last_use), data)
                    execute_rows(database, "INSERT OR REPLACE INTO block VALUES {}", [row])
                case (bytes(digest), int(), int(), int(last_use), None):
                    used[digest] = _valid_use(last_use)
                case (bytes(owner), bytes(root)) if len(root) == DIGEST_SIZE:
                    execute_rows(database, "INSERT OR IGNORE INTO pin VALUES {}", [(owner, root)])
        rows = [(row.digest, row.form, row.size, used.get(row.digest, 0), None) for row in self._in_files()]
        execute_rows(database, "INSERT OR IGNORE INTO block VALUES {}", rows)
        self._measure(database)


def _matches_digest(digest: bytes, form: int, data: bytes) -> bool:
    try:
        return digest_of(from_form(BlockForm(form), data)) == digest
    except (ValueError, WrongBytes):
        return False


def _valid_use(used: int) -> int:
    return used if 0 <= used < _MAX_USE else 0
