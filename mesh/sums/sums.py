"""Per-pixel sums of a set of samples, and how they are merged."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import reduce
from typing import Any

import numpy as np
from numpy.typing import NDArray

from mesh.errors import MeshError
from mesh.lazy.dataclasses import dataclass
from mesh.model.samples import SampleSet

RGBA = ("R", "G", "B", "A")
FIXED_ONE = 1 << 24
"""The integer that stands for 1.0 in fixed-point sums."""

_LARGEST = 1e30
"""Averages are clamped to this, so that sums and their encoding stay finite."""


class BadSums(MeshError):
    """The sums of some samples cannot be used: {reason}. These samples must be rendered again."""

    kind = "BadSums"


@dataclass(frozen=True, slots=True, eq=False)
class Sums:
    """The sums of `samples` for every pixel of a frame. The arrays are shared, so never write to them."""

    frame: int
    total: int
    """The number of samples that the sample pattern was made for."""
    samples: SampleSet
    planes: tuple[str, ...]
    """Channel names. The first four are `RGBA`: linear light with premultiplied alpha."""
    values: NDArray[Any]
    """(planes, height, width), top row first. Either floating point, or int64 in fixed point, which merges exactly."""
    exposure: float | None = None
    """The metered exposure in stops, if the engine meters."""
    control: NDArray[np.float32] | None = None
    """The RGB sums of `control_count` of the samples, which `mesh.sums.noise` compares with the others."""
    control_count: int = 0

    @classmethod
    def of_mean(
        cls, frame: int, total: int, start: int, stop: int, planes: Sequence[str], pixels: NDArray[Any]
    ) -> Sums:
        """Make sums from the average (height, width, planes) of samples `start` to `stop`. NaN counts as 0."""
        values = np.array(pixels.transpose(2, 0, 1), np.float64, order="C")
        values[np.isnan(values)] = 0.0
        np.clip(values, -_LARGEST, _LARGEST, out=values)
        values *= stop - start
        return cls(frame, total, SampleSet.of(start, stop), tuple(planes), values)

    @property
    def count(self) -> int:
        return self.samples.count

    @property
    def size(self) -> tuple[int, int]:
        """Width and height."""
        return self.values.shape[2], self.values.shape[1]

    @property
    def one(self) -> int:
        """The value that stands for 1.0."""
        return FIXED_ONE if self.values.dtype.kind == "i" else 1

    def mean(self, planes: Sequence[str] = RGBA) -> NDArray[np.float32]:
        """Return the average of some planes as a picture (height, width, planes)."""
        picture = np.empty((*self.values.shape[1:], len(planes)), np.float32)
        for column, name in enumerate(planes):
            picture[:, :, column] = self.values[self.planes.index(name)] / (self.one * self.count)
        return picture

    def only(self, planes: Sequence[str]) -> Sums:
        """Return the sums of some of the planes, which must begin with `RGBA`."""
        values = self.values[[self.planes.index(name) for name in planes]]
        return replace(self, planes=tuple(planes), values=values)


def merge(first: Sums, *others: Sums) -> Sums:
    """Add sums of disjoint samples of one picture, in any order. Raises BadSums.

    Fixed-point results do not depend on the order. Floating-point results differ by rounding only.
    """
    return reduce(_add, others, first)


def _add(a: Sums, b: Sums) -> Sums:
    """Add two sums. Raises BadSums if they belong to different pictures or share a sample."""
    if _picture_of(a) != _picture_of(b):
        raise BadSums(reason="they belong to different pictures")
    if a.samples.overlaps(b.samples):
        raise BadSums(reason="a sample would be counted twice")
    controls = [sums.control for sums in (a, b) if sums.control is not None]
    return replace(
        a,
        samples=a.samples | b.samples,
        values=a.values + b.values,
        exposure=b.exposure if a.exposure is None else a.exposure,
        control=reduce(np.add, controls) if controls else None,
        control_count=a.control_count + b.control_count,
    )


def _picture_of(sums: Sums) -> tuple[object, ...]:
    return sums.frame, sums.total, sums.planes, sums.size, sums.one
