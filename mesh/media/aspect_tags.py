"""Records a movie's pixel aspect in Matroska, WebM and AVI, whose muxers take it from a field that PyAV cannot set.

The video track is written with a placeholder for a title, which is then replaced by the tag. No other byte moves.
"""

from __future__ import annotations

import struct
from fractions import Fraction
from pathlib import Path

from mesh.media.codecs import Container
from mesh.media.errors import EncodingFailed
from mesh.media.matroska import replace_in_video

PLACEHOLDER = "pixel aspect".ljust(67, ".")
"""With its terminating zero, it is as long as AVI's video properties."""
_HEADER_BYTES = 1 << 20

_DISPLAY_WIDTH, _DISPLAY_HEIGHT, _DISPLAY_UNIT = 0x54B0, 0x54BA, 0x54B2
"""The IDs of Matroska's elements (RFC 9559)."""
_PIXELS, _RATIO = 0, 3
"""Display units. WebM allows only pixels."""


def needs_placeholder(container: Container, aspect: Fraction) -> bool:
    return aspect != 1 and container not in (Container.MP4, Container.QUICKTIME)


def record_aspect(
    path: Path, container: Container, size: tuple[int, int], aspect: Fraction, rate: Fraction
) -> None:
    """Change a finished movie whose first track is video and has `PLACEHOLDER` as its title. Raises EncodingFailed."""
    width, height = size
    shape = Fraction(width, height) * aspect
    with path.open("r+b") as file:
        header = bytearray(file.read(_HEADER_BYTES))
        if PLACEHOLDER.encode() not in header:
            raise EncodingFailed(reason="this FFmpeg has left no room for the pixel aspect")
        if container is Container.AVI:
            _tag_avi(header, size, shape.limit_denominator(0xFFFF // (int(shape) + 1)), round(rate))
        elif container is Container.WEBM:
            _tag_matroska(header, max(round(width * aspect), 1), height, _PIXELS)
        else:
            _tag_matroska(header, shape.numerator, shape.denominator, _RATIO)
        file.seek(0)
        file.write(header)


def _tag_avi(header: bytearray, size: tuple[int, int], shape: Fraction, rate: int) -> None:
    """Replace the stream's name by OpenDML's video properties, which describe one field of the frame's size."""
    width, height = size
    frame = struct.pack(
        "<5I2H3I", 0, 0, rate, width, height, shape.denominator, shape.numerator, width, height, 1
    )
    field = struct.pack("<8I", height, width, height, width, 0, 0, 0, 0)
    chunk = b"vprp" + struct.pack("<I", len(frame + field)) + frame + field
    start = header.index(PLACEHOLDER.encode()) - 8
    header[start : start + len(chunk)] = chunk


def _tag_matroska(header: bytearray, width: int, height: int, unit: int) -> None:
    display = {_DISPLAY_WIDTH: width, _DISPLAY_HEIGHT: height, _DISPLAY_UNIT: unit}
    replace_in_video(header, {kind: value.to_bytes(4) for kind, value in display.items()})
