"""Finds the damage in a movie that decoding would not report. FFmpeg's H.265 decoder reports hardly any."""

from __future__ import annotations

import zlib
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import av
from av.container import InputContainer
from av.video.codeccontext import VideoCodecContext

from mesh.media.color_spaces import UNSPECIFIED
from mesh.media.errors import UnusableMovie
from mesh.media.probing import picture_track

_LENGTH_TOLERANCE = 0.1
"""The seconds by which a header may overstate the length, because of rounding and the delay of a sound codec."""
_UNKNOWN_AVI_LENGTH = 1 << 30
"""FFmpeg states this many frames if it writes to a pipe."""
_SYNC_BYTE = 0x47
_HOLE = bytes(16)
_SLICE_TYPES = range(32)
_TRAILER = b"\xa5" * 64


def checked_packets(path: Path, file: InputContainer) -> Iterator[av.Packet[Any]]:
    """Yield the picture's packets. Raises UnusableMovie if data is missing, at the latest after the last one."""
    video, kind = picture_track(file), file.format.name.split(",")[0]
    tick, stated, end, is_cut = float(video.time_base or 0), 0.0, 0.0, False
    is_h265, header = video.codec_context.name == "hevc", video.codec_context.extradata or b""
    # The last picture may refer to the group of pictures before its own.
    previous_group, last_group = list[bytes](), list[bytes]()
    if kind in ("mov", "mxf"):
        stated = ((video.duration or 0) + min(video.start_time or 0, 0)) * tick
    elif kind == "avi" and video.frames < _UNKNOWN_AVI_LENGTH:
        stated = video.frames * tick
    elif (
        kind == "matroska" and video.duration is None
    ):  # a track has a length only if FFmpeg has estimated it
        stated = (file.duration or 0) / av.time_base
    for packet in file.demux() if kind == "matroska" else file.demux(video):
        if (time := packet.dts if packet.pts is None else packet.pts) is not None:
            end = max(end, float((time + (packet.duration or 0)) * (packet.time_base or 0)))
        if packet.size and packet.stream.index == video.index:
            if is_h265 and (is_cut or _has_hole(packet, header)):
                raise UnusableMovie(
                    path=path, reason=f"data is missing near {end:.2f} s", remedy="Copy or export it again"
                )
            is_cut = packet.is_corrupt
            if is_h265 and kind in ("mpeg", "mpegts"):
                if packet.is_keyframe:
                    previous_group, last_group = last_group, []
                last_group.append(bytes(packet))
            yield packet
    is_cut = is_cut or (kind == "mpegts" and not _ends_with_whole_packet(path))
    if last_group and not is_cut:
        is_cut = not _ends_with_whole_picture(header, previous_group + last_group)
    if is_cut or stated - end > max(_LENGTH_TOLERANCE, 1.5 / float(video.guessed_rate or 1)):
        raise UnusableMovie(
            path=path,
            reason=f"it is incomplete, and breaks off after {end:.2f} s",
            remedy="Wait until it is written, or copy or export it again",
        )


def _ends_with_whole_packet(path: Path) -> bool:
    """A transport stream states no length. Its packets of 188 bytes may have 4 more before them, or 16 after."""
    with path.open("rb") as file:
        file.seek(max(0, path.stat().st_size - 2 * 204))
        tail = file.read(2 * 204).rjust(2 * 204)
    return any(
        tail[-last] == tail[-last - size] == _SYNC_BYTE for last, size in ((188, 188), (188, 192), (204, 204))
    )


def _has_hole(packet: av.Packet[Any], header: bytes) -> bool:
    """A failed copy leaves zeros, which an H.265 slice cannot contain. A transport stream loses packets instead."""
    if len(header) < 22 or header[0] != 1:  # not an hvcC record, so the units have no lengths
        return False
    data, start, length_bytes = bytes(packet), 0, header[21] % 4 + 1
    while size := int.from_bytes(data[start : start + length_bytes]):
        start += length_bytes + size
        unit = data[start - size : start].rstrip(b"\0")
        if _HOLE in unit and unit[0] >> 1 in _SLICE_TYPES:
            return True
    return False


def _ends_with_whole_picture(header: bytes, packets: Sequence[bytes]) -> bool:
    """The H.265 decoder reads past the end of a picture that is cut off, so the bytes that follow then change its result."""
    extended = [*packets[:-1], packets[-1] + _TRAILER]
    return _checksums(header, packets) == _checksums(header, extended)


def _checksums(header: bytes, packets: Sequence[bytes]) -> list[int]:
    decoder = av.CodecContext.create("hevc", "r")
    assert isinstance(decoder, VideoCodecContext)
    decoder.extradata, decoder.thread_count = header, 1
    for data in packets[:-1]:
        with suppress(av.InvalidDataError):  # the first pictures may lack their references
            decoder.decode(_padded(data))
    frames = decoder.decode(_padded(packets[-1])) + decoder.decode(None)
    for frame in frames:
        frame.colorspace = UNSPECIFIED  # FFmpeg cannot convert frames with some matrices
    return [zlib.crc32(frame.to_ndarray(format="yuv444p16le").tobytes()) for frame in frames]


def _padded(data: bytes) -> av.Packet[Any]:
    """Only a packet that FFmpeg has allocated has the zeros after it that decoders need."""
    packet = av.Packet(len(data))
    packet.update(data)
    return packet
