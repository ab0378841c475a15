"""Opens media files, and describes movies."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from fractions import Fraction
from pathlib import Path
from typing import NamedTuple

import av
import av.filter
from av.container import InputContainer
from av.stream import Disposition
from av.video.codeccontext import VideoCodecContext
from av.video.stream import VideoStream

from mesh.lazy.dataclasses import dataclass
from mesh.media.errors import UnreadableMovie

_FORMATS = "wav,w64,aiff,caf,flac,mp3,aac,ac3,eac3,ogg,mov,matroska,avi,mxf,mpeg,mpegts"
"""FFmpeg also reads playlists, which could name other files or addresses. Those formats are not listed."""
_ALPHA_DECODERS = {"vp8": "libvpx", "vp9": "libvpx-vp9"}
"""FFmpeg's own decoders ignore the alpha channel that WebM stores beside each frame."""


@dataclass(frozen=True, slots=True)
class MovieInfo:
    codec: str
    width: int
    height: int
    frames: int
    rate: Fraction | None
    has_sound: bool


class DecodedFrame(NamedTuple):
    frame: av.VideoFrame
    aspect: Fraction | None
    """The pixel aspect that the codec states. The container may state another."""


def open_media(path: Path) -> InputContainer:
    """Open a sound or movie file for reading. Raises av.FFmpegError."""
    options = {"format_whitelist": _FORMATS, "protocol_whitelist": "file"}
    if av.__version__.startswith("18."):  # later versions always accept tags that are not UTF-8
        return av.open(str(path.absolute()), container_options=options, metadata_errors="replace")
    return av.open(str(path.absolute()), container_options=options)


def picture_track(file: InputContainer) -> VideoStream:
    """Return the first enabled video track, as a player does. Cover art comes last. Raises IndexError if there is none."""
    tracks = [one for one in file.streams.video if not one.disposition & Disposition.attached_pic]
    enabled = [one for one in tracks if one.disposition & Disposition.default]
    return (enabled or tracks or file.streams.video)[0]


def video_frames(file: InputContainer) -> Iterator[DecodedFrame]:
    """Decode the picture track from the file's position on. Raises av.FFmpegError."""
    video = picture_track(file)
    has_alpha = any((key.lower(), value) == ("alpha_mode", "1") for key, value in video.metadata.items())
    name = _ALPHA_DECODERS.get(video.codec_context.name, "") if has_alpha else ""
    decoder = av.CodecContext.create(name, "r") if name in av.codecs_available else video.codec_context
    assert isinstance(decoder, VideoCodecContext)
    if decoder.name == "h264" and not decoder.is_open:
        decoder.thread_count = 1  # with a thread for each slice, it does not mark damaged frames
    # PyAV reports only the aspect of the latest packet, whose frame may come out later. It changes only at keyframes.
    pending: dict[int | None, Fraction | None] = {}
    aspect, is_first = None, True
    for packet in file.demux(video):
        frames = decoder.decode(packet)
        pending[packet.pts] = decoder.sample_aspect_ratio
        for frame in frames:
            stated = pending.pop(frame.pts, decoder.sample_aspect_ratio)
            if is_first or frame.key_frame:
                aspect, is_first = stated, False
            yield DecodedFrame(frame, aspect)


def filtered(frames: Sequence[av.VideoFrame], name: str, arguments: str) -> list[av.VideoFrame]:
    """Return what one of FFmpeg's filters makes of some frames. Their times are overwritten."""
    graph, tick, first = av.filter.Graph(), Fraction(1, 25), frames[0]
    source = graph.add(
        "buffer",
        video_size=f"{first.width}x{first.height}",
        pix_fmt=first.format.name,
        time_base=str(tick),
        colorspace=str(int(first.colorspace)),
        range=str(int(first.color_range)),
    )
    graph.link_nodes(source, graph.add(name, arguments), graph.add("buffersink")).configure()
    for index, frame in enumerate(frames):
        frame.pts, frame.time_base = index, tick
        graph.vpush(frame)
    graph.vpush(None)
    results = []
    with suppress(av.EOFError):
        while True:
            results.append(graph.vpull())
    return results


def probe(path: Path) -> MovieInfo:
    """Describe a movie. Its frames are counted without decoding them."""
    try:
        with open_media(path) as file:
            if not file.streams.video:
                raise UnreadableMovie(path=path, reason="it has no video track")
            video = file.streams.video[0]
            frames = sum(1 for packet in file.demux(video) if packet.size)
            context, has_sound = video.codec_context, bool(file.streams.audio)
            return MovieInfo(
                context.codec.canonical_name,
                context.width,
                context.height,
                frames,
                video.guessed_rate,
                has_sound,
            )
    except av.FFmpegError as error:
        raise UnreadableMovie(path=path, reason=error.strerror) from error
