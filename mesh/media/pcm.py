"""Reads any sound file as PCM of 24 bits, for the track files of a package."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from fractions import Fraction
from itertools import chain
from pathlib import Path

import av
import numpy as np
from numpy.typing import NDArray

from mesh.media.errors import UnusableSound
from mesh.media.sound import decode_sound

_CENTRE = 2
_SILENT_SAMPLES = 1 << 14


def sound_channels(path: Path) -> int:
    """Raises UnusableSound."""
    with closing(decode_sound(path)) as blocks:
        first = next(blocks, None)
    if first is None:
        raise UnusableSound(path=path, reason="it is empty")
    return first.layout.nb_channels


def pcm_samples(
    path: Path,
    channels: int,
    rate: int,
    count: int,
    start: Fraction | None = None,
    speed: Fraction = Fraction(1),
) -> Iterator[bytes]:
    """Yield exactly `count` interleaved little-endian samples. The sound is cut, or padded with silence.

    `channels` is 2 or 6, and at least as many as the file has. Nothing is mixed: stereo goes to the left and right channels
    of 5.1, and mono to its centre. `start` is a time in the file, in seconds. By default it is that of the first sample.
    `speed` plays the sound faster or slower, which also changes its pitch.
    """
    for block in _blocks(path, channels, rate, start, speed):
        kept = block[:count]
        count -= len(kept)
        yield kept.view(np.uint8).reshape(-1, 4)[:, 1:].tobytes()
        if not count:
            return


def _blocks(
    path: Path, channels: int, rate: int, start: Fraction | None, speed: Fraction
) -> Iterator[NDArray[np.int32]]:
    """Yield the sound from `start` on, followed by endless silence."""
    silence = np.zeros((_SILENT_SAMPLES, channels), "<i4")
    with closing(decode_sound(path)) as decoded:
        first = next(decoded)
        skipped = 0 if start is None or first.time is None else round((start - first.time) / speed * rate)
        for early in range(-skipped, 0, -_SILENT_SAMPLES):
            yield silence[:early]
        resampler = av.AudioResampler("s32", rate=rate)
        for frame in chain([first], decoded, [None]):
            if frame is not None:
                frame.sample_rate = round(frame.sample_rate * speed)
            try:
                converted = resampler.resample(frame)
            except ValueError as error:
                raise UnusableSound(path=path, reason="its format changes midway") from error
            for block in converted:
                yield _placed(block.to_ndarray().reshape(block.samples, -1)[max(skipped, 0) :], channels)
                skipped -= block.samples
    while True:
        yield silence


def _placed(samples: NDArray[np.generic], channels: int) -> NDArray[np.int32]:
    placed = np.zeros((len(samples), channels), "<i4")
    if samples.shape[1] > 1:
        placed[:, : samples.shape[1]] = samples
    elif channels == 2:
        placed[:] = samples
    else:
        placed[:, _CENTRE] = samples[:, 0]
    return placed
