"""The pixel payload: what a rendered unit travels as. Loads neither numba nor an image library.

A payload is a fixed header, then compressed pieces, each after its length: the planes' names and the notes (JSON), and every
bucket of the unit in order (float32 values, little-endian, channel by channel, row by row). Byte planes are
kept together (all first bytes, then all second ...), which halves what zstd makes of floats. The same
pixels give the same bytes, so a payload's digest names a result.
"""

from __future__ import annotations

import json
import struct
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np
import zstandard
from numpy.typing import NDArray

from mesh.errors import MeshError
from mesh.model.look import MOST_STOPS
from mesh.model.tolerance import EXACT, Tolerance
from mesh.model.traits import MAX_NOTES
from mesh.model.units import Grid, Unit
from mesh.render.alike import alike

_MAGIC = b"MPX3"
_HEADER = struct.Struct("<4s6I")
_LENGTH = struct.Struct("<I")
_LARGEST_SIDE = 1 << 17
_LARGEST_BUCKET = 4096
_MOST_PLANES = 1024
_MATTES = b',"mattes":'
"""Marks the start of the last part of the notes. It cannot occur inside a JSON string, where quotes are
escaped."""
_MOST_BEFORE_MATTES = 256 << 10
"""The maximum size in bytes of the notes before the mattes, including the names of the planes."""
_LEVEL = 3
Pixels = NDArray[np.float32]

EXPOSURE = "mesh:exposure"
"""The attribute that holds the exposure that suits the job, in stops. An engine that found none omits it."""


class BadPixels(MeshError):
    """The pixels of a rendered unit are damaged or of another format: {reason}. They must be rendered again."""


@dataclass(frozen=True, slots=True)
class Notes:
    """The metadata that the engine supplies for a frame's files. It is the same in all units of the frame,
    except for the names in `mattes`."""

    facts: tuple[tuple[str, str], ...] = ()
    """Attributes of the files."""
    exact: tuple[str, ...] = ()
    """Planes that half precision would spoil: positions, ids, counts."""
    mattes: tuple[tuple[str, tuple[str, ...]], ...] = ()
    """For each Cryptomatte, the prefix of its planes' names, and the names that are visible in this unit."""

    @property
    def exposure(self) -> float | None:
        """The exposure in stops that suits the whole job, or None if the engine reports none."""
        try:
            return min(MOST_STOPS, max(-MOST_STOPS, float(dict(self.facts)[EXPOSURE])))
        except (KeyError, ValueError):
            return None


@dataclass(frozen=True, slots=True, eq=False)
class Payload:
    """One unit's pixels: for each of its buckets, in order, float32 (height, width, planes).

    Planes have the names of channels in files. `R`, `G` and `B` are first, the light of the picture; a denoiser looks for
    `albedo.R` ... and `normal.X` ....
    """

    unit: Unit
    grid: Grid
    planes: tuple[str, ...]
    buckets: tuple[Pixels, ...]
    notes: Notes = field(default_factory=Notes)


def encode(payload: Payload) -> bytes:
    """Return the payload as bytes. Raises ValueError if a bucket's shape differs from its rectangle's."""
    unit, grid = payload.unit, payload.grid
    head = _HEADER.pack(_MAGIC, unit.frame, unit.start, unit.stop, grid.width, grid.height, grid.bucket)
    return pack(head, _pieces_of(payload))


def _pieces_of(payload: Payload) -> Iterator[bytes]:
    """One at a time: a unit can be a large part of the memory there is."""
    unit, grid = payload.unit, payload.grid
    yield _notes_to_bytes(payload.planes, payload.notes)
    for index, pixels in zip(range(unit.start, unit.stop), payload.buckets, strict=True):
        rect = grid.rect(index)
        if pixels.shape != (rect.height, rect.width, len(payload.planes)):
            raise ValueError(f"bucket {index} has shape {pixels.shape}")
        yield to_planes(np.ascontiguousarray(pixels.transpose(2, 0, 1), "<f4"))


def decode(data: bytes) -> Payload:
    """Raises BadPixels unless every byte is in its place."""
    head, buckets = unfold(data)
    mattes = _mattes_of_bytes(Pieces(data, _HEADER.size).next(None))
    return replace(head, buckets=tuple(buckets), notes=replace(head.notes, mattes=mattes))


def unfold(data: bytes) -> tuple[Payload, Iterator[Pixels]]:
    """A payload without its buckets, and these one by one: a megabyte may unpack to any size, so look first of what it says it is.
    The names in its mattes are left out: only files need them, and a few packed kilobytes of them can be gigabytes once
    they are parsed. Both raise BadPixels."""
    if len(data) < _HEADER.size:
        raise BadPixels(reason="it is cut short")
    magic, frame, start, stop, width, height, bucket = _HEADER.unpack_from(data)
    if magic != _MAGIC:
        raise BadPixels(reason="its header is not one this version writes")
    if not (0 < width <= _LARGEST_SIDE and 0 < height <= _LARGEST_SIDE and 0 <= bucket <= _LARGEST_BUCKET):
        raise BadPixels(reason=f"its frame is {width} x {height} in buckets of {bucket}")
    grid = Grid(width, height, bucket)
    if not 0 <= start < stop <= grid.count:
        raise BadPixels(reason=f"it claims buckets {start} to {stop} of {grid.count}")
    pieces = Pieces(data, _HEADER.size)
    planes, notes = _notes_of_bytes(pieces.next(None))

    def buckets() -> Iterator[Pixels]:
        for rect in map(grid.rect, range(start, stop)):
            raw = pieces.next(4 * rect.height * rect.width * len(planes))
            yield _unpack(raw, rect.height, rect.width, len(planes))
        pieces.end()

    return Payload(Unit(frame, start, stop), grid, planes, (), notes), buckets()


