"""Chooses and checks the sound tracks of a package."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import partial
from itertools import repeat
from pathlib import Path
from typing import TYPE_CHECKING

from mesh.errors import MeshError
from mesh.jobs.kinds.movie.sources import FrameSource
from mesh.jobs.kinds.package.request import PackageRequest
from mesh.media.codecs import HOW_TO_INSTALL, codec_version
from mesh.media.errors import UnusableSound
from mesh.media.settings import MovieSettings
from mesh.packages.errors import BadPackageRequest
from mesh.packages.frame_format import FrameFormat
from mesh.packages.settings import PlannedSound
from mesh.packages.standards import SAMPLE_RATE
from mesh.packages.writing.original import Original

if TYPE_CHECKING:
    from mesh.media.movie_frames import MovieTimeline

_STEREO, _SURROUND = 2, 6
_MAX_TRACKS = 32
_MAX_SPEED_CHANGE = Fraction(1, 1000)
"""From 23.976 to 24 frames per second, which is inaudible."""
_LANGUAGE = re.compile(r"[A-Za-z]{2,3}(-[A-Za-z0-9]{1,8}){0,4}")


class NoPyAv(MeshError):
    """{file} cannot be read, because this machine has no PyAV. {remedy}"""

    kind = "NoPyAv"


def require_pyav(file: Path) -> None:
    if not codec_version():
        raise NoPyAv(file=file, remedy=HOW_TO_INSTALL)


def _silence() -> Iterable[bytes]:
    return repeat(bytes(1 << 16))


@dataclass(frozen=True, slots=True)
class SoundSource:
    track: PlannedSound
    samples: Callable[[], Iterable[bytes]] = _silence

    @property
    def is_silent(self) -> bool:
        return self.samples is _silence


SoundReader = Callable[[Path, int, Fraction, int | None, Sequence[PlannedSound]], SoundSource]
"""Checks a sound file for so many frames at a rate. The last two arguments are those of `_checked_track`."""


def read_sound_here(
    path: Path, frames: int, rate: Fraction, channels: int | None, earlier: Sequence[PlannedSound]
) -> SoundSource:
    """The `SoundReader` of a process that may open the file."""
    return _from_file(path, _checked_track(path, frames, rate, channels, earlier), frames / rate)


def _from_file(
    path: Path,
    track: PlannedSound,
    seconds: Fraction,
    start: Fraction | None = None,
    speed: Fraction = Fraction(1),
) -> SoundSource:
    from mesh.media.pcm import pcm_samples

    samples = round(seconds * SAMPLE_RATE)
    return SoundSource(track, partial(pcm_samples, path, track.channels, SAMPLE_RATE, samples, start, speed))


def plan_sounds(
    request: PackageRequest,
    source: FrameSource,
    movie: MovieTimeline | None,
    frames: FrameFormat,
    original: Original | None,
    read_sound: SoundReader = read_sound_here,
) -> tuple[SoundSource, ...]:
    """Use the first of these that exists: the request's files, the movie's sound, and the original's sound."""
    if request.channels not in (None, _STEREO, _SURROUND):
        raise BadPackageRequest(reason=f"its sound must have 2 or 6 channels, not {request.channels}")
    if len(request.sounds) > (_MAX_TRACKS if frames.is_imf else 1):
        limit = (
            f"at most {_MAX_TRACKS} sound tracks are supported"
            if frames.is_imf
            else "a DCP has one sound track"
        )
        raise BadPackageRequest(reason=f"{limit}. Put all channels of a track into one --sound file")
    count, earlier = len(source.frames), original.sounds if original else ()
    if request.sounds:
        sounds = [
            read_sound(path, count, frames.rate, request.channels, earlier[number : number + 1])
            for number, path in enumerate(request.sounds)
        ]
    elif movie is not None and movie.has_sound:
        speed = frames.rate / movie.rate
        if abs(speed - 1) > _MAX_SPEED_CHANGE:
            raise BadPackageRequest(
                reason=f"the movie's sound would change its pitch at {float(frames.rate):.5g} fps. "
                "Add --sound with a file that was conformed to that rate"
            )
        start = movie.start + (source.frames[0] - 1) / movie.rate
        path = source.files[0].local
        track = _checked_track(path, movie.frames, movie.rate, request.channels, earlier[:1])
        sounds = [_from_file(path, track, count / frames.rate, start, speed)]
    elif original is not None:
        if request.channels is not None and any(one.channels != request.channels for one in earlier):
            raise BadPackageRequest(reason="--channels cannot change the sound of the original. Add --sound")
        sounds = [_kept(original, number, count) for number in range(len(earlier))]
    else:  # some cinema servers refuse a reel without sound
        sounds = [] if frames.is_imf else [SoundSource(PlannedSound(request.channels or _SURROUND))]
    return _with_languages(sounds, request.languages)


def _checked_track(
    path: Path, frames: int, rate: Fraction, channels: int | None, earlier: Sequence[PlannedSound]
) -> PlannedSound:
    """`earlier` has the original's track in the same place, if there is one. It supplies the defaults."""
    require_pyav(path)
    from mesh.media.pcm import sound_channels
    from mesh.media.sound import check_sound

    found = sound_channels(path)
    if found not in (1, _STEREO, _SURROUND):
        raise UnusableSound(
            path=path, reason=f"it has {found} channels, but a package takes mono, stereo or 5.1"
        )
    if channels is not None and found > channels:
        reason = f"{path} is 5.1, and is not mixed down. Leave out --channels, or export the sound as stereo"
        raise BadPackageRequest(reason=reason)
    check_sound(path, frames, MovieSettings().at_rate(rate))
    default = earlier[0] if earlier else PlannedSound(_STEREO)
    return replace(default, channels=channels or max(found, default.channels))


def _kept(original: Original, number: int, count: int) -> SoundSource:
    if count == sum(original.reels):
        return SoundSource(original.sounds[number], partial(original.samples, number))
    if any(piece.strip(b"\0") for piece in original.samples(number)):
        raise BadPackageRequest(
            reason=f"it has {count} frames, but the sound of its original lasts {sum(original.reels)}. "
            "Add --sound with a file of the new length"
        )
    return SoundSource(original.sounds[number])


def _with_languages(sounds: Sequence[SoundSource], languages: Sequence[str]) -> tuple[SoundSource, ...]:
    if bad := [one for one in languages if not _LANGUAGE.fullmatch(one)]:
        raise BadPackageRequest(reason=f"{bad[0]!r} is not a language tag. Write --language like en or pt-BR")
    if not languages:
        return tuple(sounds)
    if not sounds or len(languages) not in (1, len(sounds)):
        reason = "the languages do not match the sound tracks. Give --language once, or once for each --sound"
        raise BadPackageRequest(reason=reason)
    return tuple(
        replace(sound, track=replace(sound.track, language=languages[number % len(languages)]))
        for number, sound in enumerate(sounds)
    )
