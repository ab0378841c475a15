"""Converts colours with an ICC profile to sRGB.

Pillow's LittleCMS takes only 8 bits. Deeper images therefore go through OpenColorIO if their profile is a matrix with
curves, as those of working spaces and most displays are. For other profiles, LittleCMS fills a table that is interpolated.
"""

from __future__ import annotations

import io
from functools import lru_cache

import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageCms

from mesh.media import ocio
from mesh.media.color_spaces import SRGB, ColorSpace, Curve
from mesh.media.views import Floats, interpolated, srgb_decoded, srgb_encoded

_POINTS = 52
"""The points of the table are five codes apart."""


@lru_cache(maxsize=8)
def color_space(profile: bytes) -> ColorSpace | None:
    """Return None for a profile that is damaged, or is not for RGB or grey."""
    try:
        name = _opened(profile).profile.profile_description or "without a name"
        codes = _lattice(6) if _is_rgb(profile) else _lattice(6)[..., :1].repeat(3, axis=2)
        error = np.abs(_by_littlecms(codes, profile) * 255 - codes).max()
    except (OSError, ValueError, ImageCms.PyCMSError):
        return None
    name = "".join(filter(str.isprintable, name))[:60].strip()
    return SRGB if error < 2.5 else ColorSpace(f"ICC profile {name}", Curve.ICC, profile=profile)


def to_srgb(values: Floats, profile: bytes, *, is_deep: bool) -> Floats:
    """Convert values from 0 to 1."""
    if not is_deep:
        return _by_littlecms((values * 255 + 0.5).clip(0, 255).astype(np.uint8), profile)
    if _ramps(profile) is not None:
        return srgb_encoded(to_light(values, profile).clip(0, 1))
    table = _by_littlecms(_lattice(_POINTS), profile).reshape(-1, 3)
    return interpolated(values * (_POINTS - 1), table, _POINTS)


def to_light(values: Floats, profile: bytes) -> Floats:
    """Convert values from 0 to 1 to linear Rec.709. Only a matrix with curves keeps the colours outside that gamut."""
    if (ramps := _ramps(profile)) is None:
        return srgb_decoded(to_srgb(values, profile, is_deep=True))
    codes = (values.clip(0, 1) * 65535 + 0.5).astype(np.uint16)
    red, green, blue = (ramp.take(codes[..., channel], axis=0) for channel, ramp in enumerate(ramps))
    black = ramps[0, 0]  # each ramp includes it
    return np.asarray(red + green + blue - 2 * black, np.float32)


@lru_cache(maxsize=8)
def _ramps(profile: bytes) -> Floats | None:
    """Return the light of every 16-bit code of red, green and blue, if the profile adds the three up.

    OpenColorIO never frees a file that it has read, so it must not get one for each frame.
    """
    if not (_is_rgb(profile) and _opened(profile).profile.is_matrix_shaper):
        return None
    codes = np.eye(3)[:, None] * np.linspace(0, 1, 65536)[:, None]
    return ocio.light_by_profile(codes.astype(np.float32), profile)


def _opened(profile: bytes) -> ImageCms.ImageCmsProfile:
    return ImageCms.ImageCmsProfile(io.BytesIO(profile))


def _is_rgb(profile: bytes) -> bool:
    return profile[16:20] != b"GRAY"


def _lattice(points: int) -> NDArray[np.uint8]:
    """Return one row of evenly spaced colours, in which red changes fastest."""
    return (np.indices((points,) * 3).reshape(3, -1)[::-1].T[None] * (255 // (points - 1))).astype(np.uint8)


@lru_cache(maxsize=8)
def _transform(profile: bytes) -> ImageCms.ImageCmsTransform:
    return ImageCms.buildTransform(
        _opened(profile),
        ImageCms.createProfile("sRGB"),
        "RGB" if _is_rgb(profile) else "L",
        "RGB",
        ImageCms.Intent.RELATIVE_COLORIMETRIC,
        ImageCms.Flags.BLACKPOINTCOMPENSATION | ImageCms.Flags.HIGHRESPRECALC,
    )


def _by_littlecms(codes: NDArray[np.uint8], profile: bytes) -> Floats:
    image = Image.fromarray(np.ascontiguousarray(codes if _is_rgb(profile) else codes[..., 0]))
    return np.asarray(np.asarray(_transform(profile).apply(image)) / np.float32(255), np.float32)
