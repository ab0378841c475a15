"""The file blocks of a .blend, compressed or not, and which fields belong to a session of Blender. Pure.

A .blend is a header and file blocks. Each has a head (code, length, the address that the data had in Blender's
memory, number of the struct that it is, count) and data. One of them, `DNA1`, describes all structs. A data-block
(object, mesh, material ...) is a file block with a code of its own, such as `OB`, and the `DATA` after it.
"""

from __future__ import annotations

import re
import struct
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import pairwise
from mmap import mmap
from typing import NamedTuple

import zstandard

Bytes = bytes | memoryview


class FileBlock(NamedTuple):
    code: bytes
    address: int
    struct: int
    start: int
    """Where its data begin in the file."""
    length: int


@dataclass(frozen=True, slots=True)
class Layout:
    """How a file's header and heads are laid out. In every layout the address is the second word of 8 bytes."""

    header: int
    head: struct.Struct
    order: tuple[int, int, int, int]
    """Which fields of the head are code, address, struct and length."""

    def read(self, head: Bytes, start: int) -> FileBlock:
        fields = self.head.unpack(head)
        code, address, number, length = (fields[index] for index in self.order)
        return FileBlock(code.rstrip(b"\0"), address, number, start, length)


ZSTD = b"\x28\xb5\x2f\xfd"
"""How a compressed .blend begins, since Blender 3.0."""
_GROWTH_MAX = 100
_CHUNK = 1 << 20

_LAYOUTS = {
    b"BLENDER-v": Layout(12, struct.Struct("<4sIQII"), (0, 2, 3, 1)),
    b"BLENDER17-01v": Layout(17, struct.Struct("<4sIQQQ"), (0, 2, 1, 3)),  # since Blender 5.0
}


def layout_of(header: Bytes) -> Layout:
    """Raises ValueError for what is no .blend, or one of a machine with other words than today's."""
    for start, layout in _LAYOUTS.items():
        if header[: len(start)] == start:
            return layout
    raise ValueError("not a .blend that is known")


def decompress(file: memoryview) -> Iterator[bytes]:
    """The .blend that was compressed. Raises ValueError where there was none, or more than can be believed."""
    size = 0
    with zstandard.ZstdDecompressor().stream_reader(file, read_across_frames=True) as reader:
        try:
            while chunk := reader.read(_CHUNK):
                if size == 0:
                    layout_of(chunk)
                size += len(chunk)
                if size > _GROWTH_MAX * len(file):
                    raise ValueError("it grows without end")
                yield chunk
        except zstandard.ZstdError as error:
            raise ValueError("damaged") from error


def read_blocks(file: memoryview | mmap, layout: Layout) -> Iterator[FileBlock]:
    """Raises ValueError where they do not end with the file."""
    start = layout.header
    while start < len(file):
        data = start + layout.head.size
        if data > len(file):
            raise ValueError("a head that is cut off")
        block = layout.read(file[start:data], data)
        start = data + block.length
        yield block
    if start != len(file):
        raise ValueError("data that are cut off")


class SessionFields(NamedTuple):
    """Where structs have what Blender counts for one session only, and where data-blocks have their names."""

    offsets: Mapping[int, tuple[int, ...]]
    """By the struct's number."""
    named: frozenset[int]
    """The structs that are data-blocks."""
    name: int
    """Offset of the name, which ends with a zero."""


COUNTS = {b"changed_timestamp"}
"""Fields that are others in each session, in any struct, and in what all data-blocks begin with."""
COUNTS_OF_DATA_BLOCKS = {
    b"tag",
    b"us",
    b"icon_id",
    b"recalc",
    b"recalc_up_to_undo_push",
    b"recalc_after_undo_push",
    b"session_uid",
    b"session_uuid",
}


class Field(NamedTuple):
    kind: bytes
    offset: int
    size: int
    is_pointer: bool

    @property
    def span(self) -> slice:
        return slice(self.offset, self.offset + self.size)


class Struct(NamedTuple):
    name: bytes
    size: int
    fields: Mapping[bytes, Field]


def read_structs(dna: bytes) -> list[Struct]:
    """By the data of `DNA1`. Raises ValueError, IndexError and struct.error where they are something else."""
    names, at = _words(dna, 4, b"NAME")
    types, at = _words(dna, at, b"TYPE")
    _expect(dna, at, b"TLEN")
    lengths = struct.unpack_from(f"<{len(types)}H", dna, at + 4)
    at = _aligned(at + 4 + 2 * len(types))
    _expect(dna, at, b"STRC")
    (count,) = struct.unpack_from("<I", dna, at + 4)
    at += 8
    structs = []
    for _ in range(count):
        kind, members = struct.unpack_from("<HH", dna, at)
        offset = 0
        fields: dict[bytes, Field] = {}
        for member, index in struct.iter_unpack("<HH", dna[at + 4 : at + 4 + 4 * members]):
            name, size = names[index], _size(names[index], lengths[member])
            fields[name.partition(b"[")[0].lstrip(b"*")] = Field(types[member], offset, size, b"*" in name)
            offset += size
        structs.append(Struct(types[kind], offset, fields))
        at += 4 + 4 * members
    return structs


def read_dna(dna: bytes) -> SessionFields:
    """Raises as `read_structs` does."""
    structs = read_structs(dna)
    common = {one.name: one.fields for one in structs}.get(b"ID", {})
    named, offsets = set(), {}
    for number, (_, _, fields) in enumerate(structs):
        found = [fields[field].offset for field in COUNTS & fields.keys()]
        first = fields.get(b"id")
        if first is not None and (first.kind, first.offset, first.is_pointer) == (b"ID", 0, False):
            named.add(number)
            found += [common[field].offset for field in COUNTS_OF_DATA_BLOCKS & common.keys()]
        if found:
            offsets[number] = tuple(sorted(found))
    if b"name" not in common:
        raise ValueError("data-blocks without names")
    return SessionFields(offsets, frozenset(named), common[b"name"].offset)


def _words(dna: bytes, at: int, tag: bytes) -> tuple[list[bytes], int]:
    """So many words, each ended by a zero, and where what follows them begins."""
    _expect(dna, at, tag)
    (count,) = struct.unpack_from("<I", dna, at + 4)
    ends = [at + 7]
    for _ in range(count):
        ends.append(dna.index(b"\0", ends[-1] + 1))
    return [dna[end + 1 : after] for end, after in pairwise(ends)], _aligned(ends[-1] + 1)


def _expect(dna: bytes, at: int, tag: bytes) -> None:
    if dna[at : at + 4] != tag:
        raise ValueError(f"no {tag!r} where it belongs")


def _aligned(at: int) -> int:
    return (at + 3) & ~3


def _size(name: bytes, length: int) -> int:
    """Bytes of a field, by its name as C declares it."""
    size = 8 if name.startswith((b"*", b"(*")) else length
    for number in re.findall(rb"\[(\d+)\]", name):
        size *= int(number)
    return size
