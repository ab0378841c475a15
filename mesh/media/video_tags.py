"""The tags with which a movie states its colours, as codes of ITU-T H.273."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated

from mesh.lazy.dataclasses import dataclass
from mesh.media.output_spaces import OutputSpace
from mesh.model.bounds import Range

LUMA_WEIGHTS = {
    "BT.709": (0.2126, 0.0722),
    "BT.601": (0.299, 0.114),
    "BT.2020": (0.2627, 0.0593),
    "FCC": (0.3, 0.11),
    "SMPTE 240M": (0.212, 0.087),
}
"""The shares of red and blue in each Y'CbCr matrix."""
MATRICES = {1: "BT.709", 4: "FCC", 5: "BT.601", 6: "BT.601", 7: "SMPTE 240M", 9: "BT.2020"}
_PQ, _HLG = 16, 18

Code = Annotated[int, Range(0, 255)]


@dataclass(frozen=True, slots=True)
class VideoTags:
    """The defaults are those of BT.709."""

    primaries: Code = 1
    transfer: Code = 1
    matrix: Code = 1
    """One of `MATRICES`. Codecs that store RGB ignore it, and always have the full range."""
    is_full_range: bool = False

    @property
    def is_pq(self) -> bool:
        return self.transfer == _PQ

    @property
    def is_hdr(self) -> bool:
        return self.transfer in (_PQ, _HLG)


BT709_TAGS = VideoTags()
TAGS: Mapping[OutputSpace, VideoTags] = {
    OutputSpace.REC709: BT709_TAGS,
    OutputSpace.DISPLAY_P3: VideoTags(12, 13, 1),
    OutputSpace.REC2020: VideoTags(9, 1, 9),
    OutputSpace.PQ: VideoTags(9, _PQ, 9),
    OutputSpace.PQ_P3: VideoTags(12, _PQ, 9),
    OutputSpace.HLG: VideoTags(9, _HLG, 9),
}
"""P3 has no matrix of its own. Like Blender, we use that of BT.709 for SDR, and that of BT.2020 for HDR."""
