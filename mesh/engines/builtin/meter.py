"""Meters one exposure for a whole job, from small renderings of its scene.

An exposure for each frame would flicker, and one from the frames that happen to be written first would differ between
the machines that collect them. So each renderer meters the middle of the animation, whichever frames it was given. If
that is dark, it also meters an early and a late frame. These pictures are exact like all others, so every node finds
the same number. It is stored with each frame's pixels, for the process that writes the files.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from mesh.engines.builtin.settings import RenderSettings
from mesh.render.views import middle_grey

_SIDE = 32
"""Pixels of the longer side."""
_SAMPLES = 64
_PARTS = (1 / 2, 1 / 6, 5 / 6)
"""The fractions of the animation at which to meter, in order."""
_LIT = 2.0
"""A picture that needs at most this many stops is not dark. Metering then ends, because each further frame must be built."""


def small(settings: RenderSettings) -> RenderSettings:
    """Return settings for a small, quick rendering of the same view."""
    scale = _SIDE / max(settings.width, settings.height)
    return replace(
        settings,
        width=max(1, round(settings.width * scale)),
        height=max(1, round(settings.height * scale)),
        samples=_SAMPLES,
        noise=0.0,
        shutter=0.0,
        layers=(),
    )


def looked_at(duration: float, settings: RenderSettings) -> tuple[int, ...]:
    """Return the frames to meter for an animation of `duration` seconds or a turntable. A still has only its first."""
    length = max(duration * settings.fps, settings.turn)
    return tuple(dict.fromkeys(1 + int(length * part) for part in _PARTS))


def common_exposure(pictures: Iterable[NDArray[np.float32]]) -> float | None:
    """Return the stops for the first picture that is not dark, or else for the brightest, so that none is overexposed.

    Return None if all are black.
    """
    found: float | None = None
    for picture in pictures:
        stops = middle_grey(picture)
        if stops is not None:
            found = stops if found is None else min(found, stops)
            if found <= _LIT:
                break
    return found
