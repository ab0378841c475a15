"""Recovers rows from an SQLite file that SQLite refuses to open or cannot traverse.

An intact page can be decoded by itself, whatever has happened to the pages that lead to it. A flipped bit
therefore costs the rows of one page, and damage to the first page costs none. Outdated, deleted and
corrupt rows may be returned too, so the caller must validate each row. The format is specified in
sqlite.org/fileformat2.html, sections 1.3 (the header), 1.6 (pages and cells), 2.1 (records) and 4.1 (the
write-ahead log).
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack
from io import BytesIO
from itertools import chain
from pathlib import Path
from typing import BinaryIO

PAGE = 4096
"""The page size of all our databases, in bytes."""

Values = tuple[int | bytes | None, ...]

_MAGIC = b"SQLite format 3\0"
_TABLE, _INDEX, _INDEX_INNER = 13, 10, 2
"""The types of pages that hold rows. A table WITHOUT ROWID is stored as an index."""
_MIN_LOCAL = (PAGE - 12) * 32 // 255 - 23
_MAX_LOCAL = {
    _TABLE: PAGE - 35,
    _INDEX: (PAGE - 12) * 64 // 255 - 23,
    _INDEX_INNER: (PAGE - 12) * 64 // 255 - 23,
}
"""For each page type, the largest row that needs no overflow pages. A larger row keeps at least
`_MIN_LOCAL` bytes in its page."""
_MAX_ROW = 64 << 20
_INTEGER_SIZES = {1: 1, 2: 2, 3: 3, 4: 4, 5: 6, 6: 8}
"""The size in bytes of each serial type that is an integer."""


def rows(path: Path) -> Iterator[Values]:
    """Yield every readable row of every table and index. A missing file has none."""
    with ExitStack() as stack:
        pages = _Pages(*(_open(stack, file) for file in (path, path.with_name(f"{path.name}-wal"))))
        for number in pages.numbers:
            yield from _rows_of_page(pages, pages.read(number), 100 if number == 1 else 0)


def declared_format(path: Path) -> int | None:
    """Return the database's `user_version`, or None if its header is missing or damaged.

    This only reads the files. SQLite would write to them: it merges the log into the database when it
    closes.
    """
    with ExitStack() as stack:
        main, log = (_open(stack, file) for file in (path, path.with_name(f"{path.name}-wal")))
        for header in (_Pages(main, log).read(1), _read(main, 0, 100)):
            if header.startswith(_MAGIC) and header[21:24] == b"\x40\x20\x20" and header[72:92] == bytes(20):
                version = int.from_bytes(header[60:64], signed=True)
                return version if version >= 0 else None
    return None


def committed(path: Path) -> int:
    """Return the number of frames in the write-ahead log up to its last commit, whether or not they are
    intact.

    SQLite stops at the first damaged frame, and silently ignores the rest.
    """
    with ExitStack() as stack:
        frames = _frames(_open(stack, path.with_name(f"{path.name}-wal")))
        return max((number for number, (head, _) in enumerate(frames, 1) if _number(head, 4, 4)), default=0)


def _frames(log: BinaryIO) -> Iterator[tuple[bytes, int]]:
    """Yield the header of each frame in the write-ahead log, and the offset of its page."""
    offset, generation = 32, b""
    while len(header := _read(log, offset, 24)) == 24:
        generation = generation or header[8:16]
        if header[8:16] != generation:
            return  # the remaining frames are left over from before the log was restarted
        yield header, offset + 24
        offset += 24 + PAGE


def _rows_of_page(pages: _Pages, page: bytes, start: int) -> Iterator[Values]:
    """Yield the decodable rows of a page whose header is at offset `start`."""
    kind, count = page[start], _number(page, start + 3, 2)
    if kind not in _MAX_LOCAL:
        return
    pointers_start = start + (12 if kind == _INDEX_INNER else 8)
    for pointer_offset in range(pointers_start, min(pointers_start + 2 * count, PAGE - 1), 2):
        try:
            yield _values(_payload(pages, page, kind, _number(page, pointer_offset, 2)))
        except (IndexError, ValueError):
            continue


class _Pages:
    """Reads the newest version of each page: from the write-ahead log if it is there, or else from the database."""

    def __init__(self, main: BinaryIO, log: BinaryIO) -> None:
        self._main, self._log = main, log
        self._logged = {_number(head, 0, 4): at for head, at in _frames(log)}
        """The offset in the log of each page, by page number."""

    @property
    def numbers(self) -> Iterator[int]:
        return iter(dict.fromkeys(chain(range(1, self._main.seek(0, 2) // PAGE + 1), self._logged)))

    def read(self, number: int) -> bytes:
        """Return a page, padded with zeros if the file ends within it."""
        if number in self._logged:
            return _read(self._log, self._logged[number], PAGE).ljust(PAGE, b"\0")
        return _read(self._main, max(0, number - 1) * PAGE, PAGE).ljust(PAGE, b"\0")


def _payload(pages: _Pages, page: bytes, kind: int, at: int) -> bytes:
    """Return the record in the cell at offset `at`, following its overflow pages.

    Raises IndexError or ValueError if the cell is malformed.
    """
    size, at = _varint(page, at + (4 if kind == _INDEX_INNER else 0))
    if kind == _TABLE:
        _, at = _varint(page, at)  # the row's number
    if size > _MAX_ROW:
        raise ValueError("longer than any row")
    if size <= _MAX_LOCAL[kind]:
        return page[at : at + size]
    local_size = _MIN_LOCAL + (size - _MIN_LOCAL) % (PAGE - 4)
    local_size = local_size if local_size <= _MAX_LOCAL[kind] else _MIN_LOCAL
    parts, left, next_page = (
        [page[at : at + local_size]],
        size - local_size,
        _number(page, at + local_size, 4),
    )
    while left > 0:
        if not next_page:
            raise ValueError("the row ends before it should")
        overflow = pages.read(next_page)
        parts.append(overflow[4 : 4 + left])
        left, next_page = left - (PAGE - 4), _number(overflow, 0, 4)
    return b"".join(parts)


def _values(record: bytes) -> Values:
    """Decode the column values of a record. Raises IndexError or ValueError if it is malformed."""
    types = []
    header_size, at = _varint(record, 0)
    offset = header_size
    while at < header_size:
        serial_type, at = _varint(record, at)
        types.append(serial_type)
    values: list[int | bytes | None] = []
    for serial_type in types:
        if serial_type >= 12:
            size = (serial_type - 12) // 2
            values.append(record[offset : offset + size])
        elif serial_type in _INTEGER_SIZES:
            size = _INTEGER_SIZES[serial_type]
            values.append(int.from_bytes(record[offset : offset + size], signed=True))
        elif serial_type in (0, 8, 9):
            size = 0
            values.append({0: None, 8: 0, 9: 1}[serial_type])
        else:
            raise ValueError("a kind of value that no table of ours has")
        offset += size
    if offset != len(record):
        raise ValueError("more or fewer bytes than its values have")
    return tuple(values)


def _varint(data: bytes, at: int) -> tuple[int, int]:
    """Decode the varint of one to nine bytes at `at`. Returns its value and the offset after it. Raises IndexError."""
    value = 0
    for index in range(8):
        byte = data[at + index]
        value = value << 7 | byte & 0x7F
        if byte < 0x80:
            return value, at + index + 1
    return value << 8 | data[at + 8], at + 9


def _number(data: bytes, at: int, size: int) -> int:
    return int.from_bytes(data[at : at + size])


def _open(stack: ExitStack, file: Path) -> BinaryIO:
    try:
        return stack.enter_context(file.open("rb"))
    except OSError:
        return BytesIO()


def _read(file: BinaryIO, at: int, size: int) -> bytes:
    """Read `size` bytes at offset `at`. Returns fewer at the end of the file, and none if the disk fails."""
    try:
        file.seek(at)
        return file.read(size)
    except OSError:
        return b""
