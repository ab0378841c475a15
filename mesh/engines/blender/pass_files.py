"""Reads and writes the files in which passes travel to and from Blender: float32, one pass after the other."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

import numpy as np

from mesh.render.pixels import Pixels

Pass = tuple[str, str]
"""A name and its channels, such as ("Normal", "XYZ")."""
Passes = dict[str, Pixels]
"""Each is (height, width, channels) with rows from the bottom, as in Blender."""


def read_passes(file: Path, passes: Sequence[Pass], width: int, height: int) -> Passes:
    """Read what `inside/open_render.py` has written."""
    with file.open("rb") as source:
        return {
            name: np.fromfile(source, np.float32, height * width * len(channels)).reshape(height, width, -1)
            for name, channels in passes
        }


def write_passes(file: Path, passes: Iterable[Pixels]) -> None:
    """Write the file that `inside/finish.py` reads."""
    with file.open("wb") as output:
        for pixels in passes:
            output.write(np.ascontiguousarray(pixels, np.float32).data)


def stacked(passes: Iterable[Pixels]) -> Pixels:
    """Join passes into one picture with the top row first."""
    return np.concatenate(list(passes), axis=2)[::-1]


def unstacked(picture: Pixels, passes: Sequence[Pass]) -> Passes:
    """The inverse of `stacked`."""
    ends = np.cumsum([len(channels) for _, channels in passes])
    return dict(zip(dict(passes), np.split(picture[::-1], ends[:-1], axis=2), strict=True))
