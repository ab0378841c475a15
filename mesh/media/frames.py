"""Reads the image files that become a movie's frames."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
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
        part, channels = _main_channels(file)
        file.seek_subimage(part, 0)
        spec, first = file.spec(), min(channels)
        kind = "float" if is_linear else "uint8" if spec.format.size() == 1 else "uint16"
        pixels = file.read_image(part, 0, first, max(channels) + 1, kind)
        if pixels is None:
            raise UnreadableFrame(name=path.name, reason=_reason(file.geterror()))
        if channels != list(range(first, first + pixels.shape[2])):
            pixels = pixels[..., [channel - first for channel in channels]]
        if file.format_name() == "openexr":
            pixels = _in_display_window(pixels, spec)
    table = _read_table(folder / view.table) if is_linear and view.table else None
    return SourceImage(path.name, pixels, view, table)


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
    parts: list[Sequence[str]] = [file.spec().channelnames]
    while file.format_name() == "openexr" and file.seek_subimage(len(parts), 0):
        parts.append(file.spec().channelnames)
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
