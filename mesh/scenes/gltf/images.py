"""Decodes PNG, JPEG, WebP and other images to 8-bit RGBA without colour conversion, in threads.

Only images that a material uses are decoded. Pillow does it, because OpenImageIO's Python binding cannot read from
memory. Its decoders use integers, so the pixels do not depend on the CPU. Dimensions are checked before anything is
allocated.
"""

from __future__ import annotations

import io
import os
import struct
import zlib
from concurrent.futures import ThreadPoolExecutor
from typing import NoReturn

import numpy as np
from PIL import Image as Pillow

from mesh.scenes.description import U8, Image
from mesh.scenes.errors import MissingFiles, UnsafeReference
from mesh.scenes.findings import Unreadable
from mesh.scenes.gltf.buffers import Buffers
from mesh.scenes.gltf.cursor import Value
from mesh.scenes.gltf.uris import POINTER

_MAX_QUOTED = 80
"""The maximum characters of a name that an error quotes."""

MAX_SIDE = 32768
MAX_PIXELS = 1 << 28
"""The limit for all images of a scene together, which is one gibibyte when decoded."""

_FORMATS = ("PNG", "JPEG", "WEBP", "TIFF", "BMP", "GIF")
"""glTF allows only the first two, but exporters pass other formats through."""
_DAMAGE = (OSError, SyntaxError, ValueError, EOFError, struct.error, zlib.error)


class BadImage(Exception):
    """An unusable image. The message is worded to follow the image's name."""


class Images:
    """Gathers the images that textures ask for, then decodes them all at once."""

    def __init__(self, values: tuple[Value, ...], buffers: Buffers) -> None:
        self._values = values
        self._buffers = buffers
        self._wanted: dict[tuple[int, float | None], int] = {}

    @property
    def count(self) -> int:
        return len(self._values)

    def place(self, index: int) -> str:
        """Return an image's path in the JSON, such as `images[3]`."""
        return self._values[index].where

    def want(self, index: int, gloss: float | None = None) -> int:
        """Request the file's image `index`, and return its index in the scene's images.

        With `gloss`, green becomes 1 - gloss * alpha, which turns a glossiness texture into one for roughness.
        """
        return self._wanted.setdefault((index, gloss), len(self._wanted))

    def decode(self) -> tuple[Image, ...]:
        """All images asked for, in the order they were first asked for. Raises BadScene."""
        opened = []
        for index, gloss in self._wanted:
            value = self._values[index]
            try:
                opened.append((value, self._open(value), gloss))
            except BadImage as error:
                _refuse(value, error)
        self._check_total_pixels([picture for _, picture, _ in opened])
        with ThreadPoolExecutor(min(8, os.cpu_count() or 1)) as pool:
            return tuple(pool.map(lambda item: _decode(*item), opened))

    def unreadable(self) -> tuple[Unreadable, ...]:
        """Return the file's unreadable images. Requested ones are decoded fully; of the others, only the header is read.

        Raises BadScene if the requested ones are too large together.
        """
        wanted = {index for index, _ in self._wanted}
        found: dict[int, BadImage] = {}
        opened: dict[int, Pillow.Image] = {}
        for index, value in enumerate(self._values):
            try:
                opened[index] = self._open(value)
            except BadImage as error:
                found[index] = error
        needed = {index: picture for index, picture in opened.items() if index in wanted}
        self._check_total_pixels(list(needed.values()))

        def load(index: int) -> None:
            try:
                with needed[index] as picture:
                    picture.load()
            except _DAMAGE as error:
                found[index] = _damaged(error)

        with ThreadPoolExecutor(min(8, os.cpu_count() or 1)) as pool:
            list(pool.map(load, needed))
        values = self._values
        return tuple(
            Unreadable(values[at].where, _name(values[at]) or values[at].where, str(found[at]), at in wanted)
            for at in sorted(found)
        )

    def _check_total_pixels(self, pictures: list[Pillow.Image]) -> None:
        pixels = sum(picture.width * picture.height for picture in pictures)
        if pixels > MAX_PIXELS:
            self._values[0].fail(
                f"and the other images have {pixels} pixels; the maximum is {MAX_PIXELS}",
                "Use smaller textures.",
            )

    def _open(self, value: Value) -> Pillow.Image:
        """Read an image's header, without decoding its pixels. Raises BadImage."""
        # Pillow's own limit is below ours, and would reject large textures.
        Pillow.MAX_IMAGE_PIXELS = None
        formats = (*_FORMATS, "TGA") if value.text("uri").lower().endswith(".tga") else _FORMATS
        try:
            data = self._bytes(value)
            if data.startswith(POINTER):
                raise BadImage("is only a Git LFS pointer; `git lfs pull` fetches the image")
            picture = Pillow.open(io.BytesIO(data), formats=formats)
        except MissingFiles as error:
            raise BadImage("is missing") from error
        except UnsafeReference as error:
            raise BadImage(f"refers to {error.details['reference']!r}, {error.details['reason']}") from error
        except _DAMAGE as error:
            raise BadImage("is damaged or is not a PNG, JPEG or WebP image") from error
        if not (0 < picture.width <= MAX_SIDE and 0 < picture.height <= MAX_SIDE):
            raise BadImage(f"is {picture.width} x {picture.height}; the maximum is {MAX_SIDE}")
        return picture

    def _bytes(self, value: Value) -> bytes:
        view = value.index("bufferView", self._buffers.view_count, "bufferViews")
        if view >= 0:
            return bytes(self._buffers.view(view))
        return self._buffers.file_bytes(value, value.text("uri"))


def _name(value: Value) -> str:
    """Return an image's display name, which is empty for an embedded image without a name."""
    uri = value.text("uri")
    return (value.text("name") if uri.startswith("data:") else uri or value.text("name"))[:_MAX_QUOTED]


def _refuse(value: Value, error: BadImage) -> NoReturn:
    name = _name(value)
    value.fail(f"{f'({name}) ' if name else ''}{error}", "Save it again as PNG.")


def _damaged(error: BaseException) -> BadImage:
    return BadImage(f"is a damaged image ({str(error)[:80]})")


def _decode(value: Value, picture: Pillow.Image, gloss: float | None) -> Image:
    try:
        pixels = _to_rgba8(picture)
    except _DAMAGE as error:
        _refuse(value, _damaged(error))
    if gloss is not None:
        pixels = pixels.copy()
        pixels[:, :, 1] = np.rint(255.0 - gloss * pixels[:, :, 3].astype(np.float64)).astype(np.uint8)
    return Image(value.text("name") or value.text("uri")[:80] or value.where, pixels)


def _to_rgba8(picture: Pillow.Image) -> U8:
    if picture.mode.startswith("I"):
        # 16-bit grey: Pillow would clamp rather than scale.
        grey = (np.asarray(picture).astype(np.uint32) >> 8).astype(np.uint8)
        return np.ascontiguousarray(np.stack([grey, grey, grey, np.full_like(grey, 255)], axis=-1))
    return np.ascontiguousarray(np.asarray(picture.convert("RGBA"), np.uint8))
