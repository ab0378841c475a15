"""The encoding of sums. Any member or renderer may have written them, so decoding checks everything.

The format is the mark `MSM1`, the length of the header, the `SumsHeader` record, and then each plane as a compressed
piece of `mesh.render.pixels`. The three control planes come last.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator
from enum import StrEnum
from typing import Annotated, Any

import numpy as np
from numpy.typing import NDArray

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import AtMost, Range
from mesh.model.look import MOST_STOPS
from mesh.model.samples import MAX_HEADER, MAX_SUMS_MEMORY, SampleNumber, SampleSet, sums_memory
from mesh.model.traits import Side
from mesh.render.pixels import BadPixels, Pieces, of_planes, pack, to_planes
from mesh.sums.sums import RGBA, BadSums, Sums
from mesh.wire.codec import BadMessage, decode_record, encode_record

MARK = b"MSM1"
MAX_PLANES = 1024

_PREFIX = struct.Struct("<4sI")


class SumsEncoding(StrEnum):
    """How the planes are stored, as numpy types."""

    FIXED = "<i8"
    SINGLE = "<f4"


@dataclass(frozen=True, slots=True)
class SumsHeader:
    frame: int
    total: SampleNumber
    samples: SampleSet
    width: Side
    height: Side
    planes: Annotated[tuple[Annotated[str, AtMost(255)], ...], AtMost(MAX_PLANES)]
    encoding: SumsEncoding
    exposure: Annotated[float, Range(-MOST_STOPS, MOST_STOPS)] | None
    control_count: SampleNumber


def encode_sums(sums: Sums) -> bytes:
    """Encode sums. Fixed-point sums stay exact, and others keep 24 bits."""
    encoding, controls = SumsEncoding.SINGLE if sums.one == 1 else SumsEncoding.FIXED, sums.control_count
    header = encode_record(
        SumsHeader(
            sums.frame, sums.total, sums.samples, *sums.size, sums.planes, encoding, sums.exposure, controls
        )
    )

    def planes() -> Iterator[NDArray[Any]]:
        if encoding is SumsEncoding.FIXED:
            yield from np.ascontiguousarray(sums.values, encoding.value)
        else:
            largest = float(np.finfo(encoding.value).max)
            for plane in sums.values:
                yield np.clip(plane, -largest, largest).astype(encoding.value)
        if controls and sums.control is not None:
            yield from np.ascontiguousarray(sums.control, "<f4")

    return pack(_PREFIX.pack(MARK, len(header)) + header, map(to_planes, planes()))


def read_header(data: bytes) -> SumsHeader:
    """Return the header, for which the first MAX_HEADER bytes suffice. Raises BadSums."""
    try:
        header = decode_record(SumsHeader, data[_PREFIX.size : _header_end(data)])
    except BadMessage as error:
        raise BadSums(reason=f"their header is damaged ({error})") from None
    samples = header.samples
    if not (samples.runs and samples.valid and samples.runs[-1][1] <= header.total):
        raise BadSums(reason=f"they do not list a valid subset of {header.total} samples")
    if header.control_count > samples.count:
        raise BadSums(reason="their noise estimate has more samples than they do")
    if header.planes[:4] != RGBA or len(set(header.planes)) != len(header.planes):
        raise BadSums(reason="their planes do not begin with R, G, B and A, or repeat a name")
    return header


def decode_sums(data: bytes, size: tuple[int, int], max_planes: int = MAX_PLANES) -> Sums:
    """Decode the sums of a picture of the expected `size`. Raises BadSums, before it allocates more than that needs."""
    header = read_header(data)
    (width, height), planes = size, len(header.planes)
    if (header.width, header.height) != size:
        raise BadSums(reason=f"they have {header.width}x{header.height} pixels instead of {width}x{height}")
    if planes > max_planes or sums_memory(width, height, planes) > MAX_SUMS_MEMORY:
        raise BadSums(reason=f"{planes} planes are too many")
    pieces = Pieces(data, _header_end(data))

    def read(count: int, stored: str, kind: type[Any]) -> NDArray[Any]:
        values = np.empty((count, height * width), kind)
        for plane in values:
            numbers = of_planes(pieces.next(plane.size * np.dtype(stored).itemsize), stored)
            if not np.isfinite(numbers).all():
                raise BadSums(reason="a value is not finite")
            plane[:] = numbers
        return values.reshape(count, height, width)

    fixed = header.encoding is SumsEncoding.FIXED
    try:
        values = read(planes, header.encoding.value, np.int64 if fixed else np.float64)
        control = read(3, "<f4", np.float32) if header.control_count else None
        pieces.end()
    except BadPixels as error:
        raise BadSums(reason=f"their data is damaged ({error.details['reason']})") from None
    return Sums(
        header.frame,
        header.total,
        header.samples,
        header.planes,
        values,
        header.exposure,
        control,
        header.control_count,
    )


def _header_end(data: bytes) -> int:
    """Return the offset at which the header ends. Raises BadSums if the mark or the header's length is wrong."""
    if len(data) >= _PREFIX.size:
        mark, length = _PREFIX.unpack_from(data)
        if mark == MARK and _PREFIX.size + length <= min(len(data), MAX_HEADER):
            return int(_PREFIX.size + length)
    raise BadSums(reason="they are truncated, or not in a format that this version supports")
