"""Describes the sound tracks of a file: their tags, their length, and what each channel sounds like."""

from __future__ import annotations

import math
from collections.abc import Iterator
from contextlib import contextmanager
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
from av.audio.stream import AudioStream
from av.container import InputContainer
from av.stream import Discard, Disposition
from numpy.typing import NDArray

from mesh.media.errors import UnusableSound
from mesh.media.probing import open_media, picture_track
from mesh.media.sound.plans import MAX_CHANNELS
from mesh.media.sound.tracks import SourceChannel, SourceTrack

Samples = NDArray[np.float32]
"""One row for each channel. Full scale is 1."""

_BASS_HERTZ = 150
_MAX_DRIFT = 0.03
"""Timestamps are rounded and may jitter, so sound stays in one piece until it is this many seconds out of place."""
_MAX_OVERLAP = 1
"""If the timestamps go back by more seconds, their clock has restarted."""
_DELAYS = {"aac": (1024, 2048, 2112), "ac3": (256,), "eac3": (256,), "mp3": (1105,)}
"""The samples that encoders put first, by the format of a bare stream. Those of AAC are FFmpeg's, Fraunhofer's and Apple's."""


@contextmanager
def open_sound(path: Path) -> Iterator[InputContainer]:
    """Raises UnusableSound, also for what goes wrong while the file is read."""
    if not path.is_file():
        raise UnusableSound(path=path, reason="it is not a file" if path.exists() else "it does not exist")
    try:
        with open_media(path) as file:
            if not file.streams.audio:
                raise UnusableSound(path=path, reason="it has no sound track")
            yield file
    except av.FFmpegError as error:
        raise UnusableSound(path=path, reason="it is damaged, or its format is not supported") from error


def decoded(file: InputContainer, streams: list[AudioStream]) -> Iterator[tuple[int, int, av.AudioFrame]]:
    """Yield the frames of these streams, each after its stream's index and its gap. The file's other data is not read.

    The gap is the number of samples that are missing before the frame, if it is to stay in sync with the file's picture.
    It is negative if the frame overlaps earlier ones, as it does in clips that were joined without encoding.
    """
    has_picture = any(not one.disposition & Disposition.attached_pic for one in file.streams.video)
    ends: dict[int, float] = {}
    wanted = {one.index for one in streams}
    for other in file.streams:
        if other.index not in wanted:
            other.discard = Discard.all
    for packet in file.demux(streams):
        for frame in packet.decode():
            assert isinstance(frame, av.AudioFrame)
            index, gap = packet.stream.index, 0
            if has_picture and frame.time is not None:
                drift = frame.time - ends.setdefault(index, frame.time)
                if abs(drift) > _MAX_DRIFT:
                    gap = round(drift * frame.sample_rate) if drift > -_MAX_OVERLAP else 0
                    ends[index] = frame.time
            if index in ends:
                ends[index] += frame.samples / frame.sample_rate
            yield index, gap, frame


def samples_of(frame: av.AudioFrame) -> Samples:
    """FFmpeg's own conversion would also rearrange the channels by their tags."""
    stored = frame.to_ndarray()
    values = (stored if frame.format.is_planar else stored.reshape(frame.samples, -1).T).astype(np.float32)
    if stored.dtype.kind == "f":
        return np.nan_to_num(values, copy=False, posinf=1, neginf=-1)
    half = np.float32(2.0 ** (8 * stored.itemsize - 1))
    return (values - half if stored.dtype.kind == "u" else values) / half


def probe_tracks(path: Path, number: int, origin: Fraction | None = None) -> list[SourceTrack]:
    """Decode all the sound of the file that has this `number` in its request. Raises UnusableSound.

    `origin` is the time of the first frame of its picture. The default is what the file states.
    """
    with open_sound(path) as file:
        streams = list(file.streams.audio)
        # A phone adds a track of spatial sound that FFmpeg cannot decode.
        readable = [one for one in streams if one.codec_context is not None]  # type: ignore[redundant-expr]
        if not readable or readable[0] is not streams[0]:
            raise UnusableSound(path=path, reason="its codec is not supported")
        if sum(one.codec_context.channels for one in readable) > MAX_CHANNELS:
            raise UnusableSound(path=path, reason=f"it has more than {MAX_CHANNELS} channels")
        meters: dict[int, _Meter] = {}
        for index, gap, frame in decoded(file, readable):
            if index not in meters:
                meters[index] = _Meter(frame)
            if not meters[index].add(frame, gap):
                raise UnusableSound(path=path, reason="its format changes midway")
        if streams[0].index not in meters:
            raise UnusableSound(path=path, reason="it is empty")
        if origin is None:
            origin = _picture_start(file, default=min(one.start for one in meters.values()))
        return [
            SourceTrack(
                number,
                place,
                _title(stream),
                "" if stream.language in (None, "und") else str(stream.language),
                meter.channels(is_lossy=not stream.codec_context.codec.lossless),
                meter.start - origin,
                Fraction(meter.count, meter.rate),
                # An MP3 file may state its delay, and FFmpeg has then removed it.
                tuple(
                    Fraction(one, meter.rate) for one in _DELAYS.get(file.format.name, ()) if not meter.start
                ),
                meter.has_gaps,
            )
            for place, stream in enumerate(streams)
            if (meter := meters.get(stream.index))
        ]


def _picture_start(file: InputContainer, default: Fraction) -> Fraction:
    if file.streams.video:
        video = picture_track(file)
        if (
            not video.disposition & Disposition.attached_pic
            and video.start_time is not None
            and video.time_base
        ):
            return video.start_time * video.time_base
    return default


def _title(stream: AudioStream) -> str:
    tags = {key.lower(): value for key, value in stream.metadata.items()}
    return next((tags[key] for key in ("title", "name", "track_name", "handler_name") if key in tags), "")


class _Meter:
    def __init__(self, first: av.AudioFrame) -> None:
        self.rate, self.count, self.has_gaps = first.sample_rate, 0, False
        self.start = first.pts * first.time_base if first.pts and first.time_base else Fraction()
        self._tags = ["" if one.name in ("NONE", "UNK") else one.name for one in first.layout.channels]
        self._peak, self._energy, self._slope = np.zeros((3, len(self._tags)))

    def add(self, frame: av.AudioFrame, gap: int) -> bool:
        """Return False if the frame has another format than the first."""
        if (frame.sample_rate, frame.layout.nb_channels) != (self.rate, len(self._tags)):
            return False
        values = np.ascontiguousarray(samples_of(frame), np.float64)
        steps = np.diff(values)
        self.count += gap + frame.samples
        self.has_gaps |= gap != 0
        self._peak = np.maximum(self._peak, np.abs(values).max(axis=1, initial=0))
        self._energy += np.square(values).sum(axis=1)
        self._slope += np.square(steps).sum(axis=1)
        return True

    def channels(self, *, is_lossy: bool) -> tuple[SourceChannel, ...]:
        # A lossy decoder overshoots a mix that was limited to full scale, and every player clips that.
        peaks = np.minimum(self._peak, 1) if is_lossy else self._peak
        # From one sample to the next, a tone changes in proportion to its frequency.
        is_low = self._slope < self._energy * (math.tau * _BASS_HERTZ / self.rate) ** 2
        return tuple(
            SourceChannel(tag, float(peak), bool(low))
            for tag, peak, low in zip(self._tags, peaks, is_low, strict=True)
        )
