"""Rows out of an SQLite file that SQLite itself refuses to read, or cannot find its way in.

A page that is whole tells its rows by itself, whatever became of the pages that lead to it: a flipped bit costs the
rows of one page, and the first page none. Rows that were changed or deleted since may come out as well, and false
ones; so whoever asks must know a true row when it sees one. The format is that of sqlite.org/fileformat2.html,
sections 1.3 (the header), 1.6 (pages and cells), 2.1 (records) and 4.1 (the write-ahead log).
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack
from io import BytesIO
from itertools import chain
from pathlib import Path
from typing import BinaryIO

PAGE = 4096
"""Bytes of a page in all databases of this program."""

Values = tuple[int | bytes | None, ...]

_MAGIC = b"SQLite format 3\0"
_TABLE, _INDEX, _INDEX_INNER = 13, 10, 2
"""Kinds of pages that hold rows. Those of a table WITHOUT ROWID are in an index."""
_LEAST = (PAGE - 12) * 32 // 255 - 23
_FITS = {_TABLE: PAGE - 35, _INDEX: (PAGE - 12) * 64 // 255 - 23, _INDEX_INNER: (PAGE - 12) * 64 // 255 - 23}
"""Bytes of the longest row that is all in its page, by kind. Of a longer one at least `_LEAST` are."""
_LONGEST = 64 << 20
_INTEGERS = {1: 1, 2: 2, 3: 3, 4: 4, 5: 6, 6: 8}
"""Bytes of a number by its serial type."""


def rows(path: Path) -> Iterator[Values]:
    """Every row of every table and index, as far as it can be read; none where there is no file."""
    with ExitStack() as stack:
        pages = _Pages(*(_open(stack, file) for file in (path, path.with_name(f"{path.name}-wal"))))
        for number in pages.numbers:
            yield from _rows(pages, pages.read(number), 100 if number == 1 else 0)


def declared_format(path: Path) -> int | None:
    """The database's `user_version`, or None if its header is missing or damaged.

    This only reads the files. SQLite would write to them: it merges the log into the database when it closes.
    """
    with ExitStack() as stack:
        main, log = (_open(stack, file) for file in (path, path.with_name(f"{path.name}-wal")))
        for header in (_Pages(main, log).read(1), _read(main, 0, 100)):
            if header.startswith(_MAGIC) and header[21:24] == b"\x40\x20\x20" and header[72:92] == bytes(20):
                version = int.from_bytes(header[60:64], signed=True)
                return version if version >= 0 else None
    return None


def committed(path: Path) -> int:
    """Frames that the write-ahead log of a database has up to its last commit, whether or not they are sound. SQLite stops
    at the first that is not, as if the others had never been."""
    with ExitStack() as stack:
        frames = _frames(_open(stack, path.with_name(f"{path.name}-wal")))
        return max((number for number, (head, _) in enumerate(frames, 1) if _number(head, 4, 4)), default=0)


def _frames(log: BinaryIO) -> Iterator[tuple[bytes, int]]:
    """Of each page in the log its head, and where it is."""
    at, generation = 32, b""
    while len(head := _read(log, at, 24)) == 24:
        generation = generation or head[8:16]
        if head[8:16] != generation:
            return  # what follows is older than the log's last new beginning
        yield head, at + 24
        at += 24 + PAGE


def _rows(pages: _Pages, page: bytes, start: int) -> Iterator[Values]:
    kind, count = page[start], _number(page, start + 3, 2)
    if kind not in _FITS:
        return
    cells = start + (12 if kind == _INDEX_INNER else 8)
    for place in range(cells, min(cells + 2 * count, PAGE - 1), 2):
        try:
            yield _values(_payload(pages, page, kind, _number(page, place, 2)))
        except (IndexError, ValueError):
            continue


class _Pages:
    """The newest version of each page: that of the log, where it has one."""

    def __init__(self, main: BinaryIO, log: BinaryIO) -> None:
        self._main, self._log = main, log
        self._logged = {_number(head, 0, 4): at for head, at in _frames(log)}
        """Where in the log a page is."""

    @property
    def numbers(self) -> Iterator[int]:
        return iter(dict.fromkeys(chain(range(1, self._main.seek(0, 2) // PAGE + 1), self._logged)))

    def read(self, number: int) -> bytes:
        """Padded with zeros where the file ends before it does."""
        if number in self._logged:
            return _read(self._log, self._logged[number], PAGE).ljust(PAGE, b"\0")
        return _read(self._main, max(0, number - 1) * PAGE, PAGE).ljust(PAGE, b"\0")


def _payload(pages: _Pages, page: bytes, kind: int, at: int) -> bytes:
    """The bytes of the row in the cell at `at`. Raises IndexError and ValueError for what is none."""
    size, at = _varint(page, at + (4 if kind == _INDEX_INNER else 0))
    if kind == _TABLE:
        _, at = _varint(page, at)  # the row's number
    if size > _LONGEST:
        raise ValueError("longer than any row")
    if size <= _FITS[kind]:
        return page[at : at + size]
    here = _LEAST + (size - _LEAST) % (PAGE - 4)
    here = here if here <= _FITS[kind] else _LEAST
    parts, left, following = [page[at : at + here]], size - here, _number(page, at + here, 4)
    while left > 0:
        if not following:
            raise ValueError("the row ends before it should")
        more = pages.read(following)
        parts.append(more[4 : 4 + left])
        left, following = left - (PAGE - 4), _number(more, 0, 4)
    return b"".join(parts)


def _values(record: bytes) -> Values:
    """Raises IndexError and ValueError for bytes that are no record."""
    types = []
    body, at = _varint(record, 0)
    value = body
    while at < body:
        kind, at = _varint(record, at)
        types.append(kind)
    values: list[int | bytes | None] = []
    for kind in types:
        if kind >= 12:
            size = (kind - 12) // 2
            values.append(record[value : value + size])
        elif kind in _INTEGERS:
            size = _INTEGERS[kind]
            values.append(int.from_bytes(record[value : value + size], signed=True))
        elif kind in (0, 8, 9):
            size = 0
            values.append({0: None, 8: 0, 9: 1}[kind])
        else:
            raise ValueError("a kind of value that no table of ours has")
        value += size
    if value != len(record):
        raise ValueError("more or fewer bytes than its values have")
    return tuple(values)


def _varint(data: bytes, at: int) -> tuple[int, int]:
    """A number of one to nine bytes, and where it ends. Raises IndexError."""
    value = 0
    for place in range(8):
        byte = data[at + place]
        value = value << 7 | byte & 0x7F
        if byte < 0x80:
            return value, at + place + 1
    return value << 8 | data[at + 8], at + 9


def _number(data: bytes, at: int, size: int) -> int:
    return int.from_bytes(data[at : at + size])


def _open(stack: ExitStack, file: Path) -> BinaryIO:
    try:
        return stack.enter_context(file.open("rb"))
    except OSError:
        return BytesIO()


def _read(file: BinaryIO, at: int, size: int) -> bytes:
    """Fewer bytes where the file ends before, or the disk cannot read it any more."""
    try:
        file.seek(at)
        return file.read(size)
    except OSError:
        return b""
