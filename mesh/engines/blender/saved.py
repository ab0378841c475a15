"""Parses a .blend into data-blocks and the fields of their structs, so that two files can be compared
(`changes.py`).

Every function raises ValueError, LookupError or struct.error for malformed data.
"""

from __future__ import annotations

import struct
from functools import cached_property
from mmap import mmap

from mesh.blocks.blend_file import Dna, FileBlock, layout_of, read_blocks

_OF_WINDOWS = (b"WM", b"WS", b"SR", b"SN", b"TEST")
"""The codes of windows, work spaces, screens and the thumbnail, none of which renderers load."""
_RESULTS = (b"\4\0", b"\5\0")
"""The types of the images "Render Result" and "Viewer Node". They appear when the user renders, and their
pixels are never saved."""
_ADDRESS = struct.Struct("<Q")
_LONGEST_LIST = 4096
"""Data without a struct may be a list of addresses, such as a mesh's materials, if it has at most this
many bytes."""


class Saved:
    def __init__(self, data: mmap) -> None:
        self.data = data
        self._layout = layout_of(data[:32])
        parts: list[DataBlock] = []
        for block in read_blocks(data, self._layout):
            if block.code == b"DATA":
                parts[-1].blocks.append(block)
            else:
                parts.append(DataBlock(self, block))
        (self._described,) = (part.as_saved() for part in parts if part.head.code == b"DNA1")
        self.dna = Dna(self._described)
        self.parts = [part for part in parts if not part.is_of_windows]
        self.places = {part.head.address: place for place, part in enumerate(self.parts)}

    def outline(self) -> object:
        """Equal for files of one version that have blocks of the same kinds and sizes, in the same order."""
        blocks = [(one.code, one.struct, one.length) for part in self.parts for one in part.blocks]
        return self.data[: self._layout.header], self._described, blocks


class DataBlock:
    """An object, a mesh, a scene: its own file block, and those that belong to it."""

    def __init__(self, file: Saved, head: FileBlock) -> None:
        self._file = file
        self.head = head
        self.blocks = [head]

    @property
    def name(self) -> str:
        return (self._text(self.head, b"id.name")[2:] or self.head.code).decode()

    @property
    def is_of_windows(self) -> bool:
        code = self.head.code
        return code in _OF_WINDOWS or (code == b"IM" and self._value(self.head, b"type") in _RESULTS)

    def as_saved(self) -> bytes:
        return self._file.data[self.head.start : self.blocks[-1].start + self.blocks[-1].length]

    def without_addresses(self, block: FileBlock) -> bytes:
        """Return the block's data with each address replaced by a label for its target, which is stable
        between saves."""
        saved = self._file.data[block.start : block.start + block.length]
        places: list[int] = []
        if block.struct:
            size = self._file.dna.structs[block.struct].size
            places = [
                at for one in self._file.dna.pointers(block.struct) for at in range(one, len(saved), size)
            ]
        elif len(saved) <= _LONGEST_LIST and len(saved) % _ADDRESS.size == 0:
            words = enumerate(_ADDRESS.iter_unpack(saved))
            places = [place * _ADDRESS.size for place, (word,) in words if self._label(word)]
        if not places:
            return saved
        data = bytearray(saved)
        for at in places:
            _ADDRESS.pack_into(data, at, self._label(*_ADDRESS.unpack_from(data, at)))
        return bytes(data)

    def _label(self, address: int) -> int:
        """Return a label for the target of an address. It is 0 if the target is neither one of this
        data-block's own blocks nor a data-block, since Blender reads such an address as null."""
        for mark, places in ((0xB1D7, self._places), (0xB2D7, self._file.places)):
            if address and address in places:
                return mark << 48 | places[address]
        return 0

    @cached_property
    def _places(self) -> dict[int, int]:
        return {block.address: place for place, block in enumerate(self.blocks)}

    def follow(self, block: FileBlock, field: bytes) -> FileBlock | None:
        """Return the block that a pointer field refers to, or None if it is not one of this data-block's
        own blocks."""
        place = self._places.get(int.from_bytes(self._value(block, field), "little"))
        return None if place is None else self.blocks[place]

    def members(self, group: FileBlock | None) -> dict[FileBlock, bytes]:
        """Return the members of a property group, each with its name."""
        found: dict[FileBlock, bytes] = {}
        member = None if group is None else self.follow(group, b"data.group.first")
        while member is not None and member not in found:
            found[member] = self._text(member, b"name")
            member = self.follow(member, b"next")
        return found

    def _text(self, block: FileBlock, field: bytes) -> bytes:
        return self._value(block, field).partition(b"\0")[0]

    def _value(self, block: FileBlock, name: bytes) -> bytes:
        """Return the bytes of a field, or b"" if the struct has no such field."""
        field = self._file.dna.fields(block.struct).get(name)
        return b"" if field is None else self._file.data[block.start : block.start + block.length][field.span]
