"""Reads the mastering display that an HDR movie states, so that a package of it can state the same."""

from __future__ import annotations

import struct
from pathlib import Path
from typing import Any

import av

from mesh.media.hdr_metadata import CHROMATICITY_STEPS, LUMINANCE_STEPS, MasteringDisplay
from mesh.media.probing import open_media, picture_track

_FFMPEG_DISPLAY = struct.Struct("=22i")
"""AVMasteringDisplayMetadata: eight chromaticities and the lowest and highest luminance as fractions, then two flags."""


def read_mastering(path: Path) -> MasteringDisplay | None:
    """FFmpeg attaches it to the first frame, whether the container or the codec states it. Return None if it is incomplete."""
    try:
        with open_media(path) as file:
            data: Any = next(file.decode(picture_track(file))).side_data.get("MASTERING_DISPLAY_METADATA")
    except (av.FFmpegError, StopIteration):
        return None
    if data is None or len(bytes(data)) < _FFMPEG_DISPLAY.size:
        return None
    *terms, has_primaries, has_luminance = _FFMPEG_DISPLAY.unpack_from(bytes(data))
    if not (has_primaries and has_luminance and all(terms[1::2])):
        return None
    *points, black, peak = (above / below for above, below in zip(terms[::2], terms[1::2], strict=True))
    display = MasteringDisplay(
        tuple(round(point * CHROMATICITY_STEPS) for point in points),
        round(peak * LUMINANCE_STEPS),
        round(black * LUMINANCE_STEPS),
    )
    return display if display.is_valid and black >= 0 else None
