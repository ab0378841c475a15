"""Translates a scene's movie output into `MovieSettings`, and has Blender mix its sound."""

from __future__ import annotations

import shutil
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from mesh.config.volumes import foreign_prefixes
from mesh.engines.blender.displays import SRGB_DISPLAY, SceneDisplay
from mesh.engines.blender.program import BlenderFailed
from mesh.engines.blender.scanning import Scanner
from mesh.engines.blender.settings import Options
from mesh.engines.contract import Wish
from mesh.engines.scene_movie import SceneMovie
from mesh.errors import MeshError
from mesh.media.codecs import AUDIO_CODECS, ENCODERS, AudioCodec, Container, VideoCodec
from mesh.media.settings import EncoderSpeed, MovieSettings, exact_rate
from mesh.media.video_tags import BT709_TAGS
from mesh.scenes.pack import listed

_CONTAINERS = {
    "MPEG4": Container.MP4,
    "QUICKTIME": Container.QUICKTIME,
    "MKV": Container.MATROSKA,
    "WEBM": Container.WEBM,
    "AVI": Container.AVI,
}
_VIDEO_CODECS = {codec.name: codec for codec in VideoCodec} | {
    "WEBM": VideoCodec.VP9,
    "DNXHD": VideoCodec.DNXHR,
}
_CRF = {"LOSSLESS": 0, "PERC_LOSSLESS": 17, "HIGH": 20, "MEDIUM": 23, "LOW": 26, "VERYLOW": 29, "LOWEST": 32}
_SPEEDS = {"REALTIME": EncoderSpeed.FAST, "BEST": EncoderSpeed.SLOW}
_PRORES_PROFILES = {"422_PROXY": 0, "422_LT": 1, "422_STD": 2, "422_HQ": 3, "4444": 4, "4444_XQ": 5}


class UnsupportedMovie(MeshError):
    """The farm cannot encode {codec} in the container {container}. In Blender, choose another codec or container under
    Output > Encoding, such as H.264 in MPEG-4."""


class ObsoleteMovie(MeshError):
    """The farm cannot encode the obsolete formats AVI JPEG and AVI Raw. In Blender, choose FFmpeg Video under Output."""


class UnknownMovieColors(MeshError):
    """The farm could not find out how Blender tags a movie for this scene's display. In Blender, choose another display under
    Render > Color Management, or name a movie with --movie."""


class MissingSounds(MeshError):
    """The movie's sound cannot be mixed, because these files are missing: {files}. {@restore-files:Restore {them}}, or
    {@allow-missing:use --allow-missing} to mix without them."""

    def __init__(self, files: str) -> None:
        super().__init__(files=files, them="them")


def scene_movie(
    scanner: Scanner,
    wish: Wish[Options],
    frames: Sequence[int],
    folder: Path,
    display: SceneDisplay = SRGB_DISPLAY,
) -> SceneMovie | None:
    """Return the movie that the scene's output asks for, if any. Blender mixes its sound into `folder`.

    Raises UnknownMovieColors.
    """
    first, last = min(frames), max(frames)
    with scanner.start("movie") as blender:
        wishes, mapped = wish.options.wishes(wish.size), foreign_prefixes(wish.volumes)
        facts = blender.ask(
            "describe", file=str(wish.scene.absolute()), wishes=wishes, mapped=mapped, first=first, last=last
        )
        if facts is None:
            return None
        settings = _for_display(movie_settings(facts), display, facts["bits"])
        prefix = wish.options.file_output_folder
        output, *others = (
            path.with_name(f"{prefix}-{path.name}") if prefix else path for path in map(Path, facts["paths"])
        )
        movie = partial(SceneMovie, output, settings, other_outputs=tuple(others))
        notes = tuple(_differences(settings, display, facts["bits"]))
        if facts["audio_codec"] == "NONE" or not facts["has_sound"]:
            return movie(None, notes)
        if first < 0 or len(frames) != last - first + 1:
            note = "the movie has no sound, because its frames are negative or not consecutive"
            return movie(None, (*notes, note))
        # Blender would mix silence in their place, and report success.
        if facts["missing_sounds"] and not wish.allow_missing:
            raise MissingSounds(files=listed(facts["missing_sounds"]))
        sound = folder / "sound.flac"
        blender.ask("mix_sound", scene=facts["scene"], path=str(blender.work / sound.name))
        try:
            with blender.written(sound.name) as mixed, sound.open("wb") as copy:
                shutil.copyfileobj(mixed, copy)
        except OSError as error:
            raise BlenderFailed(reason=f"the movie's sound was not written: {error}") from error
    asked, used = facts["audio_codec"], settings.audio.name
    notes += () if asked == used else (f"the sound is encoded as {used}, because {asked} is not available",)
    return movie(sound, notes, tuple(facts["sounds"]))


