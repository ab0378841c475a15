"""Finds out what a scene's display is, from the tags of the files that Blender writes for it (docs/design/color.md)."""

from __future__ import annotations

import io
import struct
from typing import Any

from mesh.engines.blender.program import BlenderDied, BlenderFailed, Program
from mesh.engines.earlier_faults import FaultCondition
from mesh.lazy.dataclasses import dataclass
from mesh.media import color_spaces
from mesh.media.hdr_metadata import MasteringDisplay
from mesh.media.quicktime import boxes
from mesh.media.video_tags import BT709_TAGS, MATRICES, VideoTags

LINEAR_FILES = (".exr", ".hdr", ".dpx")
"""Blender writes these without the view transform."""
_MAX_PROBE_BYTES = 1 << 20
_SRGB_CODES = (1, 13)
_ICC_SIGNATURE = b"acsp"
_SAMPLE_ENTRY = (b"moov", b"trak", b"mdia", b"minf", b"stbl", b"stsd", None)
_GAMMA_26_P3 = (12, 17)


@dataclass(frozen=True, slots=True)
class SceneDisplay:
    """The defaults describe sRGB, which is all that Blender knew before 5.0."""

    space: str = ""
    """As in `ViewTransform.display_space`."""
    tags: VideoTags | None = BT709_TAGS
    """Those of Blender's own movie, or None if they could not be found out."""
    mastering: MasteringDisplay | None = None
    has_tagged_frames: bool = True

    def earlier_faults(self, *, has_movie: bool) -> dict[str, str]:
        """Return `Plan.earlier_faults`."""
        faults: dict[str, str] = {}
        if has_movie and self.tags != BT709_TAGS:
            faults[FaultCondition.OWN_MOVIE] = "an earlier release has not encoded it for the scene's display"
        if self.space:
            faults[FaultCondition.WIDE_DISPLAY] = "an earlier release has clipped its colours to BT.709"
        if self.space and not self.has_tagged_frames:
            faults[FaultCondition.UNTAGGED_DISPLAY] = (
                "an earlier release has taken the scene's display for sRGB"
            )
        return faults


def scene_display(blender: Program, facts: Any) -> SceneDisplay:
    """`blender` has just inspected the scene and found `facts`. A failure here does not keep the frames from rendering."""
    if not facts["view"].get("tags_files"):
        return SceneDisplay()
    scene, frame = facts["view"]["scene"], facts["pictures"][0]
    codes = None
    try:
        codes = _png_codes(_probe(blender, "probe_png", scene))
        if codes in (None, _SRGB_CODES):
            return SceneDisplay()
        is_tagged = frame.endswith(".png") or (
            not frame.endswith(LINEAR_FILES) and _ICC_SIGNATURE in _probe(blender, "probe_frame", scene)
        )
        movie = _probe(blender, "probe_movie", scene)
        return SceneDisplay(_space_name(codes), _movie_tags(movie), _mastering(movie), is_tagged)
    except (BlenderDied, BlenderFailed, OSError, struct.error):
        return SceneDisplay(_space_name(codes), None, None, frame.endswith(".png"))


def _probe(blender: Program, function: str, scene: str) -> bytes:
    blender.ask(function, scene=scene, path=str(blender.work / function))
    with blender.written(function) as file:
        return file.read(_MAX_PROBE_BYTES)


def _png_codes(png: bytes) -> tuple[int, int] | None:
    """Return the primaries and the transfer function in the chunk cICP."""
    start = png.find(b"\0\0\0\4cICP")
    return None if start < 0 else struct.unpack_from("2B", png, start + 8)


def _space_name(codes: tuple[int, int] | None) -> str:
    if codes == _GAMMA_26_P3:  # the cinema display of the ACES configurations has no short name
        return "g26_p3d65_display"
    color = codes and color_spaces.from_codes(*codes)
    if not color or color.is_plain:
        return ""
    return next((name for name, known in color_spaces.NAMED.items() if known.has_values_of(color)), "")


def _box(movie: bytes, kind: bytes) -> bytes:
    content = next(boxes(io.BytesIO(movie), range(len(movie)), *_SAMPLE_ENTRY, kind), range(0))
    return movie[content.start : content.stop]


def _movie_tags(movie: bytes) -> VideoTags | None:
    _, primaries, transfer, matrix, flags = struct.unpack(">4s3HB", _box(movie, b"colr"))
    is_supported = matrix in MATRICES and max(primaries, transfer) <= 255
    return VideoTags(primaries, transfer, matrix, bool(flags & 0x80)) if is_supported else None


def _mastering(movie: bytes) -> MasteringDisplay | None:
    if not (box := _box(movie, b"mdcv")):
        return None
    *points, peak, black = struct.unpack(">8H2I", box)
    display = MasteringDisplay((*points[4:6], *points[:4], *points[6:]), peak, black)  # red is stored third
    return display if display.is_valid else None
