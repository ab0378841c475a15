"""Renders noise whose samples are summed in random order, so that rounding differs between runs. Imports
numpy."""

from __future__ import annotations

import numpy as np

from mesh.engines.contract import Control, GivenUp, Scene, Session
from mesh.engines.rounding.options import PLANES, Options
from mesh.model.units import Grid, Unit
from mesh.render.pixels import Payload, Pixels

_UNDECIDED = 1024
"""In about one of this many pixels, the last bits of the sum cause a large change in brightness."""


def picture(options: Options, grid: Grid, frame: int, bucket: int, order: np.random.Generator) -> Pixels:
    """Return a bucket's pixels (height, width, planes). Only `order` can make two renders of a bucket
    differ."""
    rect = grid.rect(bucket)
    noise = np.random.default_rng((options.seed, frame, bucket))
    shape = (rect.height, rect.width, len(PLANES))
    shown = noise.random(shape, np.float32)
    samples = shown * noise.standard_exponential((options.samples, *shape), np.float32)
    total = np.zeros(shape, np.float32)
    for sample in order.permutation(options.samples):
        total += samples[sample]
    total[total[..., 0].view(np.uint32) % _UNDECIDED == 0] *= 4
    return total / np.float32(options.samples)


class RoundingSession(Session):
    def __init__(self, scene: Scene[Options]) -> None:
        self._options, self._grid = scene.options, scene.picture.grid
        self._order = np.random.default_rng()

    def render(self, unit: Unit, control: Control) -> Payload:
        buckets: list[Pixels] = []
        while unit.start + len(buckets) < min(unit.stop, control.limit()):
            buckets.append(
                picture(self._options, self._grid, unit.frame, unit.start + len(buckets), self._order)
            )
            control.progress(len(buckets) / unit.size)
        if not buckets:
            raise GivenUp
        covered = Unit(unit.frame, unit.start, unit.start + len(buckets))
        return Payload(covered, self._grid, PLANES, tuple(buckets))
