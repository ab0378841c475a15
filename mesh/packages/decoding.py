"""Decodes a package's frames to BT.709 display colours, and its sound to a file, so that it can be watched as a movie."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from typing import Any

import av
import numpy as np
from av.audio.stream import AudioStream
from av.video.codeccontext import VideoCodecContext
from numpy.typing import NDArray

from mesh.media.errors import UnreadableFrame
from mesh.media.views import Floats, srgb_encoded
from mesh.packages import labels, standards
from mesh.packages.frame_format import SourceGamma, read_comment
from mesh.packages.reading.codestreams import parse_codestream
from mesh.packages.reading.errors import Malformed, UnreadablePackage
from mesh.packages.reading.klv import significant
from mesh.packages.reading.package import FrameSpan
from mesh.packages.reading.track_files import PictureDescriptor, SoundDescriptor, TrackFile

MAX_SIDE = 8192


def _label(text: str) -> bytes:
    return significant(labels.universal_label(f"04010101.04010101.{text}"))


_HDR_TRANSFERS = {_label("010a0000"): "PQ", _label("010b0000"): "HLG"}
_LUMA_WEIGHTS = {_label("02010000"): (0.299, 0.587, 0.114), _label("02060000"): (0.2627, 0.678, 0.0593)}
"""BT.601 and BT.2020. The default is BT.709."""
_WIDE_PRIMARIES_TO_XYZ = {
    _label("03040000"): (
        (0.636958, 0.144617, 0.168881),
        (0.2627, 0.677998, 0.059302),
        (0, 0.028073, 1.060985),
    ),
    _label("03060000"): (
        (0.486571, 0.265668, 0.198217),
        (0.228975, 0.691739, 0.079287),
        (0, 0.045113, 1.043944),
    ),
}
"""BT.2020 and P3 with a D65 white. Other primaries are close to those of BT.709."""
_XYZ_TO_BT709 = np.linalg.inv(standards.BT709_TO_XYZ)


def viewable_picture(track: TrackFile) -> PictureDescriptor:
    """Return the description of a track file's frames. Raises UnreadablePackage if they cannot be shown correctly."""
    picture = track.picture
    if track.is_encrypted:
        reason = "it is encrypted"
    elif picture is None or not picture.is_jpeg_2000:
        reason = "it does not hold JPEG 2000 frames"
    elif picture.is_interlaced:
        reason = "its frames are interlaced"
    elif not (0 < picture.width <= MAX_SIDE and 0 < picture.height <= MAX_SIDE):
        reason = f"its frames are {picture.width}x{picture.height}"
    elif transfer := _HDR_TRANSFERS.get(significant(picture.transfer)):
        reason = f"its frames are HDR ({transfer}), and movies are not"
    else:
        return picture
    raise UnreadablePackage(track.path, reason, "Watch this package in a mastering program instead.")


def decode_frame(frame: FrameSpan, name: str, *, is_xyz: bool, threads: int) -> NDArray[np.uint16]:
    """Return RGB pixels of 16 bits. Raises UnreadableFrame and UnreadablePackage."""
    data, picture = frame.read(), viewable_picture(frame.track)
    try:
        header = parse_codestream(data)
        if (header.width, header.height) != (picture.width, picture.height) or len(header.components) != 3:
            raise Malformed("it does not have the size and the three components of its track file")
        if not 8 <= header.bits <= 16:
            raise Malformed(f"it has {header.bits} bits")
        values = _components(data, header.bits, threads)
    except (Malformed, av.FFmpegError) as error:
        raise UnreadableFrame(name=name, reason=getattr(error, "strerror", error)) from error
    if is_xyz:
        light = (values / (2**header.bits - 1)) ** standards.DCP_GAMMA / standards.DCP_WHITE
        own = read_comment(data)
        shown = _from_xyz(light, own[0].gamma if own else SourceGamma.BT1886)
    else:
        shown = _video_colors(values, header.bits, picture)
    return (shown * 65535 + 0.5).astype(np.uint16)


