"""The static metadata of HDR video: the mastering display of SMPTE ST 2086, and the light levels of CTA-861.3."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Annotated

from mesh.lazy.dataclasses import dataclass
from mesh.media.color_spaces import NAMED
from mesh.model.bounds import AtMost, Range

MAX_NITS = 10_000
"""The light of PQ's highest code, in cd/m²."""
HDR_WHITE_NITS = 203
"""The reference white of ITU-R BT.2408."""
CHROMATICITY_STEPS, LUMINANCE_STEPS = 50_000, 10_000
MASTERING_GAMUTS = {
    name: tuple(round(value * CHROMATICITY_STEPS) for value in NAMED[space].primaries)
    for name, space in (("p3", "display-p3"), ("rec2020", "rec2020"), ("rec709", "rec709"))
}
_MIN_PEAK_NITS, _MAX_BLACK_NITS = 5, 5


@dataclass(frozen=True, slots=True)
class LightLevels:
    """The light of one frame or of many, in cd/m². The light of a pixel is that of its brightest channel."""

    max_cll: Annotated[int, Range(0, MAX_NITS)] = 0
    """The light of the brightest pixel."""
    max_fall: Annotated[int, Range(0, MAX_NITS)] = 0
    """The average light of the brightest frame."""

    @classmethod
    def merged(cls, parts: Iterable[LightLevels]) -> LightLevels:
        """Both levels are maxima over frames, so frames and segments can be measured apart and in any order."""
        whole = cls()
        for part in parts:
            whole = cls(max(whole.max_cll, part.max_cll), max(whole.max_fall, part.max_fall))
        return whole


@dataclass(frozen=True, slots=True)
class MasteringDisplay:
    """The monitor for which the pictures were made. The numbers are in the units that files store."""

    chromaticities: Annotated[tuple[int, ...], AtMost(8)]
    """The x and y of red, green, blue and white, in units of 0.00002."""
    max_luminance: Annotated[int, Range(0, MAX_NITS * LUMINANCE_STEPS)]
    """This and the next one are in units of 0.0001 cd/m²."""
    min_luminance: Annotated[int, Range(0, MAX_NITS * LUMINANCE_STEPS)]

    @property
    def peak_nits(self) -> float:
        return self.max_luminance / LUMINANCE_STEPS

    @property
    def black_nits(self) -> float:
        return self.min_luminance / LUMINANCE_STEPS

    @property
    def gamut(self) -> str:
        """Its key in `MASTERING_GAMUTS`, or an empty string if it has other primaries."""
        return next((name for name, points in MASTERING_GAMUTS.items() if points == self.chromaticities), "")

    @property
    def is_valid(self) -> bool:
        has_colors = all(0 < value <= CHROMATICITY_STEPS for value in self.chromaticities)
        has_range = self.black_nits < _MAX_BLACK_NITS and _MIN_PEAK_NITS <= self.peak_nits <= MAX_NITS
        return len(self.chromaticities) == 8 and has_colors and has_range

    def __str__(self) -> str:
        gamut = {"p3": "P3-D65", "rec2020": "BT.2020", "rec709": "BT.709"}.get(self.gamut, "custom")
        return f"a {gamut} display of {self.black_nits:g} to {self.peak_nits:g} nits"
