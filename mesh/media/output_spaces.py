"""The colour spaces in which a movie or a package can be written. `--colorspace` names them."""

from __future__ import annotations

from enum import StrEnum

from mesh.media.color_spaces import HDR, NAMED, ColorSpace


class OutputSpace(StrEnum):
    REC709 = "rec709"
    DISPLAY_P3 = "display-p3"
    REC2020 = "rec2020"
    """The primaries of BT.2020 with a standard dynamic range."""
    PQ = "pq"
    PQ_P3 = "pq-p3"
    HLG = "hlg"
    SOURCE = "source"
    """Stands for one of the others until the frames are known. `SourceImage.own_space` says for which."""

    @property
    def color(self) -> ColorSpace:
        """Raises KeyError for SOURCE."""
        return NAMED[self.value]

    @property
    def is_hdr(self) -> bool:
        return NAMED.get(self.value) in HDR

    @property
    def is_pq(self) -> bool:
        return self in (OutputSpace.PQ, OutputSpace.PQ_P3)
