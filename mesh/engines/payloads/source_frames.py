"""Reads another job's frame as the source of a movie or a package. Only renderer processes import this."""

from __future__ import annotations

from pathlib import Path

from mesh.engines.contract import InputFrame
from mesh.media.color_spaces import LINEAR
from mesh.media.conversion import SourceImage
from mesh.media.description import NO_OVERRIDES, SourceOverrides, pixel_aspect
from mesh.media.frames import read_frame
from mesh.media.settings import ViewTransform
from mesh.model.look import Look
from mesh.system import files


def read_input(
    frame: InputFrame,
    look: Look,
    view: ViewTransform,
    folder: Path,
    overrides: SourceOverrides | None,
    file: str = "",
) -> SourceImage:
    """Read one source frame.

    `look` applies to pixels of the built-in renderer, and `view` to files. If `overrides` is None, nodes of
    release 0.2.0 share the job, so pixels are rounded to 8 bits as those nodes do. `file` selects one of the
    frame's files instead of the first.
    """
    if overrides is not None and not frame.picture.files:
        light, exposure = frame.light(look)
        own = ViewTransform(look.view, exposure, ocio=look.ocio)
        return SourceImage(
            f"frame {frame.frame}", light, own, color=LINEAR, aspect=pixel_aspect(overrides.aspect)
        )
    path = frame.file(file) if file else frame.image(look)
    try:
        return read_frame(path, view, folder, overrides or NO_OVERRIDES, name=f"frame {frame.frame}")
    finally:
        files.remove(path)
