"""Reads the tags of MOV, MP4 and ProRes that PyAV does not report.

A track has a sample description for each kind of clip that was joined into it. FFmpeg gives them all one pixel aspect.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path
from typing import BinaryIO

from mesh.lazy.dataclasses import dataclass
from mesh.media.description import SQUARE, pixel_aspect

_LEADING_BYTES = {b"stsd": 8, None: 78}
"""The fields that come before the child boxes. None is a video's sample description, which is named after its codec."""
_PRORES_HEADER = struct.Struct(">16x2HxB")
_PRORES_SHAPES = {2: Fraction(4, 3), 3: Fraction(16, 9)}


@dataclass(frozen=True, slots=True)
class SampleDescription:
    aspect: Fraction
    aperture: tuple[int, int] | None
    """The size to which players crop the stored picture."""


def sample_descriptions(path: Path, track_id: int) -> Iterator[SampleDescription]:
    with path.open("rb") as file:
        for track in boxes(file, range(path.stat().st_size), b"moov", b"trak"):
            header = _numbers(file, track, b"tkhd", 6)
            if header[5 if header[0] >> 24 else 3] != track_id:  # version 1 has longer dates
                continue
            for entry in boxes(file, track, b"mdia", b"minf", b"stbl", b"stsd", None):
                across, down = _numbers(file, entry, b"pasp", 2)
                clap = _numbers(file, entry, b"clap", 4)
                yield SampleDescription(
                    pixel_aspect(Fraction(across, down) if down else None),
                    (round(clap[0] / clap[1]), round(clap[2] / clap[3])) if all(clap) else None,
                )


def prores_aspect(frame: memoryview) -> Fraction | None:
    """Return the pixel aspect that a frame's header states, if any."""
    if len(frame) < _PRORES_HEADER.size:
        return None
    width, height, codes = _PRORES_HEADER.unpack_from(frame)
    if width and (shape := _PRORES_SHAPES.get(codes >> 4)):
        return pixel_aspect(shape * Fraction(height, width))
    return SQUARE if codes >> 4 == 1 else None


def _numbers(file: BinaryIO, parent: range, kind: bytes, count: int) -> tuple[int, ...]:
    """Return the first numbers in a box. Missing ones are 0."""
    content = next(boxes(file, parent, kind), range(0))[: 4 * count]
    file.seek(content.start)
    return struct.unpack(f">{count}I", file.read(len(content)).ljust(4 * count, b"\0"))


def boxes(file: BinaryIO, parent: range, kind: bytes | None, *below: bytes | None) -> Iterator[range]:
    """Yield the place of the content of each box at a path. None matches every box."""
    while len(parent) >= 8:
        file.seek(parent.start)
        header = file.read(16)
        size, start = int.from_bytes(header[:4]) or len(parent), 8
        if size == 1:
            size, start = int.from_bytes(header[8:]), 16
        if size < start:
            return
        if kind in (None, header[4:8]):
            content = parent[start + _LEADING_BYTES.get(kind, 0) : size]
            yield from boxes(file, content, *below) if below else [content]
        parent = parent[size:]
