"""Reads parts of a .blend that may be compressed, with only what every Blender's Python has."""

from __future__ import annotations

import ctypes
import ctypes.util
import gzip
import os
import struct
from bisect import bisect_right
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from itertools import accumulate
from typing import BinaryIO, Protocol

_GZIP, _ZSTD = b"\x1f\x8b", b"\x28\xb5\x2f\xfd"
_SEEK_FOOTER = struct.Struct("<IB4s")
_SEEK_MARK = b"\xb1\xea\x92\x8f"
_SEEK_ENTRY = struct.Struct("<II")
_MAX_FRAME_BYTES = 1 << 28


class PlainBytes(Protocol):
    """The uncompressed bytes. `read` returns fewer than `size` only at the end."""

    def seek(self, offset: int, /) -> object: ...

    def read(self, size: int, /) -> bytes: ...


@contextmanager
def content_of(path: str) -> Iterator[PlainBytes]:
    """Seek only forwards in the result. It and this function raise OSError, or ValueError for a damaged file."""
    with open(path, "rb") as file:
        start = file.read(len(_ZSTD))
        file.seek(0)
        if start.startswith(_GZIP):  # before Blender 3.0
            yield gzip.GzipFile(fileobj=file)
        elif start == _ZSTD:
            yield _ZstdFrames(file)
        else:
            yield file


def plain_size(path: str) -> int:
    """Return the number of uncompressed bytes. Raises OSError and ValueError."""
    with content_of(path) as content:
        if isinstance(content, _ZstdFrames):
            return content.size
        if isinstance(content, gzip.GzipFile):
            return content.seek(0, os.SEEK_END)
        return os.path.getsize(path)


class _ZstdFrames:
    """Blender compresses in frames of about 1 MB, and lists them in a seek table. So large data can be skipped."""

    def __init__(self, file: BinaryIO) -> None:
        self._file, self._position = file, 0
        sizes = _seek_table(file)
        self._packed_starts = list(accumulate((packed for packed, _ in sizes), initial=0))
        self._starts = list(accumulate((plain for _, plain in sizes), initial=0))
        self.size = self._starts[-1]
        self._start, self._frame = 0, b""

    def seek(self, offset: int, /) -> None:
        self._position = offset

    def read(self, size: int, /) -> bytes:
        parts = []
        while size and self._position < self.size:
            if not self._start <= self._position < self._start + len(self._frame):
                self._load(bisect_right(self._starts, self._position) - 1)
            offset = self._position - self._start
            parts.append(part := self._frame[offset : offset + size])
            self._position += len(part)
            size -= len(part)
        return b"".join(parts)

    def _load(self, index: int) -> None:
        self._file.seek(self._packed_starts[index])
        packed = self._file.read(self._packed_starts[index + 1] - self._packed_starts[index])
        self._start, size = self._starts[index], self._starts[index + 1] - self._starts[index]
        self._frame = _decompressor()(packed, size)
        if len(self._frame) != size:
            raise ValueError("a compressed frame is damaged")


def _seek_table(file: BinaryIO) -> list[tuple[int, int]]:
    """Return the compressed and the plain size of each frame."""
    end = file.seek(-_SEEK_FOOTER.size, 2)
    count, flags, mark = _SEEK_FOOTER.unpack(file.read(_SEEK_FOOTER.size))
    if mark != _SEEK_MARK or flags or count * _SEEK_ENTRY.size > end:
        raise ValueError("it was not compressed by Blender")
    file.seek(end - count * _SEEK_ENTRY.size)
    sizes = list(_SEEK_ENTRY.iter_unpack(file.read(count * _SEEK_ENTRY.size)))
    if any(max(frame) > _MAX_FRAME_BYTES for frame in sizes):
        raise ValueError("a compressed frame is too large")
    return sizes


@cache
def _decompressor() -> Callable[[bytes, int], bytes]:
    """Blender's own builds bring the module `zstandard`. A distribution's Blender uses the system's library instead."""
    if find_spec("zstandard"):
        return _decompress_with_module
    library = ctypes.CDLL(ctypes.util.find_library("zstd") or "libzstd.so.1")
    decompress = library.ZSTD_decompress
    decompress.argtypes = ctypes.c_char_p, ctypes.c_size_t, ctypes.c_char_p, ctypes.c_size_t
    decompress.restype = ctypes.c_size_t

    def decompress_with_library(packed: bytes, size: int) -> bytes:
        plain = ctypes.create_string_buffer(size)
        return plain.raw if decompress(plain, size, packed, len(packed)) == size else b""

    return decompress_with_library


def _decompress_with_module(packed: bytes, size: int) -> bytes:
    zstandard = import_module("zstandard")
    try:
        return bytes(zstandard.ZstdDecompressor().stream_reader(packed).read(size))
    except zstandard.ZstdError as error:
        raise ValueError("a compressed frame is damaged") from error
