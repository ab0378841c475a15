"""The supported codecs and containers, and the limits of each. This module does not import PyAV."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from typing import Literal

from mesh.config.extension import runtime_name
from mesh.lazy.dataclasses import dataclass

HOW_TO_INSTALL = (
    "In Blender, press “Download the Movie Encoder” in the Render Mesh panel."
    if runtime_name()
    else "Install PyAV with `pipx inject render-mesh av`, or with pip if you installed mesh that way, and restart the node."
)


def codec_version() -> str:
    """Return the installed version of PyAV, or an empty string if it is not installed."""
    from importlib import metadata  # it is slow to import

    try:
        return metadata.version("av")[:40]
    except metadata.PackageNotFoundError:
        return ""


class Container(StrEnum):
    """The values are FFmpeg's names."""

    MP4 = "mp4"
    QUICKTIME = "mov"
    MATROSKA = "matroska"
    WEBM = "webm"
    AVI = "avi"


class VideoCodec(StrEnum):
    H264 = "h264"
    H265 = "h265"
    VP9 = "vp9"
    AV1 = "av1"
    PRORES = "prores"
    PRORES_4444 = "prores4444"
    DNXHR = "dnxhr"
    FFV1 = "ffv1"
    HUFFYUV = "huffyuv"
    PNG = "png"
    QTRLE = "qtrle"
    MPEG4 = "mpeg4"


class AudioCodec(StrEnum):
    """The values are the names of FFmpeg's encoders."""

    AAC = "aac"
    AC3 = "ac3"
    FLAC = "flac"
    MP2 = "mp2"
    MP3 = "libmp3lame"
    OPUS = "libopus"
    PCM = "pcm_s24le"


@dataclass(frozen=True, slots=True)
class VideoEncoder:
    title: str
    name: str
    """FFmpeg's name."""
    containers: tuple[Container, ...]
    pixels: str
    """The default pixel format."""
    deep_pixels: str = ""
    """The pixel format for more than 8 bits, if that is optional."""
    alpha_pixels: str = ""
    """The pixel format with transparency, if there is one."""
    even: Literal["", "width", "width and height"] = ""
    """The sides that must have an even number of pixels, because pairs of pixels share their colour."""
    min_size: tuple[int, int] = (1, 1)
    depths: tuple[int, ...] = ()
    """The bits a channel that it can store in place of those of `deep_pixels`."""


_MP4, _MOV, _MKV, _WEBM, _AVI = Container

ENCODERS: Mapping[VideoCodec, VideoEncoder] = {
    VideoCodec.H264: VideoEncoder(
        "H.264", "libx264", (_MP4, _MOV, _MKV, _AVI), "yuv420p", "yuv420p10le", even="width and height"
    ),
    VideoCodec.H265: VideoEncoder(
        "H.265",
        "libx265",
        (_MP4, _MOV, _MKV),
        "yuv420p",
        "yuv420p10le",
        even="width and height",
        min_size=(32, 32),
        depths=(12,),
    ),
    VideoCodec.VP9: VideoEncoder(
        "VP9", "libvpx-vp9", (_WEBM, _MKV, _MP4), "yuv420p", alpha_pixels="yuva420p"
    ),
    VideoCodec.AV1: VideoEncoder(
        "AV1",
        "libsvtav1",
        (_MP4, _MKV, _WEBM),
        "yuv420p",
        "yuv420p10le",
        even="width and height",
        min_size=(64, 64),
    ),
    VideoCodec.PRORES: VideoEncoder("ProRes 422", "prores_ks", (_MOV, _MKV), "yuv422p10le", even="width"),
    VideoCodec.PRORES_4444: VideoEncoder(
        "ProRes 4444", "prores_ks", (_MOV, _MKV), "yuv444p10le", alpha_pixels="yuva444p10le"
    ),
    VideoCodec.DNXHR: VideoEncoder(
        "DNxHR", "dnxhd", (_MOV,), "yuv422p", "yuv422p10le", even="width", min_size=(256, 120)
    ),
    VideoCodec.FFV1: VideoEncoder("FFV1", "ffv1", (_MKV, _AVI), "bgr0", "gbrp16le", "bgra", depths=(10, 12)),
    VideoCodec.HUFFYUV: VideoEncoder("HuffYUV", "huffyuv", (_AVI,), "rgb24", alpha_pixels="bgra"),
    VideoCodec.PNG: VideoEncoder("PNG", "png", (_MOV, _AVI), "rgb24", alpha_pixels="rgba"),
    VideoCodec.QTRLE: VideoEncoder("QuickTime Animation", "qtrle", (_MOV,), "rgb24", alpha_pixels="argb"),
    VideoCodec.MPEG4: VideoEncoder("MPEG-4", "mpeg4", (_MP4, _MOV, _MKV), "yuv420p"),
}

AUDIO_CODECS: Mapping[Container, tuple[AudioCodec, ...]] = {
    _MP4: (AudioCodec.AAC, AudioCodec.AC3, AudioCodec.FLAC, AudioCodec.MP3, AudioCodec.OPUS),
    _MOV: (AudioCodec.AAC, AudioCodec.AC3, AudioCodec.MP3, AudioCodec.PCM),
    _MKV: tuple(AudioCodec),
    _WEBM: (AudioCodec.OPUS,),
    _AVI: (AudioCodec.PCM, AudioCodec.AC3, AudioCodec.MP2, AudioCodec.MP3),
}
"""The audio codecs that each container holds. The first is its default."""

EXTENSIONS: Mapping[Container, str] = {_MP4: ".mp4", _MOV: ".mov", _MKV: ".mkv", _WEBM: ".webm", _AVI: ".avi"}
MEDIA_TYPES: Mapping[Container, str] = {
    _MP4: "video/mp4",
    _MOV: "video/quicktime",
    _MKV: "video/webm",  # browsers read Matroska with their WebM demuxer
    _WEBM: "video/webm",
    _AVI: "video/x-msvideo",
}
