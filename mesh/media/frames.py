"""Reads the image files that become a movie's frames or a preview."""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import OpenImageIO
from numpy.typing import NDArray

from mesh.media.errors import UnreadableFrame
from mesh.media.settings import ViewTransform
from mesh.media.views import TABLE_POINTS, Floats, display_colors

MAX_SIDE = 16_384
_LINEAR_FORMATS = ("openexr", "hdr")
_MAIN_LAYERS = ("", "Composite.Combined", "Combined", "Image")
"""The layers of an EXR that hold its final picture, in order of preference."""


@dataclass(frozen=True, slots=True, eq=False)
class SourceImage:
    name: str
    pixels: NDArray[Any]
    """RGB or RGBA. Integers are display colours with straight alpha. Floats are linear light with premultiplied alpha."""
    view: ViewTransform
    table: Floats | None = None

    @property
    def size(self) -> tuple[int, int]:
        return self.pixels.shape[1], self.pixels.shape[0]

    def shown(self, *, keep_alpha: bool) -> NDArray[Any]:
        """Return display colours of 8 or 16 bits, either with straight alpha or composited over black."""
        pixels = self.pixels
        color, alpha = pixels[..., :3], pixels[..., 3:]
        if pixels.dtype.kind == "u":
            opaque = np.iinfo(pixels.dtype).max
            if keep_alpha or alpha.min(initial=opaque) == opaque:
                return pixels
            return ((color * alpha.astype(np.uint32) + opaque // 2) // opaque).astype(pixels.dtype)
        if keep_alpha and alpha.size:
            alpha = np.fmin(np.fmax(alpha, 0), 1)
            straight: NDArray[Any] = color / np.where(alpha > 1e-6, alpha, 1).astype(np.float32)
            shown = np.dstack([display_colors(straight, self.view, self.table), alpha])
        else:
            shown = display_colors(color, self.view, self.table)
        return (shown * 65535 + 0.5).astype(np.uint16)


def image_size(path: Path) -> tuple[int, int]:
    """Return an image's width and height from its header."""
    with _opened(path) as file:
        return _size(file.spec(), file.format_name())


def read_frame(path: Path, view: ViewTransform, folder: Path) -> SourceImage:
    """Read an image completely, so that its file can be deleted. `folder` holds the files of `view`."""
    with _opened(path) as file:
        is_linear = file.format_name() in _LINEAR_FORMATS
        pixels = _read_channels(file, path.name, *_main_channels(file), as_float=is_linear)
    return SourceImage(path.name, pixels, view, read_view_table(view, folder) if is_linear else None)


def read_view_table(view: ViewTransform, folder: Path) -> Floats | None:
    return _read_table(folder / view.table) if view.table else None


def layer_names(path: Path) -> list[str]:
    """Return the names of an image's layers, apart from the colours of its final picture."""
    with _opened(path) as file:
        return list(_other_layers(file))


def read_layer(path: Path, name: str) -> tuple[list[str], Floats]:
    """Return the channel names and the values of one of `layer_names`."""
    with _opened(path) as file:
        part, channels = _other_layers(file)[name]
        values = _read_channels(file, path.name, part, channels, as_float=True)
        return [file.spec().channelnames[channel] for channel in channels], values


def group_channels(names: Sequence[str], skip: Container[int] = ()) -> dict[str, list[int]]:
    """Return the indices of each layer's channels, in the order RGBA or XYZW. `normal.X` belongs to the layer `normal`."""
    layers: dict[str, list[int]] = {}
    for index in sorted(range(len(names)), key=lambda one: "RGBXYZWUVA".find(names[one][-1:].upper())):
        if index not in skip:
            layer, _, channel = names[index].rpartition(".")
            is_alpha = channel == "A" and layer not in layers
            layers.setdefault("Alpha" if is_alpha else layer or channel, []).append(index)
    return dict(sorted(layers.items(), key=lambda item: min(item[1])))


def _other_layers(file: Any) -> dict[str, tuple[int, list[int]]]:
    main_part, main = _main_channels(file)
    return {
        name: (part, channels)
        for part, names in enumerate(_channel_names(file))
        for name, channels in group_channels(names, main[:3] if part == main_part else ()).items()
    }


def _channel_names(file: Any) -> list[Sequence[str]]:
    """Return the channels of each part. Other formats than EXR use parts for animation or thumbnails."""
    parts: list[Sequence[str]] = []
    while (not parts or file.format_name() == "openexr") and file.seek_subimage(len(parts), 0):
        parts.append(file.spec().channelnames)
    return parts


def _read_channels(file: Any, name: str, part: int, channels: list[int], *, as_float: bool) -> NDArray[Any]:
    file.seek_subimage(part, 0)
    spec, first = file.spec(), min(channels)
    kind = "float" if as_float else "uint8" if spec.format.size() == 1 else "uint16"
    pixels: NDArray[Any] | None = file.read_image(part, 0, first, max(channels) + 1, kind)
    if pixels is None:
        raise UnreadableFrame(name=name, reason=_reason(file.geterror()))
    if channels != list(range(first, first + pixels.shape[2])):
        pixels = pixels[..., [channel - first for channel in channels]]
    return _in_display_window(pixels, spec) if file.format_name() == "openexr" else pixels


@contextmanager
def _opened(path: Path) -> Iterator[Any]:
    config = OpenImageIO.ImageSpec()
    config.attribute("oiio:UnassociatedAlpha", 1)
    file = OpenImageIO.ImageInput.open(str(path), config)
    if file is None:
        raise UnreadableFrame(name=path.name, reason=_reason(OpenImageIO.geterror()))
    try:
        spec = file.spec()
        if max(spec.width, spec.height, *_size(spec, file.format_name())) > MAX_SIDE:
            raise UnreadableFrame(name=path.name, reason=f"a side is longer than {MAX_SIDE} pixels")
        yield file
    finally:
        file.close()


def _reason(error: str) -> str:
    return error.strip().partition("\n")[0].rstrip(".") or "it is damaged"


def _size(spec: Any, file_format: str) -> tuple[int, int]:
    return (spec.full_width, spec.full_height) if file_format == "openexr" else (spec.width, spec.height)


def _main_channels(file: Any) -> tuple[int, list[int]]:
    """Return the part of the file that holds the picture, and the indices of its red, green, blue and alpha."""
    parts = _channel_names(file)
    layers = {
        prefix.rstrip("."): (part, [names.index(prefix + c) for c in "RGBA" if prefix + c in names])
        for part, names in enumerate(parts)
        for prefix in (name.removesuffix("R") for name in names)
        if all(prefix + c in names for c in "RGB")
    }
    if not layers:  # greyscale
        return 0, [0, 0, 0, *([parts[0].index("A")] if "A" in parts[0] else [])]
    combined = (name for name in layers if name.endswith(".Combined"))
    return layers[next(name for name in (*_MAIN_LAYERS, *combined, *layers) if name in layers)]


def _in_display_window(pixels: Floats, spec: Any) -> Floats:
    """Crop an EXR's overscan, and pad a render region with black."""
    if spec.roi == spec.roi_full:
        return pixels
    x, y = spec.x - spec.full_x, spec.y - spec.full_y
    whole = np.zeros((spec.full_height, spec.full_width, pixels.shape[2]), np.float32)
    source, target = pixels[max(-y, 0) :, max(-x, 0) :], whole[max(y, 0) :, max(x, 0) :]
    height, width = min(len(source), len(target)), min(source.shape[1], target.shape[1])
    target[:height, :width] = source[:height, :width]
    return whole


def _read_table(path: Path) -> Floats:
    with _opened(path) as file:
        table: Floats | None = file.read_image(0, 0, 0, 3, "float")
        file.geterror()  # OpenImageIO prints errors that were not fetched
    if table is None or table.shape != (TABLE_POINTS, TABLE_POINTS**2, 3):
        raise UnreadableFrame(name=path.name, reason="it is not the lookup table of a view transform")
    return table.reshape(-1, 3)
