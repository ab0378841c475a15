"""Detects an all-black or all-white frame, so that the user can be told why it looks that way."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from mesh.model.look import Remark
from mesh.render.views import strips

_NEARLY = 8
"""An 8-bit value within this distance of 0 or 255 looks black or white."""


def remark_on_light(pixels: NDArray[np.float32]) -> Remark | None:
    """Return why a frame is black, or None if it has any light. `pixels` is (height, width, channels),
    beginning with RGBA."""
    for part in strips(pixels):
        if bool((part[:, :, :3] > 0.0).any()):
            return None
    return Remark.UNLIT if any(bool(part[:, :, 3].any()) for part in strips(pixels)) else Remark.EMPTY


def remark_on_picture(shown: NDArray[np.uint8], metered: float) -> Remark | None:
    """Return the remark for a PNG's 8-bit pixels, if any. `metered` is the exposure correction, in stops,
    that was applied without being requested."""
    if int(shown.max()) < _NEARLY:
        return Remark.DARK
    if int(shown.min()) > 255 - _NEARLY:
        return Remark.WHITE
    return Remark.METERED if metered else None
