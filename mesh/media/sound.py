"""Checks a sound file, and encodes it as a movie's sound track.

Sound is never encoded in segments. Lossy encoders pad the start and the end of what they encode, so joined pieces would
click and drift.
"""

from __future__ import annotations

from collections.abc import Generator
from fractions import Fraction
from itertools import chain
from pathlib import Path
from typing import Any

import av
import numpy as np
from av.audio.stream import AudioStream
from av.container import OutputContainer
from numpy.typing import NDArray

from mesh.media.codecs import AudioCodec
from mesh.media.errors import UnusableSound, WrongSoundLength
from mesh.media.probing import open_media
from mesh.media.settings import MovieSettings

_CODEC_PADDING = Fraction(1, 20)
"""The seconds of silence that an MP3 or AAC file may have in addition to its sound."""
_LAYOUTS = ("mono", "stereo", "3.0", "4.0", "5.0", "5.1", "6.1", "7.1")
_MAX_CHANNELS = {AudioCodec.MP2: 2, AudioCodec.MP3: 2, AudioCodec.AC3: 6}
_MAX_KBPS = {AudioCodec.MP2: 384, AudioCodec.MP3: 320, AudioCodec.AC3: 640}


def check_sound(path: Path, frames: int, settings: MovieSettings) -> None:
    """Raise an error unless the file holds sound that is as long as the movie, to within about one frame."""
    sound = sum(Fraction(block.samples, block.sample_rate) for block in decode_sound(path))
    movie = frames / settings.rate
    if abs(sound - movie) > max(1 / settings.rate, _CODEC_PADDING):
        raise WrongSoundLength(
            path=path, sound=float(sound), frames=frames, rate=float(settings.rate), movie=float(movie)
        )


def decode_sound(path: Path) -> Generator[av.AudioFrame, None, None]:
    """Yield a file's first sound track. Raises UnusableSound."""
    if not path.is_file():
        raise UnusableSound(path=path, reason="it is not a file" if path.exists() else "it does not exist")
    try:
        with open_media(path) as file:
            if not file.streams.audio:
                raise UnusableSound(path=path, reason="it has no sound track")
            if file.streams.audio[0].codec_context.channels > len(_LAYOUTS):
                raise UnusableSound(path=path, reason=f"it has more than {len(_LAYOUTS)} channels")
            yield from file.decode(audio=0)
    except av.FFmpegError as error:
        raise UnusableSound(path=path, reason="it is damaged, or its format is not supported") from error


class SoundTrack:
    """Encodes a sound file in step with the video, so that the muxer never has to buffer either of them."""

    def __init__(self, path: Path, movie: OutputContainer, frames: int, settings: MovieSettings) -> None:
        self._movie, self._source = movie, decode_sound(path)
        first = next(self._source, None)
        if first is None:
            raise UnusableSound(path=path, reason="it is empty")
        codec = settings.audio
        self._channels = min(first.layout.nb_channels, _MAX_CHANNELS.get(codec, len(_LAYOUTS)))
        self._layout = _LAYOUTS[self._channels - 1]
        rates = av.Codec(codec.value, "w").audio_rates
        self._rate = settings.sample_rate if not rates or settings.sample_rate in rates else 48_000
        stream = movie.add_stream(codec.value, self._rate, layout=self._layout)
        assert isinstance(stream, AudioStream)
        kbps = settings.audio_kbps or 96 * self._channels
        stream.codec_context.bit_rate = 1000 * min(kbps, _MAX_KBPS.get(codec, 256 * self._channels))
        self._stream = stream
        self._written, self._total = 0, round(frames / settings.rate * self._rate)
        resampler = av.AudioResampler("fltp", self._layout, self._rate)
        self._blocks = (
            block.to_ndarray() * np.float32(settings.volume)
            for decoded in chain([first], self._source, [None])
            for block in resampler.resample(decoded)
        )

    def write_until(self, seconds: Fraction) -> None:
        """Encode the sound up to this time. It is cut, or padded with silence, to end with the last frame."""
        while self._written < self._total and self._written < seconds * self._rate:
            samples = next(self._blocks, None)
            if samples is None:
                samples = np.zeros((self._channels, 1024), np.float32)
            kept: NDArray[Any] = np.ascontiguousarray(samples[:, : self._total - self._written])
            block = av.AudioFrame.from_ndarray(kept, "fltp", self._layout)
            block.sample_rate, block.time_base, block.pts = self._rate, Fraction(1, self._rate), self._written
            self._written += block.samples
            self._movie.mux(self._stream.encode(block))

    def finish(self) -> None:
        self._movie.mux(self._stream.encode(None))
        self._source.close()
