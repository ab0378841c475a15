"""Groups the channels of an image into layers, and finds the layer that holds its picture."""

from __future__ import annotations

import re
from collections.abc import Container, Sequence
from dataclasses import replace

from mesh.errors import marked
from mesh.lazy.dataclasses import dataclass
from mesh.model.words import listed

_PICTURE_NAMES = (
    "",
    "composite.combined",
    "combined",
    "image",
    "rgba",
    "rgb",
    "beauty",
    "main",
    "final",
    "c",
)
"""What programs call their final picture, in order of preference."""
_DATA_NAME = re.compile(
    r"(.*[._])?(n|p|z|uv|normals?|depth|position|motion|vector|velocity|crypto\w*)", re.IGNORECASE
)
_LONG_NAMES = {"RED": "R", "GREEN": "G", "BLUE": "B", "ALPHA": "A"}


@dataclass(frozen=True, slots=True)
class ImagePart:
    """An EXR may have several parts. Other formats have one."""

    name: str
    channels: Sequence[str]


@dataclass(frozen=True, slots=True)
class ImageLayer:
    name: str
    part: int
    colors: tuple[int, ...]
    """The indices of red, green and blue. They are equal for grey."""
    alpha: int | None = None
    is_assumed: bool = False
    unsettled: str = ""
    """As in `PictureDescription`."""


def group_channels(names: Sequence[str], skip: Container[int] = ()) -> dict[str, list[int]]:
    """Return the indices of each layer's channels, in the order RGBA or XYZW. `normal.X` belongs to the layer `normal`."""
    layers: dict[str, list[int]] = {}
    for index in sorted(range(len(names)), key=lambda one: "RGBXYZWUVA".find(letter(names[one])[-1:])):
        if index not in skip:
            layer, _, channel = names[index].rpartition(".")
            is_alpha = letter(channel) == "A" and layer not in layers
            layers.setdefault("Alpha" if is_alpha else layer or channel, []).append(index)
    return dict(sorted(layers.items(), key=lambda item: min(item[1])))


def letter(channel: str) -> str:
    """Both `beauty.red` and `r` are R."""
    name = channel.rpartition(".")[2].upper()
    return _LONG_NAMES.get(name, name)


def other_layers(parts: Sequence[ImagePart], main: ImageLayer) -> dict[str, tuple[int, list[int]]]:
    """Return the part and the channels of every layer, apart from the colours of `main`."""
    return {
        name: (index, channels)
        for index, part in enumerate(parts)
        for name, channels in group_channels(
            part.channels if index == main.part else _qualified(part),
            main.colors if index == main.part else (),
        ).items()
    }


def choose_layer(parts: Sequence[ImagePart], wanted: str) -> ImageLayer:
    """Return the layer called `wanted`, or the picture if that is empty."""
    layers = _layers(parts)
    colored = [one for one in layers if letter(parts[one.part].channels[one.colors[0]]) == "R"]
    names = listed(one.name or "rgba" for one in layers[:20])
    if wanted:
        found = _called(layers, wanted) or (_called(layers, "") if wanted.lower() in _PICTURE_NAMES else None)
        return found or _unsettled(
            layers[0],
            marked(
                "it has no layer {wanted!r}. Choose one of {names} with --source-layer",
                wanted=wanted,
                names=names,
            ),
        )
    candidates = [one for one in colored if not _DATA_NAME.fullmatch(one.name)]
    if picture := next(filter(None, (_called(candidates, name) for name in _PICTURE_NAMES)), None):
        return picture
    likely = [one for one in candidates if one.name.rpartition(".")[2].lower() in _PICTURE_NAMES]
    likely = likely or [one for one in candidates if one.part == 0 and one.name == parts[0].name]
    if len(likely or candidates) == 1 or len(layers) == 1:
        return (likely or candidates or layers)[0]
    if likely:  # several view layers, and no composite
        return replace(likely[0], is_assumed=True)
    if not colored and (grey := _called(layers, "")):
        return grey
    reason = marked(
        "none of its layers is known to be the picture. Choose one of {names} with --source-layer",
        names=names,
    )
    return _unsettled((candidates or layers)[0], reason)


def _layers(parts: Sequence[ImagePart]) -> list[ImageLayer]:
    layers = []
    for index, part in enumerate(parts):
        groups: dict[str, dict[str, int]] = {}
        for channel, name in enumerate(part.channels):
            groups.setdefault(name.rpartition(".")[0] or part.name, {})[letter(name)] = channel
        for name, channels in groups.items():
            alpha = channels.pop("A") if len(channels) > 1 and "A" in channels else None
            order = next((one for one in ("RGB", "XYZ", "YYY") if set(one) <= set(channels)), None)
            colors = tuple(channels[one] for one in order) if order else (min(channels.values()),) * 3
            layers.append(ImageLayer(name, index, colors, alpha))
    return layers


def _qualified(part: ImagePart) -> list[str]:
    return [name if "." in name or not part.name else f"{part.name}.{name}" for name in part.channels]


def _called(layers: Sequence[ImageLayer], name: str) -> ImageLayer | None:
    """Case matters only if two layers differ in nothing else."""
    similar = [one for one in layers if one.name.casefold() == name.casefold()]
    return next((one for one in similar if one.name == name), similar[0] if similar else None)


def _unsettled(layer: ImageLayer, reason: str) -> ImageLayer:
    return replace(layer, unsettled=reason)
