"""The colour spaces that a source can be in, and the tags and names that stand for them."""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum

from mesh.lazy.dataclasses import dataclass

Primaries = tuple[float, ...]
"""The x and y of red, green, blue and white."""

_D65, _ACES_WHITE = (0.3127, 0.329), (0.32168, 0.33767)
BT709 = (0.64, 0.33, 0.3, 0.6, 0.15, 0.06, *_D65)
_BT2020 = (0.708, 0.292, 0.17, 0.797, 0.131, 0.046, *_D65)
_P3 = (0.68, 0.32, 0.265, 0.69, 0.15, 0.06)
_P3_D65, _P3_DCI = (*_P3, *_D65), (*_P3, 0.314, 0.351)
_ADOBE = (0.64, 0.33, 0.21, 0.71, 0.15, 0.06, *_D65)
_AP0 = (0.7347, 0.2653, 0.0, 1.0, 0.0001, -0.077, *_ACES_WHITE)
_AP1 = (0.713, 0.293, 0.165, 0.83, 0.128, 0.044, *_ACES_WHITE)
XYZ_TO_BT709 = (
    (3.24097, -1.537383, -0.498611),
    (-0.969244, 1.875968, 0.041555),
    (0.05563, -0.203977, 1.056972),
)
_GAMUTS: dict[Primaries, str] = {
    BT709: "Rec.709",
    _BT2020: "Rec.2020",
    _P3_D65: "P3-D65",
    _P3_DCI: "DCI-P3",
    _ADOBE: "AdobeRGB",
    _AP0: "ACES2065-1",
    _AP1: "ACEScg",
}


class Curve(StrEnum):
    """How stored values stand for light."""

    SRGB = "sRGB"
    VIDEO = "video"
    """BT.1886, a gamma of 2.4."""
    GAMMA = "gamma"
    ICC = "ICC"
    LINEAR = "linear"
    CINEON = "log"
    CINEON_OF_SRGB = "log of sRGB"
    """Blender applies the sRGB curve before the logarithm."""
    OCIO = "OpenColorIO"
    """OpenColorIO knows the colour space by its name."""


@dataclass(frozen=True, slots=True)
class ColorSpace:
    name: str
    curve: Curve
    primaries: Primaries = BT709
    gamma: float = 0.0
    profile: bytes = b""

    @property
    def is_plain(self) -> bool:
        """Whether its values are used as they are. Like editing programs, we do not convert sRGB to BT.709."""
        return self.curve in (Curve.SRGB, Curve.VIDEO) and self.primaries == BT709

    @property
    def is_light(self) -> bool:
        """Whether it can be brighter than white, and so goes through a view transform."""
        return self.curve in (Curve.LINEAR, Curve.CINEON, Curve.OCIO)

    def has_values_of(self, other: ColorSpace) -> bool:
        """Whether equal values stand for equal colours in both, whatever they are called."""
        if self.curve in (Curve.OCIO, Curve.ICC):
            return self == other
        is_same = (self.curve, self.primaries, self.gamma) == (other.curve, other.primaries, other.gamma)
        return is_same or (self.is_plain and other.is_plain)


SRGB, REC709 = ColorSpace("sRGB", Curve.SRGB), ColorSpace("Rec.709", Curve.VIDEO)
REC601, REC2020 = ColorSpace("Rec.601", Curve.VIDEO), ColorSpace("Rec.2020", Curve.VIDEO, _BT2020)
LINEAR, CINEON = ColorSpace("linear Rec.709", Curve.LINEAR), ColorSpace("Cineon log", Curve.CINEON)
ACES = ColorSpace("ACES2065-1", Curve.LINEAR, _AP0)
_PQ, _PQ_P3, _HLG = (
    ColorSpace(f"{name} - Display", Curve.OCIO) for name in ("Rec.2100-PQ", "ST2084-P3-D65", "Rec.2100-HLG")
)