def _components(data: bytes, bits: int, threads: int) -> Floats:
    """Return the code values in the order of the codestream, with subsampled components at the full size."""
    decoder = av.CodecContext.create("jpeg2000", "r")
    assert isinstance(decoder, VideoCodecContext)
    decoder.thread_count, decoder.thread_type = threads, "SLICE"
    frames = decoder.decode(av.Packet(data))
    if not frames:
        raise Malformed("it holds no image")
    frame, kind = frames[0], np.dtype(np.uint16 if bits > 8 else np.uint8)
    planes = [np.frombuffer(memoryview(one), kind).reshape(one.height, -1) for one in frame.planes]
    if len(planes) == 1:  # FFmpeg shifts interleaved components to the top of their words
        packed = planes[0][:, : 3 * frame.width] >> (8 * kind.itemsize - bits)
        return packed.reshape(frame.height, frame.width, 3).astype(np.float32)
    values = np.empty((frame.height, frame.width, 3), np.float32)
    for index, (plane, size) in enumerate(zip(planes, frame.planes, strict=True)):
        rows = plane[np.arange(frame.height) * size.height // frame.height, : size.width]
        values[..., index] = rows if size.width == frame.width else _widened(rows, frame.width)
    return values


def _widened(plane: NDArray[Any], width: int) -> Floats:
    """Interpolate between chroma samples, which sit on the columns of luma samples."""
    position = np.arange(width, dtype=np.float32) / round(width / plane.shape[1])
    left = np.minimum(position.astype(np.intp), plane.shape[1] - 1)
    right, weight = np.minimum(left + 1, plane.shape[1] - 1), position % 1
    widened: Floats = plane[:, left] * (1 - weight) + plane[:, right] * weight
    return widened


def _video_colors(values: Floats, bits: int, picture: PictureDescriptor) -> Floats:
    step, top = 2 ** (bits - 8), 2**bits - 1
    black, luma_range, chroma_range = (
        (0, top, top) if picture.is_full_range else (16 * step, 219 * step, 224 * step)
    )
    if picture.is_ycbcr:
        red, green, blue = _LUMA_WEIGHTS.get(significant(picture.matrix), standards.BT709_LUMA)
        to_ycbcr = np.array([(red, green, blue), (-red, -green, 1 - blue), (1 - red, -green, -blue)])
        to_ycbcr *= [[luma_range], [chroma_range / (2 - 2 * blue)], [chroma_range / (2 - 2 * red)]]
        shown = _mixed(
            values - np.array((black, 128 * step, 128 * step), np.float32), np.linalg.inv(to_ycbcr)
        )
    else:
        shown = ((values - black) / np.float32(luma_range)).clip(0, 1)
    if to_xyz := _WIDE_PRIMARIES_TO_XYZ.get(significant(picture.primaries)):
        return _from_xyz(shown**standards.BT1886_GAMMA @ np.array(to_xyz, np.float32).T, SourceGamma.BT1886)
    return shown


def _from_xyz(xyz: NDArray[Any], gamma: SourceGamma) -> Floats:
    light = _mixed(xyz, _XYZ_TO_BT709)
    return srgb_encoded(light) if gamma is SourceGamma.SRGB else light ** np.float32(1 / float(gamma))


def _mixed(pixels: NDArray[Any], matrix: NDArray[Any]) -> Floats:
    """Apply a matrix, and clip what lies outside the gamut."""
    mixed: Floats = (pixels @ matrix.T.astype(np.float32)).clip(0, 1)
    return mixed


def write_sound(samples: Iterable[bytes], sound: SoundDescriptor, target: Path) -> None:
    """Write mono, stereo or 5.1 as FLAC. A cinema's further channels, such as audio description, are left out."""
    channels, layout = next(
        one for one in ((6, "5.1"), (2, "stereo"), (1, "mono")) if one[0] <= sound.channels
    )
    width, written = sound.block // sound.channels, 0
    with av.open(str(target), "w", "flac") as file:
        stream = file.add_stream("flac", sound.sample_rate, layout=layout, format="s32")
        assert isinstance(stream, AudioStream)
        for piece in samples:
            narrow = np.frombuffer(piece, np.uint8).reshape(-1, sound.channels, width)[:, :channels]
            wide = np.zeros((len(narrow), channels, 4), np.uint8)
            wide[..., -width:] = narrow
            block = av.AudioFrame.from_ndarray(wide.view("<i4").reshape(1, -1), "s32", layout)
            block.sample_rate, block.pts = sound.sample_rate, written
            written += block.samples
            file.mux(stream.encode(block))
        file.mux(stream.encode(None))
