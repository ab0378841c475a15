"""Traces some samples of every pixel into fixed-point planes, and converts those back into the film's tallies."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from mesh.engines.builtin.frame import BuiltinRenderer
from mesh.engines.builtin.strips import cut
from mesh.engines.contract import GivenUp
from mesh.model.units import Rect
from mesh.render.film import add_samples
from mesh.render.layers import Layer, channels_of
from mesh.render.tally import EVERY, EXTRA, LOBE_CHANNELS, LOBE_SUMS, SEEN, Bench, Tally, make_tally
from mesh.render.world import World
from mesh.sums.sums import Sums

ID_PLANES = ("object.I", "material.I")
"""These hold one more than the id that sample 0 hit. Other samples add nothing, so they can be summed too."""

_STRIP_SAMPLES = 8192
"""A thread checks whether to continue after this many samples, which take about ten milliseconds."""


class SampleRun(NamedTuple):
    world: World
    start: int
    stop: int


def summed_planes(layers: tuple[Layer, ...]) -> tuple[str, ...]:
    """Return the channels that are averages over the samples. `layers` must not include mattes."""
    return tuple(name for name in channels_of(layers) if name not in ("samples.N", *ID_PLANES))


def trace(
    renderer: BuiltinRenderer,
    runs: Sequence[SampleRun],
    size: tuple[int, int],
    planes: tuple[str, ...],
    progress: Callable[[float], None],
    wanted: Callable[[], bool],
) -> NDArray[np.int64]:
    """Return the sums (planes, height, width). Raises GivenUp as soon as they are not `wanted`."""
    (width, height), (columns, places) = size, _layout(planes)
    values = np.empty((len(planes), height, width), np.int64)
    samples = sum(run.stop - run.start for run in runs)

    def trace_strip(rect: Rect, bench: Bench) -> None:
        if not wanted():
            raise GivenUp
        tally = make_tally(rect.width * rect.height, columns)
        for world, start, stop in runs:
            add_samples(world, rect.x0, rect.y0, rect.x1, rect.y1, start, stop, tally, bench, None)
        target = values[:, rect.y0 : rect.y1, rect.x0 : rect.x1]
        target[: len(places)] = tally.sums.T[places].reshape(-1, rect.height, rect.width)
        if len(places) < len(planes):
            target[len(places) :] = (tally.first.T + 1).reshape(-1, rect.height, rect.width)

    strip_samples = min(_STRIP_SAMPLES, width * height * samples // (2 * renderer.threads))
    renderer.in_parallel(trace_strip, list(cut(Rect(0, 0, width, height), samples, strip_samples)), progress)
    return values


def tally_of(sums: Sums, rect: Rect) -> Tally:
    """Return the tally of some pixels. The sums must end with the `ID_PLANES`."""
    columns, places = _layout(sums.planes)
    values = sums.values[:, rect.y0 : rect.y1, rect.x0 : rect.x1].reshape(len(sums.planes), -1).T
    tally = make_tally(len(values), columns)
    tally.sums[:, places] = values[:, : len(places)]
    tally.first[:] = values[:, len(places) :] - 1
    tally.taken[:, 0] = sums.count
    return tally


def _layout(planes: tuple[str, ...]) -> tuple[NDArray[np.int64], list[int]]:
    """Return the film's channel numbers for the summed planes, and their columns in `Tally.sums`."""
    channels = [EVERY.index(name) for name in planes if name not in ID_PLANES]
    places = [
        at if at < SEEN else at - EXTRA + SEEN if at < LOBE_CHANNELS else at - LOBE_CHANNELS + LOBE_SUMS
        for at in channels
    ]
    return np.array(channels, np.int64), places