NAMED = {
    "srgb": SRGB,
    "rec709": REC709,
    "rec601": REC601,
    "rec2020": REC2020,
    "display-p3": ColorSpace("Display P3", Curve.SRGB, _P3_D65),
    "dci-p3": ColorSpace("DCI-P3", Curve.GAMMA, _P3_DCI, 2.6),
    "adobe-rgb": ColorSpace("Adobe RGB", Curve.GAMMA, _ADOBE, 563 / 256),
    "linear": LINEAR,
    "acescg": ColorSpace("ACEScg", Curve.LINEAR, _AP1),
    "aces2065-1": ACES,
    "cineon": CINEON,
    "pq": _PQ,
    "pq-p3": _PQ_P3,
    "hlg": _HLG,
}
"""The short names that `--source-colorspace` takes beside those of OpenColorIO."""
HDR = (_PQ, _PQ_P3, _HLG)

_ALIASES = {
    "srgb": (
        "srgb_rec709_scene",
        "srgb_rec709_display",
        "srgb - display",
        "g22_rec709_scene",
        "g22_rec709_display",
    ),
    "rec709": ("g24_rec709_display", "rec.1886 rec.709 - display", "rec.709"),
    "display-p3": ("srgb_p3d65_scene", "srgb_p3d65_display"),
    "adobe-rgb": ("g22_adobergb_scene", "g22_adobergb_display"),
    "linear": ("lin_rec709_scene", "lin_rec709"),
    "acescg": ("lin_ap1_scene",),
    "aces2065-1": ("lin_ap0_scene",),
    "pq": ("pq_rec2020_display",),
    "pq-p3": ("pq_p3d65_display",),
    "hlg": ("hlg_rec2020_display",),
}
"""Mostly the IDs of the Color Interop Forum, with which OpenEXR and OpenImageIO tag files."""

# The codes of ITU-T H.273.
UNSPECIFIED = 2
_CODED_PRIMARIES = {
    **dict.fromkeys((1, UNSPECIFIED, 5, 6, 7, 22), BT709),
    9: _BT2020,
    11: _P3_DCI,
    12: _P3_D65,
}
"""The primaries of standard definition are close to those of BT.709, and broadcasters do not convert them."""
_VIDEO_TRANSFERS = (1, UNSPECIFIED, 5, 6, 7, 11, 12, 14, 15)
_CODED_GAMMAS = {4: 2.2, 8: 1.0, 17: 2.6}


def named(name: str) -> ColorSpace:
    """Any name that is not one of ours is left to OpenColorIO, which may not know it either."""
    key = name.strip().casefold()
    key = next((short for short, aliases in _ALIASES.items() if key in aliases), key)
    return NAMED.get(key) or ColorSpace(name.strip(), Curve.OCIO)


def from_codes(primaries: int, transfer: int) -> ColorSpace | None:
    """Return the colour space that the tags of a movie or a PNG state, or None if it is not supported."""
    points = _CODED_PRIMARIES.get(primaries)
    if transfer in (16, 18):
        return _HLG if transfer == 18 else _PQ_P3 if points == _P3_D65 else _PQ
    if points is None:
        return None
    if transfer in _CODED_GAMMAS:
        return with_gamma(points, _CODED_GAMMAS[transfer])
    if transfer == 13:
        return SRGB if points == BT709 else ColorSpace(f"sRGB-encoded {_GAMUTS[points]}", Curve.SRGB, points)
    return ColorSpace(_GAMUTS[points], Curve.VIDEO, points) if transfer in _VIDEO_TRANSFERS else None


def with_gamma(chromaticities: Sequence[float], gamma: float) -> ColorSpace:
    """Return the colour space of a power curve. Files round their chromaticities, so well-known ones are restored."""
    points = tuple(chromaticities)
    points = next(
        (one for one in _GAMUTS if all(abs(a - b) < 0.002 for a, b in zip(one, points, strict=True))), points
    )
    gamut = _GAMUTS.get(points) or f"primaries {' '.join(f'{one:.3g}' for one in points)}"
    if abs(gamma - 1) < 0.01:
        return ColorSpace(gamut if points in (_AP0, _AP1) else f"linear {gamut}", Curve.LINEAR, points)
    if points == BT709 and 1.9 < gamma < 2.45:  # programs write 1.96, 2.2 or 2.4 for sRGB and BT.709
        return SRGB
    return ColorSpace(f"{gamut} with gamma {gamma:.3g}", Curve.GAMMA, points, round(gamma, 3))
