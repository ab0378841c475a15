"""The pictures of a live session, and the encoding of the bands in which they travel."""

from __future__ import annotations

import zlib

import numpy as np
from numpy.typing import NDArray

from mesh.lazy.dataclasses import dataclass
from mesh.model.live_status import MAX_VIEW_PIXELS, MAX_VIEW_SAMPLES
from mesh.model.samples import SampleSet
from mesh.sums.sums import RGBA, Sums
from mesh.wire.live import MAX_BAND, BandFormat, LiveId, PictureLabel, PictureRole

Values = NDArray[np.float32]

_GUIDES = tuple(f"guide{number}" for number in range(6))
"""The planes that only the denoiser reads."""
_MAX_HALF = 65504.0
MAX_VALUE = 1e20
"""Low enough that no sum of samples overflows."""


def live_sums(samples: SampleSet, values: Values) -> Sums:
    """Return sums in the form that this package merges. The epoch stands for the frame and the total."""
    planes = RGBA if len(values) == len(RGBA) else (*RGBA, *_GUIDES)
    return Sums(0, MAX_VIEW_SAMPLES, samples, planes, values)


@dataclass(frozen=True, slots=True, eq=False)
class LivePicture:
    session: LiveId
    epoch: int
    role: PictureRole
    sums: Sums

    @property
    def label(self) -> PictureLabel:
        guides = len(self.sums.planes) > len(RGBA)
        return PictureLabel(self.session, self.epoch, self.role, *self.sums.size, guides, self.sums.samples)


def shape_of(label: PictureLabel) -> tuple[int, int, int]:
    return len(RGBA) + label.guides * len(_GUIDES), label.height, label.width


def is_valid_label(label: PictureLabel) -> bool:
    """Check what the bounds of a label's fields cannot express."""
    samples = label.samples
    has_samples = samples.valid and samples.count > 0 and samples.runs[-1][1] <= MAX_VIEW_SAMPLES
    return has_samples and label.width * label.height <= MAX_VIEW_PIXELS


def value_bytes(form: BandFormat) -> int:
    """Return the size of one value before compression."""
    return 4 if form is BandFormat.FLOAT else 2


def encode_band(sums: Sums, start: int, stop: int, form: BandFormat) -> bytes:
    """Encode averages rather than sums, because those stay within the range of 16-bit floats."""
    means = sums.values.reshape(-1)[start:stop] / np.float32(sums.count)
    if form is BandFormat.FLOAT:
        return bytes(means.astype("<f4").tobytes())
    halves = np.clip(means, -_MAX_HALF, _MAX_HALF).astype("<f2")
    if form is BandFormat.HALF:
        return bytes(halves.tobytes())
    return zlib.compress(halves.view(np.uint8).reshape(-1, 2).T.tobytes(), 1)


def decode_band(data: bytes, form: BandFormat, samples: int) -> Values | None:
    """Return the finite sums in a band, or None if it is empty or damaged."""
    if form is BandFormat.PACKED:
        try:
            data = zlib.decompressobj().decompress(data, MAX_BAND)
        except zlib.error:
            return None
    if not data or len(data) % value_bytes(form):
        return None
    if form is BandFormat.PACKED:
        data = np.frombuffer(data, np.uint8).reshape(2, -1).T.tobytes()
    with np.errstate(invalid="ignore"):  # for signalling NaNs
        values = np.frombuffer(data, f"<f{value_bytes(form)}").astype(np.float32)
    values[np.isnan(values)] = 0
    np.clip(values, -MAX_VALUE, MAX_VALUE, out=values)
    values *= np.float32(samples)
    return values
