"""Distinguishes a finished image file from one that a crash or a full disk has left empty or truncated.

Only the file's structure is checked, because decoding thousands of frames would take minutes. An incomplete
file is overwritten by `--skip-existing`, so a file in an unknown format counts as complete.
"""

from __future__ import annotations

import os
import re
import struct
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, BinaryIO

from mesh.model.previews import IMAGE_EXTENSIONS

_CHECKED = frozenset(IMAGE_EXTENSIONS) - {".rgb"}
"""Raw pixels also have the extension .rgb, and a black frame of them would count as empty."""
_EXR_TILED, _EXR_DEEP, _EXR_MULTIPART = 0x200, 0x800, 0x1000
_TIFF_SIZES = {3: 2, 4: 4, 5: 8, 8: 2, 9: 4, 10: 8, 11: 4, 12: 8}
"""The bytes in one value of each TIFF field type that has more than one."""
_TIFF_PIXELS = ((273, 279), (324, 325))
"""The tags with the offsets and byte counts of strips, and those of tiles."""


class _Data:
    """Random access to a file. Unlike a memory map, it survives a file that shrinks or a share that goes away."""

    def __init__(self, stream: BinaryIO) -> None:
        self._stream = stream
        self.size = stream.seek(0, os.SEEK_END)

    def read(self, at: int = 0, count: int | None = None) -> bytes:
        at = self._stream.seek(min(max(0, at), self.size))
        return self._stream.read(self.size - at if count is None else min(count, self.size - at))

    def unpack(self, form: str, at: int) -> tuple[Any, ...]:
        """Raises struct.error if the file ends too early."""
        return struct.unpack(form, self.read(at, struct.calcsize(form)))

    def number(self, form: str, at: int) -> int:
        return int(self.unpack(form, at)[0])

    def ends_with(self, end: bytes) -> bool:
        return self.read(self.size - len(end)) == end


def is_complete(file: Path) -> bool:
    """Return whether the file exists and is neither empty nor a truncated image."""
    if not file.is_file():
        return file.exists()
    try:
        with file.open("rb") as stream:
            return _is_whole(_Data(stream), file.suffix.lower())
    except (ValueError, IndexError, struct.error):  # it ends inside a structure
        return False
    except OSError:
        return file.exists()  # never replace what cannot be examined


def is_broken_image(file: Path) -> bool:
    """Check what a renderer has just written. If the disk was full only for a moment, a PNG may lack its middle."""
    if file.suffix.lower() not in _CHECKED:
        return False
    with suppress(OSError), file.open("rb") as stream:
        if stream.read(4) == b"\x89PNG":
            return not _has_all_chunks(_Data(stream))
    return not is_complete(file)


def _has_all_chunks(png: _Data) -> bool:
    at, kind = 8, b""
    while kind != b"IEND" and at + 12 <= png.size:
        length, kind = png.unpack(">I4s", at)
        at += 12 + length
    return kind == b"IEND"


def _is_whole(data: _Data, extension: str) -> bool:
    if extension == ".tga":  # the only format without a signature
        return _targa(data)
    head = data.read(0, 1024)
    for signature, check in _FORMATS.items():
        if signature.startswith(head[: len(signature)]):
            return data.size > len(signature) and check(data)
    if head[4:8] in (b"ftyp", b"jP  "):
        return _boxes(data)
    return any(head) or any(data.read())  # only zeros are space that was allocated but never written


def _has_stated_size(form: str, at: int, data: _Data, more: int = 0) -> bool:
    return data.number(form, at) + more <= data.size


def _png(data: _Data) -> bool:
    end = b"\0\0\0\0IEND\xaeB`\x82"
    return data.ends_with(end) or end in data.read()  # some programs append their own data


def _jpeg(data: _Data) -> bool:
    """Segments are skipped up to the first scan, because one may hold a thumbnail with its own end marker."""
    at = 2
    while (marker := data.number("B", at + 1)) != 0xDA:
        at += 1 if marker == 0xFF else 2 + data.number(">H", at + 2)
    return _codestream(data) or b"\xff\xd9" in data.read(at)


def _codestream(data: _Data) -> bool:
    return data.ends_with(b"\xff\xd9")


def _boxes(data: _Data) -> bool:
    """AVIF and JPEG 2000 are sequences of boxes. The last box may leave its length open."""
    at, kinds = 0, set()
    while at < data.size:
        length, kind = data.unpack(">I4s", at)
        if length == 0:
            return kind != b"jp2c" or _codestream(data)
        at += max(8, data.number(">Q", at + 8) if length == 1 else length)
        kinds.add(kind)
    return at == data.size and not kinds.isdisjoint((b"mdat", b"jp2c"))


