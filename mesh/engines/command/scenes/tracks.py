"""Finds the spatial sound track that recent iPhones record beside the stereo track. ffmpeg has no decoder for it."""

from __future__ import annotations

import os
import struct
from collections.abc import Iterator
from itertools import islice
from typing import BinaryIO

_SPATIAL = b"apac"
_MAX_BOXES = 1000
_Span = tuple[int, int]


def spatial_tracks(file: str) -> tuple[int, ...]:
    """Return their positions among the sound tracks of an MP4 or QuickTime file, unless it has no other sound."""
    try:
        with open(file, "rb") as opened:
            codecs = list(_sound_codecs(opened, os.path.getsize(file)))
    except (OSError, struct.error):
        return ()
    spatial = tuple(position for position, codec in enumerate(codecs) if codec == _SPATIAL)
    return spatial if len(spatial) < len(codecs) else ()


def _sound_codecs(file: BinaryIO, size: int) -> Iterator[bytes]:
    for media in islice(_boxes(file, (0, size), b"moov", b"trak", b"mdia"), _MAX_BOXES):
        if _code(file, media, 8, b"hdlr") == b"soun":
            yield _code(file, media, 12, b"minf", b"stbl", b"stsd")


def _code(file: BinaryIO, within: _Span, offset: int, *path: bytes) -> bytes:
    """Return four bytes of the first box at this path."""
    for start, _ in _boxes(file, within, *path):
        file.seek(start + offset)
        return file.read(4)
    return b""


def _boxes(file: BinaryIO, within: _Span, *path: bytes) -> Iterator[_Span]:
    """Yield the content of each box at this path."""
    start, end = within
    for _ in range(_MAX_BOXES):
        if start + 8 > end:
            return
        file.seek(start)
        (length, kind), head = struct.unpack(">I4s", file.read(8)), 8
        if length == 1:
            (length,), head = struct.unpack(">Q", file.read(8)), 16
        length = min(length or end, end - start)
        if length < head:
            return
        if kind == path[0]:
            content = (start + head, start + length)
            yield from _boxes(file, content, *path[1:]) if path[1:] else (content,)
        start += length
