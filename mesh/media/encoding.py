"""Encodes the segments of a movie, and joins them without encoding them again."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from fractions import Fraction
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any

import av
from av.container import OutputContainer
from av.video.reformatter import ColorRange
from av.video.stream import VideoStream

from mesh.media.aspect_tags import PLACEHOLDER, needs_placeholder, record_aspect
from mesh.media.codecs import ENCODERS, Container, VideoCodec
from mesh.media.conversion import SourceImage
from mesh.media.description import SQUARE
from mesh.media.encoder_options import encoder_options, pixel_format, reorder_delay
from mesh.media.errors import EncodingFailed, MixedFrameSizes, SegmentsMismatch
from mesh.media.hdr_tags import HdrTags
from mesh.media.probing import open_media
from mesh.media.segment_colors import SegmentColors
from mesh.media.settings import MovieSettings, check_size
from mesh.media.sound.encoding import SoundTrack
from mesh.media.sound.plans import SoundMix
from mesh.media.subtitles.cues import SubtitleTrack
from mesh.media.subtitles.streams import SubtitleStreams
from mesh.media.video_frames import FrameConverter
from mesh.media.video_tags import BT709_TAGS
from mesh.system import files

_QUICKTIME_FAMILY = (Container.MP4, Container.QUICKTIME)
_RGB_MATRIX, _BT2020_MATRIX = 0, 9
_DNXHR_COLOR, _DNXHR_BT2020 = 0x2C, 0b10
_NO_HDR = HdrTags()


def encode_segment(
    images: Iterable[SourceImage],
    target: Path,
    settings: MovieSettings,
    *,
    size: tuple[int, int],
    threads: int,
    numbers: Sequence[int] | None = None,
) -> SegmentColors:
    """Encode images, one at a time, as a silent movie. `numbers` are frame numbers to burn in."""
    images = iter(images)
    first = next(images)
    check_size(settings, *size)
    pixels = pixel_format(settings)
    converter = FrameConverter(settings, first)
    tags = converter.colors.tags
    if settings.codec is VideoCodec.MPEG4:
        threads = 1  # its parameter sets depend on the number of threads
    with _writing(target, settings) as movie:
        stream = movie.add_stream(
            ENCODERS[settings.codec].name, settings.rate, encoder_options(settings, threads)
        )
        assert isinstance(stream, VideoStream)
        context = stream.codec_context
        context.width, context.height, context.pix_fmt = *size, pixels
        _set_aspect(stream, first.aspect, settings)
        context.thread_count, context.thread_type = threads, "AUTO"
        context.color_primaries, context.color_trc = tags.primaries, tags.transfer
        if pixels.startswith("yuv"):
            context.colorspace = tags.matrix
            context.color_range = ColorRange.JPEG if tags.is_full_range else ColorRange.MPEG
        elif tags != BT709_TAGS:
            context.colorspace, context.color_range = _RGB_MATRIX, ColorRange.JPEG
        alike = _alike(chain([first], images), size, first.aspect)
        frames = _video_frames(alike, converter, settings.rate, numbers)
        packets: Iterable[Any] = (
            packet for frame in chain(frames, [None]) for packet in stream.encode(frame)
        )
        if settings.codec is VideoCodec.DNXHR and tags.matrix == _BT2020_MATRIX:
            packets = _edited(packets, _as_bt2020_dnxhr)
        # x265 reports invalid decoding times for a segment of one or two frames.
        for packet in _retimed(packets, 0, settings):
            movie.mux(packet)
    return converter.colors


def _alike(images: Iterable[SourceImage], size: tuple[int, int], aspect: Fraction) -> Iterator[SourceImage]:
    def shape(size: tuple[int, int], aspect: Fraction) -> str:
        return "{}x{}".format(*size) + f" with a pixel aspect of {float(aspect):.4g}" * (aspect != 1)

    for image in images:
        if (image.size, image.aspect) != (size, aspect):
            raise MixedFrameSizes(
                name=image.name, found=shape(image.size, image.aspect), expected=shape(size, aspect)
            )
        yield image


def _video_frames(
    images: Iterable[SourceImage], converter: FrameConverter, rate: Fraction, numbers: Sequence[int] | None
) -> Iterator[av.VideoFrame]:
    for index, image in enumerate(images):
        frame = converter.convert(image, None if numbers is None else numbers[index])
        frame.pts, frame.time_base = index, 1 / rate
        yield frame


def join(
    segments: Iterable[Path],
    frames: int,
    sound: tuple[Sequence[Path], SoundMix] | None,
    target: Path,
    settings: MovieSettings,
    progress: Callable[[int], None],
    subtitles: Sequence[SubtitleTrack] = (),
    hdr: HdrTags = _NO_HDR,
) -> None:
    """Copy the segments' packets into one movie of `frames` frames, and add its sound and subtitles.

    Each segment is closed before the next is requested. `progress` gets the number of frames written so far.
    """
    stream, track, expected, written = None, None, None, 0
    add_hdr = partial(hdr.in_keyframe, codec=settings.codec, container=settings.container) if hdr else None
    with _writing(target, settings, streamable=True, hdr=hdr) as movie:
        for path in segments:
            with open_media(path) as segment:
                if not segment.streams.video:
                    raise SegmentsMismatch(reason="one of them has no video track")
                source = segment.streams.video[0]
                context = source.codec_context
                parameters = (
                    context.name,
                    context.width,
                    context.height,
                    context.extradata,
                    source.sample_aspect_ratio,
                )
                if stream is None:
                    stream, expected = _add_copy(movie, source, settings), parameters
                    if hdr:
                        hdr.reserve(settings.container, stream.metadata)
                    track = SoundTrack(*sound, movie, frames, settings) if sound else None
                    texts = SubtitleStreams(movie, settings.container, subtitles)
                if parameters != expected:
                    raise SegmentsMismatch(reason="they were encoded with different parameters")
                for packet in _retimed(_edited(segment.demux(source), add_hdr), written, settings):
                    packet.stream = stream
                    movie.mux(packet)
                    written += 1
                    texts.write_until(written / settings.rate)
                    if track:
                        track.write_until(written / settings.rate)
            progress(written)
        if written != frames:
            raise SegmentsMismatch(reason=f"they have {written} frames instead of {frames}")
        if track:
            track.finish()


def _edited(packets: Iterable[Any], edit: Callable[[bytes], bytes] | None) -> Iterator[Any]:
    """Change the bytes of the keyframes."""
    for packet in packets:
        if edit and packet.size and packet.is_keyframe:
            copy = av.Packet(edit(bytes(packet)))
            copy.pts, copy.time_base, copy.is_keyframe = packet.pts, packet.time_base, True
            yield copy
        else:
            yield packet


def _as_bt2020_dnxhr(frame: bytes) -> bytes:
    """FFmpeg's encoder always states BT.709 in the frame's header, and decoders prefer that to the container's tag."""
    return frame[:_DNXHR_COLOR] + bytes([frame[_DNXHR_COLOR] | _DNXHR_BT2020]) + frame[_DNXHR_COLOR + 1 :]


