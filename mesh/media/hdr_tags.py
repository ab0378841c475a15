"""Records HDR metadata in a movie's container, and in the keyframes of H.264 and H.265. PyAV can do neither.

As for the pixel aspect, the video track is written with a filler in a name, whose room then takes the metadata. No
frame moves, so the container's offsets stay valid.
"""

from __future__ import annotations

import io
import re
import struct
from dataclasses import replace
from pathlib import Path

from mesh.lazy.dataclasses import dataclass
from mesh.media import matroska
from mesh.media.codecs import Container, VideoCodec
from mesh.media.errors import EncodingFailed
from mesh.media.hdr_metadata import CHROMATICITY_STEPS, LUMINANCE_STEPS, LightLevels, MasteringDisplay
from mesh.media.matroska import element
from mesh.media.quicktime import boxes
from mesh.media.segment_colors import SegmentColors

_HEADER_BYTES = 1 << 20
_HLG_PEAK = 1000 * LUMINANCE_STEPS
_HANDLER, _FILLER = "VideoHandler", "."
_MATROSKA_ROOM = 200
_COLOUR, _MAX_CLL, _MAX_FALL, _MASTERING, _RED_X = 0x55B0, 0x55BC, 0x55BD, 0x55D0, 0x55D1
"""The IDs of Matroska's elements (RFC 9559). The other numbers of the mastering display follow red's x."""
_SEI_TYPES = {b"mdcv": 137, b"clli": 144}
_SEI_HEADERS = {VideoCodec.H264: b"\x06", VideoCodec.H265: b"\x4e\x01"}
_SAMPLE_TABLE = (b"minf", b"stbl", b"stsd", None)


@dataclass(frozen=True, slots=True)
class HdrTags:
    mastering: MasteringDisplay | None = None
    levels: LightLevels | None = None

    @classmethod
    def of(cls, colors: SegmentColors, mastering: MasteringDisplay | None) -> HdrTags:
        """Return the metadata for a movie with these colours, whose source names the display `mastering`."""
        if colors.tags.is_pq:
            return cls(mastering, colors.levels)
        if colors.tags.is_hdr and mastering:
            return cls(replace(mastering, max_luminance=min(mastering.max_luminance, _HLG_PEAK)))
        return cls()

    def __bool__(self) -> bool:
        return bool(self.mastering or self.levels)

    def reserve(self, container: Container, metadata: dict[str, str]) -> None:
        """Add the filler to the metadata of the video track."""
        if container in (Container.MP4, Container.QUICKTIME):
            metadata["handler_name"] = _HANDLER + _FILLER * len(self._boxes())
        elif container is not Container.AVI:
            metadata["title"] = metadata.get("title", "") + _FILLER * _MATROSKA_ROOM

    def record(self, path: Path, container: Container) -> None:
        """Change a finished movie whose header comes first, and whose first track is video. Raises EncodingFailed."""
        if container is Container.AVI:  # it has no place for colours
            return
        with path.open("r+b") as file:
            header = bytearray(file.read(_HEADER_BYTES))
            try:
                if container in (Container.MP4, Container.QUICKTIME):
                    self._tag_quicktime(header, container)
                else:
                    self._tag_matroska(header)
            except (IndexError, StopIteration, ValueError) as error:
                raise EncodingFailed(reason="this FFmpeg has left no room for the HDR metadata") from error
            file.seek(0)
            file.write(header)

    def in_keyframe(self, packet: bytes, codec: VideoCodec, container: Container) -> bytes:
        """Return the packet with SEI messages before its first slice. Televisions read only those."""
        if codec not in _SEI_HEADERS or container is Container.AVI:
            return packet
        messages = b"".join(
            bytes((_SEI_TYPES[kind], len(data))) + data for kind, data in self._payloads().items()
        )
        unit = _SEI_HEADERS[codec] + re.sub(b"\0\0(?=[\0-\3])", b"\0\0\3", messages + b"\x80")
        start = 0
        while start + 4 < len(packet) and not _is_slice(packet[start + 4], codec):
            start += 4 + int.from_bytes(packet[start : start + 4])
        return packet[:start] + len(unit).to_bytes(4) + unit + packet[start:]

    def _payloads(self) -> dict[bytes, bytes]:
        """The boxes of MP4 and the SEI messages have the same content, in which green comes first and red last."""
        payloads = {}
        if display := self.mastering:
            red, green_blue, white = (display.chromaticities[a:b] for a, b in ((0, 2), (2, 6), (6, 8)))
            payloads[b"mdcv"] = struct.pack(
                ">8H2I", *green_blue, *red, *white, display.max_luminance, display.min_luminance
            )
        if self.levels:
            payloads[b"clli"] = struct.pack(">2H", self.levels.max_cll, self.levels.max_fall)
        return payloads

    def _boxes(self) -> bytes:
        return b"".join((8 + len(data)).to_bytes(4) + kind + data for kind, data in self._payloads().items())

    def _tag_quicktime(self, header: bytearray, container: Container) -> None:
        file, added = io.BytesIO(header), self._boxes()
        media = next(boxes(file, range(len(header)), b"moov", b"trak", b"mdia"))
        handler = next(boxes(file, media, b"hdlr"))
        name = header.index((_HANDLER + _FILLER * len(added)).encode(), handler.start, handler.stop)
        _grow(header, handler.start - 8, -len(added))
        if container is Container.QUICKTIME:  # its names start with their length
            header[name - 1] = len(_HANDLER)
        parent = media
        for kind in _SAMPLE_TABLE:  # each of them holds the next
            start = parent.start if kind is None else header.index(kind, parent.start, parent.stop) - 4
            parent = next(boxes(file, parent, kind))
            _grow(header, start, len(added))
        end = max(box.stop for box in boxes(file, parent, None))  # DNxHR has padding after the last one
        filler = name + len(_HANDLER)
        header[filler:end] = header[filler + len(added) : end] + added

    def _tag_matroska(self, header: bytearray) -> None:
        added = b""
        if self.levels:
            added += element(_MAX_CLL, self.levels.max_cll.to_bytes(2))
            added += element(_MAX_FALL, self.levels.max_fall.to_bytes(2))
        if display := self.mastering:
            points = (value / CHROMATICITY_STEPS for value in display.chromaticities)
            numbers = enumerate((*points, display.peak_nits, display.black_nits), _RED_X)
            added += element(_MASTERING, b"".join(element(kind, struct.pack(">d", n)) for kind, n in numbers))
        video = matroska.first_video(header)
        colour = header[matroska.child(header, video, _COLOUR)]
        matroska.replace_in_video(header, {_COLOUR: bytes(colour) + added}, reuses_padding=True)


def _grow(header: bytearray, box: int, change: int) -> None:
    header[box : box + 4] = (int.from_bytes(header[box : box + 4]) + change).to_bytes(4)


def _is_slice(first_byte: int, codec: VideoCodec) -> bool:
    return first_byte >> 1 < 32 if codec is VideoCodec.H265 else 1 <= first_byte & 31 <= 5
