"""Draws frame numbers into a movie's frames."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageDraw, ImageFont


def with_number(pixels: NDArray[Any], number: int, level: float = 1.0) -> NDArray[Any]:
    """Return a copy of RGB or RGBA pixels with the number in the bottom right corner, in white on black.

    `level` is the value of that white, from 0 to 1.
    """
    height, width = pixels.shape[:2]
    size, text = max(10, height // 24), f"{number:04d}"
    font = ImageFont.load_default(size)
    label = Image.new("L", (round(font.getlength(text)) + size // 2, size * 5 // 4))
    ImageDraw.Draw(label).text((size // 4, 0), text, fill=255, font=font)
    white = np.iinfo(pixels.dtype).max
    grey = np.asarray(label)[-height:, -width:].astype(pixels.dtype) * (white // 255)
    if level != 1:
        grey = (grey * level).astype(pixels.dtype)
    result = pixels.copy()
    corner = result[-grey.shape[0] :, -grey.shape[1] :]
    corner[..., :3], corner[..., 3:] = grey[..., None], white
    return result
