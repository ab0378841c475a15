"""Reads from a file's header which Blender version saved it, without starting Blender. An older Blender
may crash on the file, or not recognise it as a .blend."""

from __future__ import annotations

import gzip
import re
import zlib
from pathlib import Path

import zstandard

_HEADER = re.compile(rb"BLENDER(?:[-_]|\d\d-\d\d)[vV](\d\d?)(\d\d)")
"""`BLENDER-v405`, and since 5.0 `BLENDER17-01v0500`."""
_LENGTH = 17


def saved_by(scene: Path) -> tuple[int, ...]:
    """Return the version, such as (4, 5), or () if the file has no readable header."""
    try:
        with scene.open("rb") as file:
            header = file.read(_LENGTH)
            file.seek(0)
            if header.startswith(zstandard.FRAME_HEADER):
                header = zstandard.ZstdDecompressor().stream_reader(file).read(_LENGTH)
            elif header.startswith(b"\x1f\x8b"):
                header = gzip.GzipFile(fileobj=file).read(_LENGTH)
    except (OSError, EOFError, zlib.error, zstandard.ZstdError):
        return ()  # Blender will report what is wrong with the file
    match = _HEADER.match(header)
    return tuple(map(int, match.groups())) if match else ()
