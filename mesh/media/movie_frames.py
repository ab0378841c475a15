"""Reads the frames of a movie by their index, as the source of a package."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from itertools import chain
from pathlib import Path
from typing import Any

import av
import numpy as np
from av.video.codeccontext import VideoCodecContext
from av.video.reformatter import ColorRange, Interpolation, VideoReformatter
from av.video.stream import VideoStream
from numpy.typing import NDArray

from mesh.media.errors import UnusableMovie
from mesh.media.frames import SourceImage
from mesh.media.probing import open_media
from mesh.media.settings import ViewTransform, exact_rate

_CONVERT = "Export it again as progressive BT.709 with square pixels and a constant frame rate"
# The codes of ITU-T H.273.
_BT601_MATRICES, _UNSPECIFIED = (5, 6), 2
_WIDE_PRIMARIES, _HDR_TRANSFERS = (9, 10, 11, 12), (16, 18)
_MAX_DECODED_AHEAD = 48
"""It is faster to decode this many frames than to seek past them."""


@dataclass(frozen=True, slots=True)
class MovieTimeline:
    size: tuple[int, int]
    frames: int
    rate: Fraction
    start: Fraction
    """The time of the first frame, in seconds."""
    has_sound: bool


def read_timeline(path: Path) -> MovieTimeline:
    """Count a movie's frames without decoding them, and check that they are evenly spaced. Raises UnusableMovie."""
    try:
        with open_media(path) as file:
            if not file.streams.video:
                raise UnusableMovie(path=path, reason="it has no video track", remedy="Choose another file")
            video = file.streams.video[0]
            _check_picture(path, video)
            packets = (one for one in file.demux(video) if one.size and not one.is_discard)
            times = sorted(-(1 << 63) if one.pts is None else one.pts for one in packets)
            rate, tick = video.guessed_rate and exact_rate(video.guessed_rate), video.time_base
            if not (times and rate and tick) or any(
                round((time - times[0]) * tick * rate) != index for index, time in enumerate(times)
            ):
                raise UnusableMovie(path=path, reason="its frames are not evenly spaced", remedy=_CONVERT)
            return MovieTimeline(
                (video.codec_context.width, video.codec_context.height),
                len(times),
                rate,
                times[0] * tick,
                bool(file.streams.audio),
            )
    except av.FFmpegError as error:
        reason = "it is damaged, or it is not a movie in a supported format"
        raise UnusableMovie(
            path=path, reason=reason, remedy="Give a movie, a folder of images or a job"
        ) from error


def _check_picture(path: Path, video: VideoStream) -> None:
    context: VideoCodecContext | None = video.codec_context  # None without a decoder
    if context is None or context.format is None:
        raise UnusableMovie(
            path=path, reason="its codec is not supported", remedy="Export it as ProRes or H.264"
        )
    if context.color_primaries in _WIDE_PRIMARIES or context.color_trc in _HDR_TRANSFERS:
        raise UnusableMovie(path=path, reason="it has a wide gamut or a high dynamic range", remedy=_CONVERT)
    if video.sample_aspect_ratio not in (None, 0, 1):
        raise UnusableMovie(path=path, reason="its pixels are not square", remedy=_CONVERT)