def pack(head: bytes, pieces: Iterable[bytes]) -> bytes:
    """A header, and pieces after it, compressed."""
    compressor = zstandard.ZstdCompressor(level=_LEVEL)
    packed = (compressor.compress(piece) for piece in pieces)
    return b"".join((head, *(_LENGTH.pack(len(piece)) + piece for piece in packed)))


def to_planes(numbers: NDArray[Any]) -> bytes:
    """The bytes of contiguous numbers: all first bytes, then all second ..."""
    return numbers.reshape(-1).view(np.uint8).reshape(-1, numbers.itemsize).T.tobytes()


def of_planes(raw: bytes, kind: str) -> NDArray[Any]:
    """Numbers of a numpy type such as `<f4`, one after the other."""
    planes = np.frombuffer(raw, np.uint8).reshape(np.dtype(kind).itemsize, -1).T
    return np.ascontiguousarray(planes).view(kind).reshape(-1)


class Pieces:
    """The compressed pieces after a header of `head` bytes, one after the other."""

    def __init__(self, data: bytes, head: int) -> None:
        self._data = data
        self._at = head
        self._decompressor = zstandard.ZstdDecompressor()

    def next(self, expected: int | None) -> bytes:
        """Decompress the next piece, which must have `expected` bytes. Pass None for the notes, whose size
        is unknown."""
        if self._at + _LENGTH.size > len(self._data):
            raise BadPixels(reason="it is cut short")
        (length,) = _LENGTH.unpack_from(self._data, self._at)
        start = self._at + _LENGTH.size
        self._at = start + length
        packed = self._data[start : self._at]
        if len(packed) != length:
            raise BadPixels(reason="it is cut short")
        try:
            # The size is checked before a byte is unpacked: a payload cannot ask for more memory than its frame.
            size = zstandard.frame_content_size(packed)
            if size > MAX_NOTES or size < 0 if expected is None else size != expected:
                raise BadPixels(reason="a piece has the wrong size")
            raw = self._decompressor.decompress(packed, max_output_size=size, allow_extra_data=False)
        except zstandard.ZstdError as error:
            raise BadPixels(reason=f"a piece cannot be unpacked ({error})") from error
        if len(raw) != size:
            raise BadPixels(reason="a piece has the wrong size")
        return raw

    def end(self) -> None:
        if self._at != len(self._data):
            raise BadPixels(reason="more bytes follow its last bucket")


def same_piece(whole: bytes, unit: Unit, piece: bytes, of: Unit, tolerance: Tolerance = EXACT) -> bool:
    """Return whether the payload `whole`, which claims to cover `unit`, matches the payload `piece` in the
    buckets of `of`.

    The pixels must be bit-identical, or within `tolerance`. A payload that is damaged or covers something
    else does not match.
    """
    try:
        (ours, rendered), (theirs, buckets) = unfold(piece), unfold(whole)
        if (theirs.unit, theirs.grid, theirs.planes, ours.unit) != (unit, ours.grid, ours.planes, of):
            return False
        if tolerance == EXACT and theirs.notes != ours.notes:  # such as the exposure, which affects a PNG
            return False
        claimed = [pixels for index, pixels in enumerate(buckets, unit.start) if of.start <= index < of.stop]
        again = list(rendered)
    except BadPixels:
        return False
    if len(claimed) != of.size:
        return False
    pairs = zip(claimed, again, strict=True)
    if tolerance == EXACT:
        return all(one.tobytes() == other.tobytes() for one, other in pairs)
    return all(alike(_values(one), _values(other), tolerance) for one, other in pairs)


def _values(pixels: Pixels) -> NDArray[np.float64]:
    return pixels.reshape(-1, pixels.shape[2]).astype(np.float64)


def _unpack(raw: bytes, height: int, width: int, channels: int) -> Pixels:
    floats = of_planes(raw, "<f4").reshape(channels, height, width)
    return np.ascontiguousarray(floats.transpose(1, 2, 0), np.float32)


def _notes_to_bytes(planes: tuple[str, ...], notes: Notes) -> bytes:
    value = {"planes": planes, "facts": notes.facts, "exact": notes.exact, "mattes": notes.mattes}
    return json.dumps(value, ensure_ascii=False, separators=(",", ":")).encode()


def _notes_of_bytes(raw: bytes) -> tuple[tuple[str, ...], Notes]:
    """Without the mattes."""
    try:
        value = json.loads(raw[: raw.index(_MATTES, 0, _MOST_BEFORE_MATTES)] + b"}")
        planes, exact = _texts(value["planes"]), _texts(value["exact"])
        facts = tuple((_text(key), _text(fact)) for key, fact in value["facts"])
    except (ValueError, KeyError, TypeError, RecursionError) as error:
        raise BadPixels(reason="its notes are not understood") from error
    if not 3 <= len(planes) <= _MOST_PLANES or len(set(planes)) != len(planes):
        raise BadPixels(reason=f"it names {len(planes)} planes, which no picture has")
    return planes, Notes(facts, exact)


def _mattes_of_bytes(raw: bytes) -> tuple[tuple[str, tuple[str, ...]], ...]:
    try:
        return tuple((_text(matte), _texts(seen)) for matte, seen in json.loads(raw)["mattes"])
    except (ValueError, KeyError, TypeError, RecursionError, MemoryError) as error:
        raise BadPixels(reason="the names in its mattes are not understood") from error


def _texts(value: object) -> tuple[str, ...]:
    if not isinstance(value, list):
        raise TypeError(f"{value!r} is no list")
    return tuple(map(_text, value))


def _text(value: object) -> str:
    if not isinstance(value, str):
        raise TypeError(f"{value!r} is no text")
    value.encode()  # JSON can spell half of a character, which no file takes
    return value
