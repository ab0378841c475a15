"""Finds the files that a USD file is composed of: its layers, references and clips, recursively. `bpy` has no
module for this.

A text file encloses their paths in `@` signs. A binary ("crate") file keeps all its strings in one
LZ4-compressed section: https://github.com/PixarAnimationStudios/OpenUSD/blob/release/pxr/usd/usd/crateFile.h
"""

from __future__ import annotations

import os
import re
import struct
from collections.abc import Callable, Iterable

ENDINGS = (".usd", ".usda", ".usdc")
"""A .usdz is self-contained, so it is not listed."""
_PATHS = re.compile(rb"@@@(.+?)@@@|@([^@\n]+)@")
_CRATE = b"PXR-USDC"
_LARGEST = 256 << 20
"""The maximum number of bytes of text to scan. Larger files hold geometry."""


def with_parts(path: str, resolve: Callable[[str], str]) -> list[str]:
    """Return the file and all files that it is composed of. `resolve` returns a path as it is spelled on disk."""
    found = {path: None}
    todo = [path]
    while todo:
        layer = resolve(todo.pop())
        for name in _named_in(layer):
            part = os.path.normpath(os.path.join(os.path.dirname(layer), name))
            if part not in found:
                found[part] = None
                todo.append(part)
    return list(found)


def _named_in(path: str) -> list[str]:
    try:
        with open(path, "rb") as file:
            is_crate = file.read(len(_CRATE)) == _CRATE
            file.seek(0)
            texts = _texts(file) if is_crate else [a or b for a, b in _PATHS.findall(file.read(_LARGEST))]
        names = [text.decode("utf-8", "replace") for text in texts if text.lower().endswith(_bytes(ENDINGS))]
        # Any string in a binary file may look like a path, so keep only those that exist.
        return [
            name
            for name in names
            if not is_crate or os.path.exists(os.path.join(os.path.dirname(path), name))
        ]
    except (OSError, ValueError, IndexError, struct.error):
        return []  # missing or not USD, which the renderer will report


def _bytes(texts: Iterable[str]) -> tuple[bytes, ...]:
    return tuple(text.encode() for text in texts)


def _texts(file: object) -> list[bytes]:
    """Return all tokens of a binary file, which include its names, strings and paths."""
    read, seek = file.read, file.seek  # type: ignore[attr-defined]
    seek(16)
    seek(*struct.unpack("<q", read(8)))
    for _ in range(*struct.unpack("<Q", read(8))):
        name, start, _size = struct.unpack("<16sqq", read(32))
        if name.rstrip(b"\0") == b"TOKENS":
            seek(start)
            _, whole, packed = struct.unpack("<QQQ", read(24))
            if max(whole, packed) > _LARGEST:
                return []
            return _unpacked(read(packed)).split(b"\0")
    return []


def _unpacked(data: bytes) -> bytes:
    """Decompress a single LZ4 block, or several that are each preceded by their length."""
    if data[0] == 0:
        return _lz4(data[1:])
    out, at = b"", 1
    for _ in range(data[0]):
        (size,) = struct.unpack_from("<i", data, at)
        out += _lz4(data[at + 4 : at + 4 + size])
        at += 4 + size
    return out


def _lz4(data: bytes) -> bytes:
    """https://github.com/lz4/lz4/blob/dev/doc/lz4_Block_format.md"""
    out, at = bytearray(), 0

    def length(short: int) -> int:
        """Decode a length. The value 15 is continued by further bytes, up to and including the first below
        255."""
        nonlocal at
        total = short
        more = 255 if short == 15 else 0
        while more == 255:
            more = data[at]
            total += more
            at += 1
        return total

    while at < len(data):
        token = data[at]
        at += 1
        literals = length(token >> 4)
        out += data[at : at + literals]
        at += literals
        if at >= len(data):
            break  # the last sequence has only literals
        back = data[at] | data[at + 1] << 8
        at += 2
        size = length(token & 15) + 4
        start = len(out) - back
        if back >= size:
            out += out[start : start + size]
        else:
            for index in range(start, start + size):
                out.append(out[index])
    return bytes(out)