class MovieReader:
    """Reading frames in order is fastest. The file stays open until the reader is discarded."""

    def __init__(self, path: Path, rate: Fraction, start: Fraction) -> None:
        self._path, self._rate, self._start = path, rate, start
        self._reformatter = VideoReformatter()
        self._frames: Iterator[av.VideoFrame] = iter(())
        self._next: int | None = None
        self._matrix = _UNSPECIFIED
        """What the container states, for frames that state none."""

    def read(self, index: int) -> SourceImage:
        """Return the frame at an index from 0. Raises UnusableMovie."""
        try:
            if self._next is None or not 0 <= index - self._next <= _MAX_DECODED_AHEAD:
                self._frames = self._from_before(index)
            self._next = None
            frame = next((one for one in self._frames if self._index(one) >= index), None)
            if frame is not None and self._index(frame) == index and not frame.is_corrupt:
                self._next = index + 1
                return SourceImage(f"frame {index + 1}", self._pixels(frame), ViewTransform())
        except av.FFmpegError as error:
            raise self._damaged(index) from error
        raise self._damaged(index)

    def _damaged(self, index: int) -> UnusableMovie:
        return UnusableMovie(
            path="the movie", reason=f"frame {index + 1} is damaged", remedy="Export it again"
        )

    def _from_before(self, index: int) -> Iterator[av.VideoFrame]:
        """Start decoding at or before a frame. Some containers seek past their target, so earlier ones are tried too."""
        for target in (index, index - 32, index - 1024):
            frames = self._decoded(target)
            first = next(frames, None)
            if first is not None and self._index(first) <= index:
                return chain([first], frames)
        return self._decoded(0)

    def _decoded(self, target: int) -> Iterator[av.VideoFrame]:
        with open_media(self._path) as file:
            video = file.streams.video[0]
            self._matrix = video.codec_context.colorspace
            if target > 0 and video.time_base:
                file.seek(round((self._start + target / self._rate) / video.time_base), stream=video)
            yield from file.decode(video)

    def _index(self, frame: av.VideoFrame) -> int:
        return round((frame.time - self._start) * self._rate)

    def _pixels(self, frame: av.VideoFrame) -> NDArray[Any]:
        components = frame.format.components
        bits, has_alpha = components[0].bits, any(one.is_alpha for one in components)
        if frame.format.is_rgb or frame.format.has_palette:
            formats = ("rgb24", "rgba") if bits <= 8 else ("rgb48le", "rgba64le")
            return self._reformatter.reformat(frame, format=formats[has_alpha], threads=1).to_ndarray()
        # FFmpeg only widens the chroma. Its own conversion to 16-bit RGB would make white 0.4% too dark.
        bits = next(one for one in (8, 10, 12, 16) if bits <= one or one == 16)
        widened = self._reformatter.reformat(
            frame,
            format=f"yuv{'a' * has_alpha}444p{f'{bits}le' * (bits > 8)}",
            src_color_range=frame.color_range,
            dst_color_range=frame.color_range,
            interpolation=Interpolation.BICUBIC | Interpolation.ACCURATE_RND,
            threads=1,
        )
        planes = [
            np.frombuffer(plane, "<u2" if bits > 8 else "u1").reshape(frame.height, -1)[:, : frame.width]
            for plane in map(bytes, widened.planes)
        ]
        matrix = self._matrix if frame.colorspace == _UNSPECIFIED else frame.colorspace
        is_bt601 = matrix in _BT601_MATRICES or (matrix == _UNSPECIFIED and frame.height <= 576)
        return _rgb(planes, bits, is_bt601=is_bt601, is_full_range=frame.color_range == ColorRange.JPEG)


def _rgb(
    planes: Sequence[NDArray[Any]], bits: int, *, is_bt601: bool, is_full_range: bool
) -> NDArray[np.uint16]:
    """Convert Y'CbCr, and alpha if there is any, to 16 bits."""
    step, highest = 1 << (bits - 8), (1 << bits) - 1
    black, luma_span, chroma_span = (
        (0, highest, highest) if is_full_range else (16 * step, 219 * step, 224 * step)
    )
    red_weight, blue_weight = (0.299, 0.114) if is_bt601 else (0.2126, 0.0722)
    luma = (planes[0] - np.float32(black)) / luma_span
    blue = luma + (planes[1] - np.float32(128 * step)) * ((2 - 2 * blue_weight) / chroma_span)
    red = luma + (planes[2] - np.float32(128 * step)) * ((2 - 2 * red_weight) / chroma_span)
    green = (luma - red_weight * red - blue_weight * blue) / (1 - red_weight - blue_weight)
    channels = (red, green, blue, *(alpha / np.float32(highest) for alpha in planes[3:]))
    return np.dstack([(one.clip(0, 1) * 65535 + 0.5).astype(np.uint16) for one in channels])