def _for_display(settings: MovieSettings, display: SceneDisplay, bits: int) -> MovieSettings:
    """A movie for an sRGB display keeps the settings that every release understands."""
    if (tags := display.tags) is None:
        raise UnknownMovieColors
    if tags == BT709_TAGS:
        return settings
    return replace(
        settings,
        tags=replace(tags, is_full_range=tags.is_full_range and settings.records_range),
        bits=bits if bits in ENCODERS[settings.codec].depths else 0,
        white_nits=display.movie_white,
        mastering=display.mastering,
    )


def _differences(settings: MovieSettings, display: SceneDisplay, bits: int) -> Iterator[str]:
    """Yield a note for each way in which the picture is stored otherwise than in Blender's movie."""
    title = ENCODERS[settings.codec].title
    if settings.deep and settings.codec is VideoCodec.VP9:
        yield "the movie has 8 bits a channel, the most for VP9 on the farm"
    elif bits == 12 and not settings.bits and settings.codec in (VideoCodec.H265, VideoCodec.AV1):
        yield f"the movie has 10 bits a channel, because the farm has no 12-bit {title} for this display"
    if settings.tags and settings.tags != display.tags:
        yield (
            f"the movie has the narrow range, because {title} cannot state another one here. "
            "Blender writes the full range, which players then show with too much contrast"
        )
    if display.frame_display:
        yield f"the frames are written for {display.frame_display}, because Blender's HLG images clip the movie's highlights"
    elif display.movie_white and display.space == "hlg":
        yield (
            "the movie's highlights are clipped at about 500 nits, as in Blender's HLG images. To keep them, use "
            "a PQ display, or a gamma of 1 and no File Output nodes"
        )


def movie_settings(facts: Any) -> MovieSettings:
    """Translate the result of `inside.movie.describe`. Raises ObsoleteMovie and UnsupportedMovie."""
    if facts["file_format"] != "FFMPEG":
        raise ObsoleteMovie
    container, codec = _CONTAINERS.get(facts["format"]), _VIDEO_CODECS.get(facts["codec"])
    profile = _PRORES_PROFILES.get(facts["ffmpeg_prores_profile"], 3)
    if codec is VideoCodec.PRORES and profile >= 4:
        codec = VideoCodec.PRORES_4444
    if codec is None or container is None or container not in ENCODERS[codec].containers:
        # Blender has no name for a value that it has dropped, or that a later version has added.
        raise UnsupportedMovie(
            codec=facts["codec"] or "an unknown codec", container=facts["format"] or "that the file names"
        )
    quality = facts["constant_rate_factor"]
    crf = facts["custom_constant_rate_factor"] if quality == "CUSTOM" else _CRF.get(quality, 23)
    lossless = quality == "NONE" and facts["use_lossless_output"]
    audio = AudioCodec.__members__.get(facts["audio_codec"], AudioCodec.OPUS)
    return MovieSettings(
        container,
        codec,
        crf=0 if lossless else crf,
        video_kbps=facts["video_bitrate"] if quality == "NONE" and not lossless else 0,
        speed=_SPEEDS.get(facts["ffmpeg_preset"], EncoderSpeed.MEDIUM),
        keyframe_interval=max(facts["gopsize"], 1),
        prores_profile=profile,
        deep=facts["deep"],
        alpha=facts["alpha"],
        audio=audio if audio in AUDIO_CODECS[container] else AUDIO_CODECS[container][0],
        audio_kbps=facts["audio_bitrate"],
        sample_rate=facts["audio_mixrate"],
        volume=facts["audio_volume"],
    ).at_rate(exact_rate(facts["rate"]))
