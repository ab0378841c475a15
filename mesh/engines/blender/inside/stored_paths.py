"""Finds and replaces the paths of libraries in the bytes of a .blend, before Blender opens it.

`mesh/blocks/blend_file.py` describes the format. That module cannot be imported here, and it reads only the files of
64-bit machines, whereas a library can be of any age.
"""

from __future__ import annotations

import os
import re
import struct
import zlib
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from .blend_bytes import PlainBytes, content_of

_HEADER = re.compile(rb"BLENDER(?:(?P<pointer>[-_])|17-01)(?P<order>[vV])")
_OLD_HEADER_BYTES, _HEADER_BYTES = 12, 17
_LIBRARY, _GLOBAL, _STRUCTS, _END = b"LI\0\0", b"GLOB", b"DNA1", b"ENDB"
_MAX_RECORD_BYTES = 1 << 20
_CHUNK = 1 << 20


@dataclass(frozen=True)
class PathField:
    """A path in a .blend, and its place among the uncompressed bytes."""

    filepath: str
    offset: int
    size: int


@dataclass(frozen=True)
class StoredPaths:
    libraries: tuple[PathField, ...] = ()
    """Packed libraries are left out, because Blender does not look for their files."""
    own: PathField | None = None
    """Where a file that is recovered belongs."""


@dataclass(frozen=True)
class _Record:
    code: bytes
    struct_number: int
    offset: int
    data: bytes


def read_paths(file: str) -> StoredPaths:
    """A file that cannot be read has none. Blender reports what is wrong with it."""
    try:
        with content_of(file) as content:
            return _paths_in(content)
    except (OSError, EOFError, ValueError, LookupError, struct.error, zlib.error):
        return StoredPaths()


def copy_with_paths(file: str, copy: str, paths: Mapping[PathField, str]) -> None:
    """Write an uncompressed copy in which these fields have other paths. Raises OSError and ValueError."""
    with content_of(file) as content, open(copy, "xb") as target:
        while chunk := content.read(_CHUNK):
            target.write(chunk)
        for field, path in paths.items():
            encoded = path.encode("utf-8", "surrogateescape")
            if len(encoded) >= field.size:
                raise ValueError(f"the path {path} is too long for {os.path.basename(file)}")
            target.seek(field.offset)
            target.write(encoded.ljust(field.size, b"\0"))


def _paths_in(content: PlainBytes) -> StoredPaths:
    start = content.read(_OLD_HEADER_BYTES)
    if not start.startswith(b"BLENDER") or start[7:8].isdigit():
        start += content.read(_HEADER_BYTES - _OLD_HEADER_BYTES)
    if not (header := _HEADER.match(start)):
        raise ValueError("not a .blend")
    order, pointer_size = "<" if header["order"] == b"v" else ">", 4 if header["pointer"] == b"_" else 8
    records = list(_records(content, len(start), order, pointer_size))
    if not (libraries := [record for record in records if record.code == _LIBRARY]):
        return StoredPaths()
    by_code = {record.code: record for record in records}
    structs = _Structs(by_code[_STRUCTS].data, order, pointer_size)
    unpacked = (library for library in libraries if not any(structs.value(library, b"packedfile")))
    return StoredPaths(
        tuple(structs.path(library, b"name") for library in unpacked),
        structs.path(by_code[_GLOBAL], b"filename"),
    )


def _records(content: PlainBytes, offset: int, order: str, pointer_size: int) -> Iterator[_Record]:
    """Yield the few file blocks that matter here. `offset` is that of the first block."""
    has_long_heads = offset == _HEADER_BYTES  # since Blender 5.0
    head = struct.Struct(order + ("4sI8xQ8x" if has_long_heads else f"4sI{pointer_size}xI4x"))
    wanted = {_GLOBAL: _GLOBAL, _STRUCTS: _STRUCTS, _LIBRARY if order == "<" else b"\0\0LI": _LIBRARY}
    while not (data := content.read(head.size)).startswith(_END):
        code, first, second = head.unpack(data)
        struct_number, length = (first, second) if has_long_heads else (second, first)
        offset += head.size
        if code in wanted:
            yield _Record(wanted[code], struct_number, offset, content.read(min(length, _MAX_RECORD_BYTES)))
        offset += length
        content.seek(offset)


class _Structs:
    """The file's description of its structs. Fields have the names under which they are stored, which never change."""

    def __init__(self, data: bytes, order: str, pointer_size: int) -> None:
        self._data, self._order, self._pointer_size = data, order, pointer_size
        self._offset = len(b"SDNA")
        self._names = self._words()
        type_count = len(self._words())
        self._begin_section()
        self._type_sizes = self._numbers(f"{type_count}H")
        self._begin_section()
        (count,) = self._numbers("I")
        self._members = [self._numbers(f"{2 * self._numbers('2H')[1]}H") for _ in range(count)]

    def value(self, record: _Record, name: bytes) -> bytes:
        """It is empty if the Blender that saved the file had no such field."""
        return record.data[self._span(record, name)]

    def path(self, record: _Record, name: bytes) -> PathField:
        span = self._span(record, name)
        text = record.data[span].partition(b"\0")[0].decode("utf-8", "surrogateescape")
        return PathField(text, record.offset + span.start, len(record.data[span]))

    def _span(self, record: _Record, wanted: bytes) -> slice:
        members, offset = self._members[record.struct_number], 0
        for type_number, name_number in zip(members[::2], members[1::2], strict=True):
            name = self._names[name_number]
            size = self._pointer_size if b"*" in name else self._type_sizes[type_number]
            for length in re.findall(rb"\[(\d+)\]", name):
                size *= int(length)
            if name.lstrip(b"*").partition(b"[")[0] == wanted:
                return slice(offset, offset + size)
            offset += size
        return slice(0, 0)

    def _begin_section(self) -> None:
        """Each begins with four letters, at a multiple of four bytes."""
        self._offset += -self._offset % 4 + 4

    def _numbers(self, layout: str) -> tuple[int, ...]:
        numbers = struct.unpack_from(self._order + layout, self._data, self._offset)
        self._offset += struct.calcsize(self._order + layout)
        return numbers

    def _words(self) -> list[bytes]:
        self._begin_section()
        (count,) = self._numbers("I")
        *words, rest = self._data[self._offset :].split(b"\0", count)
        self._offset = len(self._data) - len(rest)
        return words
