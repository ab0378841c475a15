"""Writes small packages without a farm."""

from dataclasses import dataclass
from fractions import Fraction

import numpy as np

from mesh.media.frames import SourceImage
from mesh.media.settings import ViewTransform
from mesh.packages.encoding.frames import FrameEncoder
from mesh.packages.frame_format import FrameFormat
from mesh.packages.reading.package import read_package
from mesh.packages.settings import PackageMetadata, PlannedSound
from mesh.packages.writing.original import Original
from mesh.packages.writing.package import PackagePlan, write_package


def noise(seed, size=(32, 32)):
    """Return 16-bit RGB pixels."""
    return np.random.default_rng(seed).integers(0, 65536, (size[1], size[0], 3), np.uint16)


def pcm(samples):
    """Return 24-bit little-endian bytes for integers of the shape (samples, channels)."""
    return samples.astype("<i4").view(np.uint8).reshape(-1, 4)[:, :3].tobytes()


def hiss(seed, count, channels):
    return np.random.default_rng(seed).integers(-(1 << 23), 1 << 23, (count, channels))


@dataclass
class Packager:
    format: FrameFormat

    @classmethod
    def of(cls, settings, size=(32, 32), rate=24):
        return cls(settings.frame_format(size, Fraction(rate)))

    def encode(self, pixels):
        return FrameEncoder(self.format).encode(SourceImage("test", pixels, ViewTransform()))

    def write(self, folder, frames, *, reels=None, sounds=(), earlier=(), metadata=None):
        """`frames` are codestreams, `sounds` are arrays of samples, and `earlier` has the latest original first."""
        tracks = tuple(PlannedSound(one.shape[1], "en") for one in sounds)
        plan = PackagePlan(self.format, metadata or PackageMetadata("Test"), reels or (len(frames),), tracks)
        original = Original(read_package(earlier[0], earlier[1:])) if earlier else None
        return write_package(folder, plan, frames, [[pcm(one)] for one in sounds], original)
