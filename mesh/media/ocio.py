"""Converts colours with the OpenColorIO that OpenImageIO contains. Everything here raises OcioUnusable."""

from __future__ import annotations

from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import OpenImageIO
from OpenImageIO import ImageBufAlgo

from mesh.media.color_spaces import HDR, NAMED, XYZ_TO_BT709, ColorSpace, named
from mesh.media.errors import NoToneMapping, UnknownColorSpace
from mesh.media.hdr_metadata import HDR_WHITE_NITS
from mesh.media.views import Floats, inverse, mixed
from mesh.model.look import OcioView
from mesh.render.ocio import OcioUnusable, checked
from mesh.system.staging import staging_folder

_STUDIO = "ocio://studio-config-latest"
"""The built-in configuration that has the colour spaces of cameras too."""
_LINEAR_REC709, _DISPLAY_XYZ = "Linear Rec.709 (sRGB)", "CIE XYZ-D65 - Display-referred"
_HDR_WHITE = HDR_WHITE_NITS / 100
"""OpenColorIO counts a display's light in units of 100 cd/m²."""
_ACES = "ocio://studio-config-v4.0.0_aces-v2.0_ocio-v2.5"
"""It is named in full, so that nodes with different versions of OpenColorIO tone-map the segments of a movie alike."""
_SCENE = "ACES2065-1"
_HDR_VIEW = ("Rec.2100-PQ - Display", "ACES 2.0 - HDR 2000 nits (Rec.2020)")
"""Most HDR ends at 1000 nits, but Blender's images for such a view reach twice that."""
_SDR_VIEW = ("sRGB - Display", "ACES 2.0 - SDR 100 nits (Rec.709)")
_WIDE_SDR_VIEW = ("Display P3 - Display", "ACES 2.0 - SDR 100 nits (P3 D65)")


def to_light(values: Floats, name: str) -> Floats:
    """Convert from a colour space of the built-in configuration to linear Rec.709."""
    space = _find(_STUDIO, name)
    if space is None:
        raise UnknownColorSpace(name=name, names=", ".join(NAMED))
    if not is_display(space):
        return _converted(values, space, _LINEAR_REC709, _STUDIO)
    white = _HDR_WHITE if any(space == one.name for one in HDR) else 1.0
    return mixed(_converted(values, space, _DISPLAY_XYZ, _STUDIO) / white, XYZ_TO_BT709)


def from_light(light: Floats, color: ColorSpace) -> Floats:
    """Convert linear Rec.709 to one of the HDR colour spaces. The values can be outside the range from 0 to 1."""
    xyz = mixed(light * np.float32(_HDR_WHITE), inverse(XYZ_TO_BT709))
    return _converted(xyz, _DISPLAY_XYZ, color.name, _STUDIO)


def tone_mapped(pq: Floats, *, is_wide: bool) -> Floats:
    """Convert PQ in BT.2020 to the light of a standard display, whose gamut is P3 if it `is_wide`. Raises NoToneMapping.

    The inverse of an HDR view gives a scene that would look like this, and the SDR view of the same family shows that.
    """
    try:
        _config(_ACES)
    except OcioUnusable as error:
        raise NoToneMapping from error
    scene = ImageBufAlgo.ociodisplay(
        _buffer(pq), *_HDR_VIEW, _SCENE, inverse=True, colorconfig=_ACES, nthreads=1
    )
    display, view = _WIDE_SDR_VIEW if is_wide else _SDR_VIEW
    shown = ImageBufAlgo.ociodisplay(scene, display, view, _SCENE, colorconfig=_ACES, nthreads=1)
    return to_light(_pixels(shown, _ACES), display)


def is_display(name: str) -> bool:
    """Whether the built-in configuration knows this colour space as that of a display."""
    space = _find(_STUDIO, name)
    return space is not None and _config(_STUDIO).getColorSpaceFamilyByName(space) == "Display"


@cache
def display_color(view: OcioView) -> ColorSpace | None:
    """Return the colour space to which a view converts, or None if none of its names is a standard one."""
    config, view = _config(view.config), complete(view)
    space = config.getDisplayViewColorSpaceName(view.display, view.view)
    space = view.display if space == "<USE_DISPLAY_NAME>" else space
    interop = config.get_color_interop_id(space) if hasattr(config, "get_color_interop_id") else ""
    for name in filter(None, (interop, space, *config.getAliases(space))):
        color = named(name)
        if color in HDR or not color.is_light or is_display(color.name):
            return color
    return None


def light_by_profile(values: Floats, profile: bytes) -> Floats | None:
    """Convert with an ICC profile to linear Rec.709. Return None if OpenColorIO cannot read the profile."""
    with staging_folder() as folder:
        path = Path(folder, "source.icc")
        path.write_bytes(profile)
        xyz = ImageBufAlgo.ociofiletransform(_buffer(values), str(path), unpremult=False, inverse=True)
    return None if xyz.geterror() else mixed(_pixels(xyz, _STUDIO), XYZ_TO_BT709)


def knows(view: OcioView, color: ColorSpace) -> bool:
    """Whether the view's configuration defines a colour space of this name. Its definition then takes precedence."""
    return color not in HDR and _find(view.config, color.name) is not None


def show(values: Floats, name: str | None, view: OcioView, exposure: float) -> Floats:
    """Return display colours. The values are in a colour space that the view `knows`, or else in linear Rec.709."""
    config = view.config
    space = _rec709(view) if name is None else _find(config, name) or name
    if exposure and name is not None:
        values, space = _converted(values, space, "scene_linear", config), "scene_linear"
    exposed = _buffer(values * np.float32(2**exposure))
    shown = ImageBufAlgo.ociodisplay(exposed, view.display, view.view, space, colorconfig=config, nthreads=1)
    return _pixels(shown, config)


def complete(view: OcioView) -> OcioView:
    """Fill in the default display and view, which other versions of a built-in configuration may choose differently."""
    config = _config(view.config)
    display = view.display or config.getDefaultDisplayName()
    return OcioView(view.config, display, view.view or config.getDefaultViewName(display))


@cache
def _config(name: str) -> Any:
    config = OpenImageIO.ColorConfig(name)
    if error := config.geterror():
        raise OcioUnusable(config=name, reason=error.strip().rstrip("."))
    return config


@cache
def _find(config: str, name: str) -> str | None:
    spaces = _config(config)
    for space in spaces.getColorSpaceNames():
        if name.casefold() in map(str.casefold, (space, *spaces.getAliases(space))):
            return str(space)
    return spaces.getColorSpaceNameByRole(name) or None


@cache
def _rec709(view: OcioView) -> str:
    return checked(view)[2]


def _converted(values: Floats, source: str, target: str, config: str) -> Floats:
    return _pixels(
        ImageBufAlgo.colorconvert(_buffer(values), source, target, colorconfig=config, nthreads=1), config
    )


def _buffer(values: Floats) -> Any:
    return OpenImageIO.ImageBuf(np.ascontiguousarray(values, np.float32))


def _pixels(result: Any, config: str) -> Floats:
    if error := result.geterror():
        raise OcioUnusable(config=config, reason=error.strip().rstrip("."))
    pixels: Floats = result.get_pixels(OpenImageIO.FLOAT)
    return pixels
