"""Checks `--colorspace` and `--mastering-display` against what each kind of package can hold.

Each remedy names only `--colorspace`, because `mesh package` and `mesh submit` both take that option.
"""

from __future__ import annotations

import re

from mesh.errors import marked
from mesh.media.hdr_metadata import LUMINANCE_STEPS, MASTERING_GAMUTS, MasteringDisplay
from mesh.media.output_spaces import OutputSpace
from mesh.packages.color_systems import COLOR_SYSTEMS, DCP_SPACES
from mesh.packages.errors import BadPackageRequest
from mesh.packages.frame_format import ColorModel

_DEFAULT_MASTERING = "p3,1000"
"""The commonest monitor for grading HDR."""
_DEFAULT_BLACK_NITS = 0.0001
_NITS = r"([0-9]{1,5}(?:\.[0-9]{1,4})?)"
_MASTERING = re.compile(rf"({'|'.join(MASTERING_GAMUTS)}),{_NITS}(?:,{_NITS})?")


def output_space(name: str | None) -> OutputSpace | None:
    """Raises BadPackageRequest, as does everything here."""
    if name is None:
        return None
    if name not in tuple(OutputSpace):
        reason = marked(
            "--colorspace must be one of {names}, not {name!r}", names=", ".join(OutputSpace), name=name
        )
        raise BadPackageRequest(reason=reason)
    return OutputSpace(name)


def dcp_space(name: str | None) -> OutputSpace | None:
    space = output_space(name)
    if space is not None and space.is_hdr:
        reason = marked(
            "a DCP has no HDR. {@cinema-colors:Use --colorspace display-p3}, which tone-maps an HDR source for the cinema"
        )
        raise BadPackageRequest(reason=reason)
    return DCP_SPACES[-1] if space is OutputSpace.SOURCE else space


def imf_space(name: str | None, model: ColorModel) -> OutputSpace | None:
    space = output_space(name)
    if space is OutputSpace.SOURCE:
        reason = marked(
            "the colour space of its frames is not known in advance. {@name-colors:Name the result, as in --colorspace pq}"
        )
    elif space is OutputSpace.DISPLAY_P3:
        reason = marked(
            "IMF has P3 only for HDR. Use --colorspace rec2020, which holds the colours of Display P3, or "
            "--colorspace pq-p3 for HDR"
        )
    elif space is not None and model is ColorModel.YCBCR and not COLOR_SYSTEMS[space].matrix:
        reason = marked("IMF has PQ in P3 only as RGB. For YCbCr, use --colorspace pq")
    else:
        return space
    raise BadPackageRequest(reason=reason)


def imf_space_holding(source: OutputSpace, model: ColorModel) -> OutputSpace:
    """Return the smallest colour system that holds a source's colours."""
    if source is OutputSpace.PQ_P3 and model is ColorModel.YCBCR:
        return OutputSpace.PQ
    return OutputSpace.REC2020 if source is OutputSpace.DISPLAY_P3 else source


def mastering_display(
    given: MasteringDisplay | str | None, space: OutputSpace | None
) -> MasteringDisplay | None:
    if space is not None and space.is_pq:
        return given if isinstance(given, MasteringDisplay) else parse_mastering(given or _DEFAULT_MASTERING)
    if given is not None:
        reason = marked("only PQ has a mastering display. Leave it out, or add --colorspace pq")
        raise BadPackageRequest(reason=reason)
    return None


def parse_mastering(text: str) -> MasteringDisplay:
    """Read the value of `--mastering-display`, such as `p3,1000,0.005`."""
    if found := _MASTERING.fullmatch(text.lower().replace(" ", "")):
        peak, black = float(found[2]), float(found[3] or _DEFAULT_BLACK_NITS)
        luminances = round(peak * LUMINANCE_STEPS), round(black * LUMINANCE_STEPS)
        if (display := MasteringDisplay(MASTERING_GAMUTS[found[1]], *luminances)).is_valid:
            return display
    raise BadPackageRequest(
        reason=marked(
            "{text!r} is not a mastering display. Give p3, rec2020 or rec709, a peak from 5 to 10000 nits, and "
            "optionally a black level below 5 nits, as in p3,1000,0.005",
            text=text[:60],
        )
    )
