"""Applies views of OpenColorIO configurations through OpenImageIO, for studios and films with their own look.

The views in `views.py` give the same bytes on every machine. These depend on this machine's OpenColorIO.
"""

from __future__ import annotations

import numpy as np
import OpenImageIO
from numpy.typing import NDArray

from mesh.errors import ExitCode, MeshError
from mesh.model.look import OcioView
from mesh.render.views import exposed, strips

_LINEAR_REC709 = ("lin_rec709", "lin_rec709_scene", "lin_srgb", "Linear Rec.709 (sRGB)", "Linear Rec.709")
"""The names and aliases that configurations use for the renderer's colour space."""
_AT_ONCE = 1 << 22
"""The number of pixels in one batch. The intermediate results take ten times their memory, but each batch
reads the configuration again."""


class OcioUnusable(MeshError):
    """The colour configuration {config} cannot be used: {reason}. Choose another file with --ocio, or omit that option."""

    exit_code = ExitCode.USAGE


def checked(wanted: OcioView) -> tuple[str, str, str]:
    """The display, the view and the space of linear Rec. 709 that `wanted` means. Raises OcioUnusable."""
    config = OpenImageIO.ColorConfig(wanted.config)
    displays = list(config.getDisplayNames())
    if config.geterror() or not displays:
        raise OcioUnusable(config=wanted.config, reason="it cannot be read, or defines no display")
    display = wanted.display or config.getDefaultDisplayName()
    if display not in displays:
        raise OcioUnusable(
            config=wanted.config,
            reason=f"it has no display {display!r}; its displays are {', '.join(displays)}",
        )
    views = list(config.getViewNames(display))
    view = wanted.view or config.getDefaultViewName(display)
    if view not in views:
        raise OcioUnusable(
            config=wanted.config, reason=f"{display} has no view {view!r}; its views are {', '.join(views)}"
        )
    return display, view, _rec709_of(config, wanted.config)


def _rec709_of(config: OpenImageIO.ColorConfig, name: str) -> str:
    known = {
        alias.casefold(): str(space)
        for space in config.getColorSpaceNames()
        for alias in (space, *config.getAliases(space))
    }
    for wanted in _LINEAR_REC709:
        if wanted.casefold() in known:
            return known[wanted.casefold()]
    raise OcioUnusable(config=name, reason="it has no linear Rec. 709 (sRGB) colour space")


def to_display_by_ocio(linear: NDArray[np.float32], wanted: OcioView, exposure: float) -> NDArray[np.uint8]:
    """Bytes (h, w, 3) for a screen from linear Rec. 709 (h, w, 3); `exposure` in stops. Raises OcioUnusable."""
    display, view, space = checked(wanted)
    code = np.empty(linear.shape, np.uint8)
    for part, out in zip(strips(linear, _AT_ONCE), strips(code, _AT_ONCE), strict=True):
        source = OpenImageIO.ImageBuf(np.ascontiguousarray(exposed(part, exposure), np.float32))
        shown = OpenImageIO.ImageBufAlgo.ociodisplay(source, display, view, space, colorconfig=wanted.config)
        pixels = shown.get_pixels(OpenImageIO.FLOAT)
        if shown.has_error or pixels is None:
            raise OcioUnusable(config=wanted.config, reason=shown.geterror())
        out[:] = np.floor(np.clip(pixels, 0.0, 1.0) * 255.0 + 0.5)
    return code
