"""Small .blend files for tests, as a session of Blender would write them: in both layouts of heads, described by their DNA."""

from __future__ import annotations

import random
import struct
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

NEW_LAYOUT = b"BLENDER17-01v0500"
OLD_LAYOUT = b"BLENDER-v405"

_NAMES = (b"*next", b"name[24]", b"recalc", b"session_uid", b"id", b"*data", b"*runtime", b"loc[3]", b"pad")
_TYPES = ((b"void", 0), (b"char", 1), (b"int", 4), (b"float", 4), (b"ID", 40), (b"Object", 72), (b"Mesh", 56))
_STRUCTS = (
    (4, ((0, 0), (1, 1), (2, 2), (2, 3))),
    (5, ((4, 4), (0, 5), (0, 6), (3, 7), (2, 8))),
    (6, ((4, 4), (0, 5), (0, 6))),
)
OBJECT, MESH = 1, 2


@dataclass(frozen=True, slots=True)
class Written:
    """A file block to be written."""

    code: bytes
    data: bytes
    address: int = 0
    struct: int = 0


def dna() -> bytes:
    def filled(data: bytes) -> bytes:
        return data + bytes(-len(data) % 4)

    def words(tag: bytes, found: Sequence[bytes]) -> bytes:
        return filled(tag + struct.pack("<I", len(found)) + b"".join(word + b"\0" for word in found))

    lengths = filled(b"TLEN" + struct.pack(f"<{len(_TYPES)}H", *(size for _, size in _TYPES)))
    structs = b"STRC" + struct.pack("<I", len(_STRUCTS))
    for kind, fields in _STRUCTS:
        structs += struct.pack("<HH", kind, len(fields)) + b"".join(struct.pack("<HH", *f) for f in fields)
    return b"SDNA" + words(b"NAME", _NAMES) + words(b"TYPE", [name for name, _ in _TYPES]) + lengths + structs


def blend(blocks: Iterable[Written], header: bytes = OLD_LAYOUT) -> bytes:
    """A file of these blocks, its DNA and its end."""
    file = bytearray(header)
    for block in (*blocks, Written(b"DNA1", dna(), 1), Written(b"ENDB", b"")):
        length = len(block.data)
        if header == OLD_LAYOUT:
            file += struct.pack("<4sIQII", block.code, length, block.address, block.struct, 1)
        else:
            file += struct.pack("<4sIQQQ", block.code, block.struct, block.address, length, 1)
        file += block.data
    return bytes(file)


def scene(
    session: int, moved: float = 0.0, added: int = 0, header: bytes = OLD_LAYOUT, heap: int = 0x5500 << 32
) -> bytes:
    """2000 objects and 8 meshes of 100 kB, written in this session of Blender: object 1000 stands at `moved`, and
    `added` more come first. Its memory begins somewhere after the address `heap`."""
    rng = random.Random(session)
    at = rng.randrange(heap, 2 * heap, 4096)
    count = 0

    def address() -> int:
        nonlocal at
        at += 16 * rng.randrange(8, 40)
        return at

    def data_block(name: str) -> bytes:
        nonlocal count
        count += 1
        return struct.pack("<Q24sII", address(), name.encode(), 0, 1000 * session + count)

    blocks = []
    arrays = [address() for _ in range(8)]
    for n in range(-added, 2000):
        x = moved if n == 1000 else 0.5
        body = struct.pack("<QQ3fI", arrays[n % 8], address(), x, n, random.Random(n).random(), 0)
        blocks.append(Written(b"OB", data_block(f"OBobject.{n}") + body, address(), OBJECT))
        blocks.append(Written(b"DATA", struct.pack("<Q", arrays[n % 8]), address()))
    for n, array in enumerate(arrays):
        blocks.append(
            Written(b"ME", data_block(f"MEmesh.{n}") + struct.pack("<QQ", array, address()), address(), MESH)
        )
        blocks.append(Written(b"DATA", random.Random(n).randbytes(100_003), array))
    return blend(blocks, header)
