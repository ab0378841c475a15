"""Finds the elements of a Matroska or WebM header (RFC 9559), to read and write the tags that PyAV does not know."""

from __future__ import annotations

import zlib
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path

_SEGMENT, _TRACKS, TRACK, VIDEO = 0x18538067, 0x1654AE6B, 0xAE, 0xE0
_WIDTH, _HEIGHT, _NAME, _VOID, _CRC = 0xB0, 0xBA, 0x536E, 0xEC, 0xBF
_CROPS = (0x54CC, 0x54DD, 0x54BB, 0x54AA)
"""Left, right, top and bottom."""
_SIZE_BYTES = 2
_HEADER_BYTES = 1 << 20


def cropped_size(path: Path, stored: tuple[int, int]) -> tuple[int, int] | None:
    """Return the size to which players crop the video track of this stored size, if they do."""
    with path.open("rb") as file:
        header = bytearray(file.read(_HEADER_BYTES))
    with suppress(IndexError, StopIteration):  # the tracks are not at the start of the file
        for track in _named(header, track_list(header), TRACK):
            for video in _named(header, track, VIDEO):
                tags = {
                    kind: int.from_bytes(header[content][:8]) for kind, _, content in children(header, video)
                }
                left, right, top, bottom = (tags.get(kind, 0) for kind in _CROPS)
                size = stored[0] - left - right, stored[1] - top - bottom
                if (tags.get(_WIDTH), tags.get(_HEIGHT)) == stored and size != stored and min(size) > 0:
                    return size
    return None


def replace_in_video(
    header: bytearray, contents: Mapping[int, bytes], *, reuses_padding: bool = False
) -> None:
    """Set elements of the first track's video settings. The track gives up its name to make room, so no other byte moves.

    Raises ValueError if that is not enough.
    """
    tracks = track_list(header)
    track, dropped = child(header, tracks, TRACK), (_NAME, _VOID) if reuses_padding else (_NAME,)
    video = b"".join(
        header[whole] for kind, whole, _ in children(header, first_video(header)) if kind not in contents
    )
    video += b"".join(element(kind, content) for kind, content in contents.items())
    entry = b"".join(
        element(kind, video) if kind == VIDEO else header[whole]
        for kind, whole, _ in children(header, track)
        if kind not in dropped
    )
    padding = track.stop - track.start - len(entry) - len(element(_VOID, b""))
    header[track] = entry + element(_VOID, bytes(padding))
    kind, _, checksum = next(children(header, tracks))
    if kind == _CRC:
        header[checksum] = zlib.crc32(header[checksum.stop : tracks.stop]).to_bytes(4, "little")


def first_video(header: bytearray) -> slice:
    return child(header, child(header, track_list(header), TRACK), VIDEO)


def track_list(header: bytearray) -> slice:
    return child(header, child(header, slice(0, len(header)), _SEGMENT), _TRACKS)


def child(data: bytearray, parent: slice, wanted: int) -> slice:
    return next(_named(data, parent, wanted))


def _named(data: bytearray, parent: slice, wanted: int) -> Iterator[slice]:
    return (content for kind, _, content in children(data, parent) if kind == wanted)


def children(data: bytearray, parent: slice) -> Iterator[tuple[int, slice, slice]]:
    """Yield each element's ID, its place, and that of its content. An ID's or a size's first set bit gives its length."""
    start = parent.start
    while start < parent.stop:
        size_start = start + 9 - data[start].bit_length()
        length = 9 - data[size_start].bit_length()
        content = size_start + length
        end = content + (int.from_bytes(data[size_start:content]) ^ 1 << 7 * length)
        yield int.from_bytes(data[start:size_start]), slice(start, end), slice(content, end)
        start = end


def element(kind: int, content: bytes) -> bytes:
    size = len(content) | 1 << 7 * _SIZE_BYTES
    return kind.to_bytes((kind.bit_length() + 7) // 8) + size.to_bytes(_SIZE_BYTES) + content
