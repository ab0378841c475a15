"""Describes a movie's picture from the tags of its container and of a frame."""

from __future__ import annotations

import struct
from fractions import Fraction
from typing import Any

import av
from av.container import InputContainer
from av.video.reformatter import ColorRange

from mesh.errors import marked
from mesh.lazy.dataclasses import dataclass
from mesh.media import color_spaces
from mesh.media.color_spaces import REC601, REC709, REC2020, UNSPECIFIED
from mesh.media.description import (
    Alpha,
    FieldOrder,
    PictureDescription,
    SignalRange,
    SourceOverrides,
    color_problem,
    pixel_aspect,
)
from mesh.media.probing import DecodedFrame, filtered, picture_track
from mesh.media.settings import exact_rate
from mesh.media.video_tags import MATRICES

_MATRIX_OF = {REC709: "BT.709", REC601: "BT.601", REC2020: "BT.2020"}
_FIELD_ORDERS = {
    2: FieldOrder.TOP_FIRST,
    3: FieldOrder.BOTTOM_FIRST,
    4: FieldOrder.TOP_FIRST,
    5: FieldOrder.BOTTOM_FIRST,
}
"""By FFmpeg's AVFieldOrder."""
_ORIENTATIONS = {
    (1, 0, 0, 1): 1,
    (-1, 0, 0, 1): 2,
    (-1, 0, 0, -1): 3,
    (1, 0, 0, -1): 4,
    (0, 1, 1, 0): 5,
    (0, 1, -1, 0): 6,
    (0, -1, -1, 0): 7,
    (0, -1, 1, 0): 8,
}
"""By the signs of a, b, c and d in the display matrix."""


@dataclass(frozen=True, slots=True)
class ContainerTags:
    color: tuple[int, int, int]
    """The codes of the primaries, the transfer function and the matrix."""
    range: int
    fields: FieldOrder | None
    aspect: Fraction | None
    rate: Fraction | None


def container_tags(file: InputContainer) -> ContainerTags:
    """Call this before decoding, which replaces the tags with those of a frame."""
    video = picture_track(file)
    context = video.codec_context
    # MPEG streams have no aspect of their own. FFmpeg reports that of the last frame it probed, maybe of another clip.
    has_aspect = file.format.name not in ("mpeg", "mpegts")
    return ContainerTags(
        (context.color_primaries, context.color_trc, context.colorspace),
        context.color_range,
        _FIELD_ORDERS.get(context.field_order),
        video.sample_aspect_ratio if has_aspect else None,
        exact_rate(video.guessed_rate) if video.guessed_rate else None,
    )


def describe_frame(
    outer: ContainerTags, first: DecodedFrame, decoded: DecodedFrame, overrides: SourceOverrides
) -> PictureDescription:
    """The container describes the first clip. Others that were joined to it without encoding keep their own tags."""
    frame, aspect = decoded.frame, _aspect(decoded.aspect)
    if outer.aspect and aspect == _aspect(first.aspect):
        aspect = _aspect(outer.aspect)
    # If the codec marks interlaced frames, the others are progressive. Otherwise only the container knows.
    fields = None if first.frame.interlaced_frame else outer.fields
    inner = frame.color_primaries, frame.color_trc, frame.colorspace
    primaries, transfer, code = (_stated(*tags) for tags in zip(inner, outer.color, strict=True))
    color, components = color_spaces.from_codes(primaries, transfer), frame.format.components
    is_rgb, stated_range = frame.format.is_rgb or frame.format.has_palette, frame.color_range or outer.range
    matrix = _MATRIX_OF.get(color_spaces.named(overrides.colorspace)) or MATRICES.get(code)
    is_hd = frame.width >= 1280 or frame.height > 576
    guess = "BT.2020" if color == REC2020 else "BT.709" if is_hd else "BT.601"
    is_grey = not is_rgb and len(components) < 3
    is_full = is_rgb or stated_range == ColorRange.JPEG or (is_grey and not stated_range)
    orientation = _orientation(first.frame)
    unsettled = color_problem(None if frame.format.name.startswith("xyz") else color, overrides)
    if not (is_rgb or matrix or code == UNSPECIFIED):
        unsettled = marked(
            "its Y'CbCr matrix is not supported. If the tag is wrong, add --source-colorspace rec709"
        )
    elif orientation is None:
        unsettled = "it is rotated by an odd angle. Export it upright"
    elif overrides.layer:
        unsettled = marked("a movie has no layers. Leave out --source-layer")
    assumed = {
        "color": UNSPECIFIED in (primaries, transfer),
        "matrix": not matrix,
        "range": not stated_range,
        "alpha": True,
    }
    return PictureDescription(
        (frame.width, frame.height),
        components[0].bits,
        color or REC709,
        Alpha.STRAIGHT if stores_alpha(frame) else Alpha.NONE,
        SignalRange.FULL if is_full else SignalRange.NARROW,
        "" if is_rgb else matrix or guess,
        aspect,
        orientation or 1,
        _field_order(frame) or fields or FieldOrder.PROGRESSIVE,
        rate=outer.rate,
        assumed=frozenset(name for name, is_assumed in assumed.items() if is_assumed),
        unsettled=unsettled,
    ).overridden(overrides)


def _aspect(tag: Fraction | None) -> Fraction:
    return pixel_aspect(float(tag or 0))


def _stated(*codes: int) -> int:
    """0 and 3 are reserved, but some encoders write them. As a matrix, 0 only repeats that the pixels are RGB."""
    return next((code for code in codes if code not in (0, UNSPECIFIED, 3)), UNSPECIFIED)


def stores_alpha(frame: av.VideoFrame) -> bool:
    return frame.format.has_palette or any(one.is_alpha for one in frame.format.components)


def _field_order(frame: av.VideoFrame) -> FieldOrder | None:
    """PyAV does not report which field comes first, but a filter can select by it."""
    if not frame.interlaced_frame:
        return None
    is_top_first = filtered([frame], "select", "'eq(interlace_type,TOPFIRST)'")
    return FieldOrder.TOP_FIRST if is_top_first else FieldOrder.BOTTOM_FIRST


def _orientation(frame: av.VideoFrame) -> int | None:
    matrix: Any = frame.side_data.get("DISPLAYMATRIX")
    if matrix is None:
        return 1
    a, b, _, c, d = struct.unpack_from("=5i", bytes(matrix))
    signs = tuple((one > 256) - (one < -256) for one in (a, b, c, d))
    return _ORIENTATIONS.get((signs[0], signs[1], signs[2], signs[3])) if any(signs) else 1
