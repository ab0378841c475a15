"""Translates movie settings into the options of FFmpeg's encoders."""

from __future__ import annotations

import re
from dataclasses import replace

from mesh.media.codecs import ENCODERS, Container, VideoCodec
from mesh.media.settings import EncoderSpeed, MovieSettings


def pixel_format(settings: MovieSettings) -> str:
    encoder = ENCODERS[settings.codec]
    if settings.bits in encoder.depths:
        usual = pixel_format(replace(settings, bits=0, deep=True))
        return re.sub(r"\d\dle$", f"{settings.bits}le", usual)
    if keeps_alpha(settings):
        return "gbrap16le" if settings.deep and settings.codec is VideoCodec.FFV1 else encoder.alpha_pixels
    pixels = (settings.deep and encoder.deep_pixels) or encoder.pixels
    return pixels.replace("420", "444") if _is_lossless(settings) else pixels


def keeps_alpha(settings: MovieSettings) -> bool:
    has_room = settings.container is not Container.MP4  # VP9's alpha is stored beside its frames
    return settings.alpha and has_room and bool(ENCODERS[settings.codec].alpha_pixels)


def as_older_nodes(settings: MovieSettings) -> MovieSettings:
    """Return settings whose segments match those of 0.2.0, where VP9 is opaque and transparent FFV1 has 8 bits."""
    if settings.codec is VideoCodec.VP9:
        return replace(settings, alpha=False)
    return replace(settings, deep=False) if settings.alpha and settings.codec is VideoCodec.FFV1 else settings


def reorder_delay(settings: MovieSettings) -> int:
    """Return by how many frames decoding runs ahead of display. AVI cannot store reordered frames."""
    reorders = settings.codec in (VideoCodec.H264, VideoCodec.H265) and settings.container != Container.AVI
    return 2 if reorders else 0


def encoder_options(settings: MovieSettings, threads: int) -> dict[str, str]:
    """Return options with which every segment gets the same parameter sets and needs no other segment to be decoded."""
    speed = list(EncoderSpeed).index(settings.speed)
    quality = (
        {"b": f"{settings.video_kbps}k"} if settings.video_kbps else {"crf": str(settings.crf), "b": "0"}
    )
    interframe = quality | {"g": str(settings.keyframe_interval)}
    lossless, preset = int(_is_lossless(settings)), ("veryfast", "medium", "slow")[speed]
    match settings.codec:
        case VideoCodec.H264:
            params = "stitchable=1" if reorder_delay(settings) else "stitchable=1:bframes=0"
            if settings.speed is EncoderSpeed.FAST:
                # With the macroblock tree, superfast makes files about as small as veryfast in half the time.
                preset, params = "superfast", f"{params}:mbtree=1:rc-lookahead=10"
            return interframe | {"preset": preset, "x264-params": params}
        case VideoCodec.H265:
            params = f"open-gop=0:info=0:log-level=none:frame-threads=1:pools={threads}:lossless={lossless}"
            return interframe | {"preset": preset, "x265-params": params}
        case VideoCodec.VP9:
            return interframe | {"cpu-used": "531"[speed], "row-mt": "1", "lossless": str(lossless)}
        case VideoCodec.AV1:
            best = {"crf": "1"} if interframe.get("crf") == "0" else {}  # 0 would select the default
            return (
                interframe
                | best
                | {"preset": ("10", "8", "5")[speed], "svtav1-params": f"lp={min(threads, 6)}"}
            )
        case VideoCodec.MPEG4:
            scale = str(max(2, (settings.crf - 11) // 3))
            rate = quality if settings.video_kbps else {"qmin": scale, "qmax": scale}
            return rate | {"g": str(settings.keyframe_interval)}
        case VideoCodec.PRORES | VideoCodec.PRORES_4444:
            return {"profile": str(settings.prores_profile), "vendor": "apl0"}
        case VideoCodec.DNXHR:
            return {"profile": "dnxhr_hqx" if settings.deep else "dnxhr_hq"}
        case _:
            return {}


def _is_lossless(settings: MovieSettings) -> bool:
    has_mode = settings.codec in (VideoCodec.H264, VideoCodec.H265, VideoCodec.VP9)
    return has_mode and settings.crf == 0 and not settings.video_kbps
