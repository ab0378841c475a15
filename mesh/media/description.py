"""What a source's picture is, as its tags and the user's overrides say. Movies, packages and previews convert from this."""

from __future__ import annotations

import math
from dataclasses import field, replace
from enum import StrEnum
from fractions import Fraction
from typing import Annotated

from mesh.errors import marked
from mesh.lazy.dataclasses import dataclass
from mesh.media import color_spaces
from mesh.media.color_spaces import ColorSpace
from mesh.media.errors import BadOverride, UnsettledSource
from mesh.model.bounds import AtMost, Range

MAX_ASPECT = 8
MAX_NAME = 200
SQUARE = Fraction(1)


class Alpha(StrEnum):
    NONE = "none"
    STRAIGHT = "straight"
    PREMULTIPLIED = "premultiplied"


class SignalRange(StrEnum):
    FULL = "full"
    NARROW = "narrow"
    """Black and white are at 16 and 235 of 255. It is also called legal, limited or video range."""


class FieldOrder(StrEnum):
    PROGRESSIVE = "progressive"
    TOP_FIRST = "top"
    BOTTOM_FIRST = "bottom"


@dataclass(frozen=True, slots=True)
class SourceOverrides:
    """Replaces what the frames say about themselves. Each field is the option `--source-NAME` of `mesh package`."""

    colorspace: Annotated[str, AtMost(MAX_NAME)] = ""
    """A short name such as `srgb` or `acescg`, or the name of a colour space in OpenColorIO."""
    layer: Annotated[str, AtMost(MAX_NAME)] = ""
    alpha: Alpha | None = None
    range: SignalRange | None = None
    aspect: Annotated[float, Range(0, MAX_ASPECT)] = 0.0
    """The width of a pixel divided by its height. 0 leaves it to the frames."""
    fields: FieldOrder | None = None

    def check(self) -> None:
        """Raises BadOverride."""
        for option, name in (("colorspace", self.colorspace), ("layer", self.layer)):
            if not name.isprintable() or len(name.encode()) > MAX_NAME:
                raise BadOverride(option=option, needs=f"a name of at most {MAX_NAME} printable characters")
        if self.aspect and not 1 / MAX_ASPECT <= self.aspect <= MAX_ASPECT:
            raise BadOverride(option="aspect", needs=f"a number from {1 / MAX_ASPECT} to {MAX_ASPECT}")


NO_OVERRIDES = SourceOverrides()

_ORIENTATIONS = {
    2: "mirrored",
    3: "rotated by 180 degrees",
    4: "flipped",
    5: "transposed",
    6: "rotated by 90 degrees",
    7: "transposed and rotated by 180 degrees",
    8: "rotated by 270 degrees",
}


@dataclass(frozen=True, slots=True)
class PictureDescription:
    stored_size: tuple[int, int]
    bits: int
    color: ColorSpace
    alpha: Alpha = Alpha.NONE
    range: SignalRange = SignalRange.FULL
    matrix: str = ""
    """The name of the Y'CbCr matrix. It is empty for RGB."""
    stored_aspect: Fraction = SQUARE
    """The width of a stored pixel divided by its height."""
    orientation: int = 1
    """As in Exif and TIFF, where 1 is upright."""
    fields: FieldOrder = FieldOrder.PROGRESSIVE
    layer: str = ""
    rate: Fraction | None = None
    assumed: frozenset[str] = frozenset()
    """The names of the fields above that the file does not state."""
    unsettled: str = ""
    """Why no movie or package can be made without another option. A preview shows the best guess."""
    is_color_overridden: bool = field(default=False, compare=False)

    @property
    def size(self) -> tuple[int, int]:
        """The pixels of the upright picture."""
        width, height = self.stored_size
        return (height, width) if self.orientation > 4 else (width, height)

    @property
    def aspect(self) -> Fraction:
        """The pixel aspect of the upright picture."""
        return 1 / self.stored_aspect if self.orientation > 4 else self.stored_aspect

    @property
    def is_plain(self) -> bool:
        """Whether it needs no conversion at all, so that nodes of 0.2.0 read it correctly too."""
        is_as_stored = (self.range, self.stored_aspect, self.orientation) == (SignalRange.FULL, SQUARE, 1)
        is_straight = self.alpha is not Alpha.PREMULTIPLIED
        return self.color.is_plain and self.bits <= 8 and is_as_stored and is_straight and not self.matrix

    def overridden(self, overrides: SourceOverrides) -> PictureDescription:
        """Apply the overrides, except the layer, which is chosen before anything else is read."""
        given = {
            "color": color_spaces.named(overrides.colorspace) if overrides.colorspace else None,
            "alpha": None if self.alpha is Alpha.NONE else overrides.alpha,
            "range": overrides.range,
            "stored_aspect": overrides.aspect and pixel_aspect(overrides.aspect),
            "fields": overrides.fields,
        }
        changes = {name: value for name, value in given.items() if value}
        changed = replace(self, **changes)  # type: ignore[arg-type]
        return replace(
            changed, assumed=self.assumed.difference(changes), is_color_overridden="color" in changes
        )

    def check(self, name: object) -> None:
        if self.unsettled:
            raise UnsettledSource(name=name, reason=self.unsettled)

    def __str__(self) -> str:
        parts = {
            "size": "{}x{}".format(*self.stored_size),
            "bits": f"{self.bits} bits",
            "layer": self.layer and f"layer {self.layer}",
            "color": self.color.name,
            "matrix": self.matrix and f"{self.matrix} matrix",
            "range": (self.matrix or self.range is SignalRange.NARROW) and f"{self.range} range",
            "alpha": self.alpha is not Alpha.NONE and f"{self.alpha} alpha",
            "stored_aspect": self.stored_aspect != 1 and f"pixel aspect {float(self.stored_aspect):.4g}",
            "orientation": _ORIENTATIONS.get(self.orientation),
            "fields": self.fields is not FieldOrder.PROGRESSIVE
            and f"deinterlaced from {self.fields} field first",
            "rate": self.rate and f"{float(self.rate):.5g} fps",
        }
        return ", ".join(
            f"{text}{' (assumed)' * (name in self.assumed)}" for name, text in parts.items() if text
        )


def pixel_aspect(ratio: float | Fraction | None) -> Fraction:
    """Return the aspect that a tag stands for. Files round their resolution, and some leave the tag empty or invalid."""
    if not ratio or not 1 / MAX_ASPECT <= ratio <= MAX_ASPECT or abs(float(ratio) - 1) < 0.004:
        return SQUARE
    return Fraction(ratio).limit_denominator(255)


def square_size(size: tuple[int, int], aspect: Fraction) -> tuple[int, int]:
    """Return the size of a picture in square pixels. One side is stretched to an even length, so no detail is lost."""
    width, height = size
    if aspect == 1:
        return size
    return (
        (2 * math.ceil(width * aspect // 1 / 2), height)
        if aspect > 1
        else (width, 2 * math.ceil(height // aspect / 2))
    )


def color_problem(color: ColorSpace | None, overrides: SourceOverrides) -> str:
    """Return why a source that is tagged with `color` needs an option. None stands for tags that are not supported."""
    if color is None and not overrides.colorspace:
        return marked(
            "its colour space is not supported. Name the one to use with --source-colorspace, such as srgb"
        )
    return ""
