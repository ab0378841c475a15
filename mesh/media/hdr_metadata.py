"""The static metadata of HDR video: the mastering display of SMPTE ST 2086, and the light levels of CTA-861.3."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Annotated

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import Range

MAX_NITS = 10_000
"""The light of PQ's highest code, in cd/m²."""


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
