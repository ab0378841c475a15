"""Divides a file of a known format into segments for chunking, based on its first bytes.

A *plan* is a list of segments, and no block spans two of them. The plan only affects how many blocks an
edit changes. The blob reads back the same with any plan.
"""

from __future__ import annotations

import json
import struct
from collections.abc import Iterator
from enum import Enum

from mesh.lazy.dataclasses import dataclass

PROBE_MAX = 64 << 20
"""The maximum number of leading bytes that are read to make a plan."""
_MIN_SEGMENT = 16 << 10
"""Buffer views shorter than this share a segment with their neighbours."""

_GLB_HEADER = struct.Struct("<4sII")
_GLB_CHUNK = struct.Struct("<I4s")
_IMAGES = (b"\x89PNG\r\n\x1a\n", b"\xff\xd8\xff")


class Grain(Enum):
    """How finely a segment is cut."""

    PLAIN = "plain"
    """Data such as vertices, of which an edit changes a part."""
    COARSE = "coarse"
    """Files of unknown format. Large ones are compressed textures, caches and frames, which are
    regenerated rather than edited. Large blocks suit them, because every block costs each node a request,
    a file and a row."""
    FINE = "fine"
    """Text, in which an edit changes a few bytes."""
    WHOLE = "whole"
    """Compressed data, in which even a small edit changes everything after it."""


@dataclass(frozen=True, slots=True)
class Segment:
    """The bytes from the end of the previous segment to offset `stop`, or to the end of the stream if that is None."""

    stop: int | None
    grain: Grain


REST = Segment(None, Grain.PLAIN)
UNKNOWN = (Segment(None, Grain.COARSE),)
"""The plan for a file of no known format."""


def head_wanted(head: bytes) -> int:
    """Return how many leading bytes `plan` needs, judging by those in `head`. It is at most `PROBE_MAX`."""
    if head[:4] != b"glTF":
        return 20
    if len(head) < 20:
        return 20
    _, version, _ = _GLB_HEADER.unpack_from(head)
    length, kind = _GLB_CHUNK.unpack_from(head, 12)
    return min(20 + length, PROBE_MAX) if version == 2 and kind == b"JSON" else 20


def is_image(head: bytes) -> bool:
    """Return whether `head` is the start of a PNG or JPEG file."""
    return head.startswith(_IMAGES)


def plan(head: bytes) -> tuple[Segment, ...]:
    """Return the segments of a stream that begins with `head`. The last one is open-ended."""
    if is_image(head):
        return (Segment(None, Grain.WHOLE),)
    if head[:4] == b"glTF" and len(head) >= 20:
        try:
            return (*_plan_glb(head), REST)
        except (ValueError, RecursionError):
            return (REST,)
    return UNKNOWN


def _plan_glb(head: bytes) -> Iterator[Segment]:
    """Yield the segments of a binary glTF file: one for its JSON, and then those of its buffer views.

    The file is a header, a JSON chunk and a binary chunk (glTF 2.0 specification, 4.4). Raises ValueError
    if the JSON is malformed.
    """
    length, _ = _GLB_CHUNK.unpack_from(head, 12)
    document = json.loads(head[20 : 20 + length])
    base = 20 + length + 8
    starts: dict[int, Grain] = {}
    images = [image.get("bufferView") for image in _objects(document, "images")]
    image_views = {number for number in images if isinstance(number, int)}
    for number, view in enumerate(_objects(document, "bufferViews")):
        if view.get("buffer", 0) == 0:
            offset = view.get("byteOffset", 0)
            if not isinstance(offset, int) or not 0 <= offset < 1 << 32:
                raise ValueError(f"a buffer view at {offset!r}")
            starts[base + offset] = Grain.WHOLE if number in image_views else Grain.PLAIN
    # The file's and the chunks' headers hold lengths that change with the JSON, so they share its segment.
    yield Segment(base, Grain.FINE)
    yield from _join_short_views(base, dict(sorted(starts.items())))


def _objects(document: object, key: str) -> list[dict[str, object]]:
    found = document.get(key, []) if isinstance(document, dict) else None
    if not isinstance(found, list) or not all(isinstance(item, dict) for item in found):
        raise ValueError(f"{key} is not a list of objects")
    return found


def _join_short_views(base: int, starts: dict[int, Grain]) -> Iterator[Segment]:
    """Yield a segment for each buffer view but the last, joining short views with the following ones.

    `starts` maps the ascending offset of each view to its grain. Joined views get the plain grain.
    """
    begin, grain = base, Grain.PLAIN
    for start, next_grain in starts.items():
        if start - begin >= _MIN_SEGMENT:
            yield Segment(start, grain)
            begin, grain = start, next_grain
        elif start == begin:
            grain = next_grain
        else:
            grain = Grain.PLAIN
