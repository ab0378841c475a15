"""Encodes a mix as a movie's sound track.

Sound is never encoded in segments. Lossy encoders pad the start and the end of what they encode, so joined pieces would
click and drift.
"""

from __future__ import annotations

from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
from av.audio.stream import AudioStream
from av.container import OutputContainer

from mesh.media.codecs import AudioCodec
from mesh.media.settings import MovieSettings
from mesh.media.sound.plans import SoundMix
from mesh.media.sound.reading import mixed_samples
from mesh.media.sound.speakers import SoundLayout

_WIDE = [one for one in SoundLayout if len(one.speakers) > 2]
_SUBSTITUTES = {
    AudioCodec.MP2: dict.fromkeys(_WIDE, SoundLayout.STEREO),
    AudioCodec.MP3: dict.fromkeys(_WIDE, SoundLayout.STEREO),
    AudioCodec.AC3: dict.fromkeys((SoundLayout.SIX_ONE, SoundLayout.SEVEN_ONE), SoundLayout.SURROUND),
    # The FFmpeg of PyAV 18 writes a 6.1 whose speakers no decoder can name.
    AudioCodec.AAC: {SoundLayout.SIX_ONE: SoundLayout.SEVEN_ONE},
    # Opus has no 4.0, and its 5.0 and 6.1 come out of FFmpeg with their channels swapped.
    AudioCodec.OPUS: {
        SoundLayout.FOUR: SoundLayout.SURROUND,
        SoundLayout.FIVE: SoundLayout.SURROUND,
        SoundLayout.SIX_ONE: SoundLayout.SEVEN_ONE,
    },
}
"""The layouts that a codec cannot hold, and those that FFmpeg mixes them into."""
_MAX_KBPS = {AudioCodec.MP2: 384, AudioCodec.MP3: 320, AudioCodec.AC3: 640}


class SoundTrack:
    """Encodes a mix in step with the video, so that the muxer never has to buffer either of them."""

    def __init__(
        self,
        files: Sequence[Path],
        mix: SoundMix,
        movie: OutputContainer,
        frames: int,
        settings: MovieSettings,
    ) -> None:
        codec = settings.audio
        layout = _SUBSTITUTES.get(codec, {}).get(mix.layout, mix.layout)
        rates, channels = av.Codec(codec.value, "w").audio_rates, len(layout.speakers)
        self._rate = settings.sample_rate if not rates or settings.sample_rate in rates else 48_000
        stream = movie.add_stream(codec.value, self._rate, layout=layout.value)
        assert isinstance(stream, AudioStream)
        kbps = settings.audio_kbps or 96 * channels
        stream.codec_context.bit_rate = 1000 * min(kbps, _MAX_KBPS.get(codec, 256 * channels))
        self._movie, self._stream, self._layout, self._volume = movie, stream, mix.layout, settings.volume
        self._written, self._total = 0, round(frames / settings.rate * self._rate)
        self._source = mixed_samples(files, mix, self._rate, self._total)

    def write_until(self, seconds: Fraction) -> None:
        """Encode the sound up to this time. It ends with the last frame."""
        while self._written < self._total and self._written < seconds * self._rate:
            samples = np.ascontiguousarray(next(self._source) * np.float32(self._volume))
            block = av.AudioFrame.from_ndarray(samples, "fltp", self._layout.value)
            block.sample_rate, block.time_base, block.pts = self._rate, Fraction(1, self._rate), self._written
            self._written += block.samples
            self._movie.mux(self._stream.encode(block))

    def finish(self) -> None:
        self._movie.mux(self._stream.encode(None))
        self._source.close()