def _exr(data: _Data) -> bool:
    """The table of chunk offsets is written last, and is zero until then."""
    flags, at, parts = data.number("<I", 4), 8, list[bytes]()
    while not parts or (flags & _EXR_MULTIPART and data.number("B", at)):
        attributes, at = _exr_header(data, at)
        parts.append(attributes.get(b"type", b"tiledimage" if flags & _EXR_TILED else b"scanlineimage"))
    at += bool(flags & _EXR_MULTIPART)
    first, last = data.size, 0
    while at < first:  # the table ends where the first chunk begins
        offset = data.number("<Q", at)
        first, last, at = min(first, offset), max(last, offset), at + 8
    if first < at:
        return False
    kind = parts[0]
    if flags & _EXR_MULTIPART:
        kind, last = parts[data.number("<I", last)], last + 4
    last += 16 if b"tile" in kind else 4
    if flags & _EXR_DEEP and kind.startswith(b"deep"):
        return _has_stated_size("<Q", last + 8, data, last + 24 + data.number("<Q", last))
    return _has_stated_size("<I", last, data, last + 4)


def _exr_header(data: _Data, at: int) -> tuple[dict[bytes, bytes], int]:
    """Return the start of each attribute's value, and the position after the header."""
    attributes = {}
    while data.number("B", at):
        name, kind, _ = data.read(at, 1024).split(b"\0", 2)
        at += len(name) + len(kind) + 6
        size = data.number("<I", at - 4)
        attributes[name], at = data.read(at, min(size, 32)), at + size
    return attributes, at + 1


def _tiff(order: str, data: _Data) -> bool:
    directory = data.number(f"{order}I", 4)
    if not directory:  # it is written last
        return False
    end = directory + 2 + 12 * data.number(f"{order}H", directory)
    ends, values = [end + 4], {}
    for at in range(directory + 2, end, 12):
        tag, kind, count, offset = data.unpack(f"{order}HHII", at)
        size = count * _TIFF_SIZES.get(kind, 1)
        start = offset if size > 4 else at + 8
        ends.append(start + size)
        if any(tag in pair for pair in _TIFF_PIXELS):
            values[tag] = data.unpack(f"{order}{count}{'H' if kind == 3 else 'I'}", start)
    for offsets, counts in _TIFF_PIXELS:
        ends += map(sum, zip(values.get(offsets, ()), values.get(counts, ()), strict=False))
    return bool(max(ends) <= data.size)


def _targa(data: _Data) -> bool:
    if data.ends_with(b"TRUEVISION-XFILE.\0"):
        return True
    label, _, kind, _, colors, color_bits, _, _, width, height, bits = data.unpack("<3B2HB4HB", 0)
    at, left, size = 18 + label + colors * -(-color_bits // 8), width * height, -(-bits // 8)
    if kind < 8:  # not run-length encoded
        return bool(kind and at + left * size <= data.size)
    packets = data.read()
    while left > 0:
        count = packets[at] % 128 + 1
        at, left = at + 1 + size * (1 if packets[at] >= 128 else count), left - count
    return bool(at <= data.size)


def _radiance(data: _Data) -> bool:
    content = data.read()
    header = re.search(rb"\n\n[-+][XY] (\d+) [-+][XY] (\d+)\n", content)
    if header is None:
        return False
    at, height, width = header.end(), int(header[1]), int(header[2])
    if content[at : at + 2] != b"\2\2":  # not run-length encoded
        return at + 4 * width * height <= data.size
    for _ in range(height):
        at, left = at + 4, 4 * width
        while left > 0:
            count = content[at]
            at, left = (at + 2, left - count + 128) if count > 128 else (at + 1 + count, left - count)
    return at <= data.size


def _iris(data: _Data) -> bool:
    encoded, size, _, width, height, channels = data.unpack(">2B4H", 2)
    rows = height * channels
    if not encoded:
        return bool(512 + rows * width * size <= data.size)
    table = data.unpack(f">{2 * rows}I", 512)
    return bool(0 < max(map(sum, zip(table[:rows], table[rows:], strict=True))) <= data.size)


_FORMATS: dict[bytes, Callable[[_Data], bool]] = {
    b"\x89PNG": _png,
    b"\xff\xd8\xff": _jpeg,
    b"v/1\x01": _exr,
    b"II*\0": partial(_tiff, "<"),
    b"MM\0*": partial(_tiff, ">"),
    b"RIFF": partial(_has_stated_size, "<I", 4, more=8),  # WebP
    b"BM": partial(_has_stated_size, "<I", 2),
    b"SDPX": partial(_has_stated_size, ">I", 16),
    b"XPDS": partial(_has_stated_size, "<I", 16),
    b"\x80\x2a\x5f\xd7": partial(_has_stated_size, ">I", 20),  # Cineon
    b"\xd7\x5f\x2a\x80": partial(_has_stated_size, "<I", 20),
    b"\xff\x4f\xff\x51": _codestream,
    b"#?": _radiance,
    b"\x01\xda": _iris,
}
"""The check for each file signature."""