def _add_copy(movie: OutputContainer, source: VideoStream, settings: MovieSettings) -> VideoStream:
    stream = movie.add_stream_from_template(source, opaque=True)
    stream.time_base, stream.codec_context.framerate = 1 / settings.rate, settings.rate
    _set_aspect(stream, source.sample_aspect_ratio or SQUARE, settings)
    stream.metadata.update(
        {key: value for key, value in source.metadata.items() if key.lower() == "alpha_mode"}
    )
    if settings.codec is VideoCodec.H265 and settings.container in _QUICKTIME_FAMILY:
        stream.codec_context.codec_tag = "hvc1"  # Apple's players refuse the default tag
    elif settings.container is Container.QUICKTIME or source.codec_context.name == "prores":
        stream.codec_context.codec_tag = source.codec_context.codec_tag  # it names the profile
    return stream


def _set_aspect(stream: VideoStream, aspect: Fraction, settings: MovieSettings) -> None:
    """`_writing` completes this for some containers."""
    if aspect != 1:
        stream.codec_context.sample_aspect_ratio = aspect
    if needs_placeholder(settings.container, aspect):
        stream.metadata["title"] = PLACEHOLDER


def _retimed(packets: Iterable[Any], start: int, settings: MovieSettings) -> Iterator[Any]:
    """Give a segment's packets their times in the whole movie. Times are counted in frames, so rounding cannot add up."""
    delay = reorder_delay(settings)
    for index, packet in enumerate(packet for packet in packets if packet.size):
        shown = round(packet.pts * packet.time_base * settings.rate) if delay else index
        packet.time_base = 1 / settings.rate
        packet.pts, packet.dts, packet.duration = start + shown, start + index - delay, 1
        yield packet


@contextmanager
def _writing(
    target: Path, settings: MovieSettings, *, streamable: bool = False, hdr: HdrTags = _NO_HDR
) -> Iterator[OutputContainer]:
    """Open a movie for writing, and delete it if anything fails. A streamable one can play while it downloads."""
    options = {"fflags": "+bitexact"}
    if settings.container in _QUICKTIME_FAMILY:
        # The default of 1000 ticks a second cannot express the length of a movie at 23.976.
        options["movie_timescale"] = str(settings.rate.numerator * -(-48_000 // settings.rate.numerator))
        if streamable:
            options["movflags"] = "+faststart"
    if settings.container is Container.AVI:
        # Otherwise the muxer makes room for a sound encoder's delay by showing the first frame twice.
        options["avoid_negative_ts"] = "disabled"
    try:
        with av.open(
            str(target.absolute()), "w", settings.container.value, container_options=options
        ) as movie:
            yield movie
            video = movie.streams.video[0].codec_context
            size, aspect = (video.width, video.height), video.sample_aspect_ratio or SQUARE
        if needs_placeholder(settings.container, aspect):
            record_aspect(target, settings.container, size, aspect, settings.rate)
        if hdr:
            hdr.record(target, settings.container)
    except BaseException as error:
        files.remove(target)
        if isinstance(error, av.FFmpegError):
            raise EncodingFailed(reason=error.strerror) from error
        raise
