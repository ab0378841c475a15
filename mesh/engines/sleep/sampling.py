"""The sleep engine's sums and live views, whose values show which samples, view and deltas went into them.

In a still, R is uniform noise, G a hash of the sample's number, and B that number. Finishing fails unless the values
are exactly those of the samples that the sums list.

In a live view, R is the camera's x, G the frame plus all numbers of the other deltas, and B the sample's number, or
-1 after denoising.
"""

from __future__ import annotations

from dataclasses import replace
from zlib import crc32

import numpy as np

from mesh.engines.contract import File, Files
from mesh.engines.sampling import GUIDES, LiveShot
from mesh.model.live_view import DeltaKind
from mesh.model.samples import SampleSet
from mesh.model.traits import Picture
from mesh.model.units import Unit
from mesh.render.pixels import Payload
from mesh.sums.sums import FIXED_ONE, RGBA, BadSums, Sums


def expected_sums(frame: int, total: int, samples: SampleSet, size: tuple[int, int], seed: int = 0) -> Sums:
    width, height = size
    values = np.zeros((4, height, width), np.int64)
    for sample in (number for run in samples.runs for number in range(*run)):
        key = crc32(f"{seed}/{frame}/{sample}".encode())
        values[0] += np.random.default_rng(key).integers(FIXED_ONE, size=(height, width))
        values[1] += key % FIXED_ONE
        values[2] += sample * FIXED_ONE // total
    values[3] = samples.count * FIXED_ONE
    return Sums(frame, total, samples, RGBA, values)


def finished_frame(sums: Sums, picture: Picture, seed: int) -> Payload | Files:
    """Return the average, or files that list the samples, such as `0-16 32-40`. Raises BadSums."""
    expected = expected_sums(sums.frame, sums.total, sums.samples, sums.size, seed)
    if not np.array_equal(sums.values, expected.values):
        raise BadSums(reason="a sample is missing or was counted twice")
    whole, grid = Unit(sums.frame, 0, picture.positions), picture.grid
    if picture.files:
        text = " ".join(f"{start}-{stop}" for start, stop in sums.samples.runs)
        return Files(whole, tuple(File(name, text.encode()) for name in picture.files))
    mean = sums.mean(picture.planes)
    buckets = (mean[rect.y0 : rect.y1, rect.x0 : rect.x1] for rect in map(grid.rect, range(grid.count)))
    return Payload(whole, grid, picture.planes, tuple(buckets))


def view_sums(shot: LiveShot, start: int, stop: int) -> Sums:
    planes = (*RGBA, *GUIDES) if shot.guides else RGBA
    edited = sum(sum(delta.value) for delta in shot.deltas if delta.kind is not DeltaKind.SCENE)
    pixels = np.zeros((shot.view.height, shot.view.width, len(planes)))
    pixels[:, :, :4] = shot.view.matrix[3], shot.frame + edited, (start + stop - 1) / 2, 1.0
    return Sums.of_mean(shot.frame, shot.total, start, stop, planes, pixels)


def marked_as_denoised(sums: Sums) -> Sums:
    values = sums.values.copy()
    values[2] = -sums.count
    return replace(sums, values=values)
