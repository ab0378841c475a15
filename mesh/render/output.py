"""Assembles a frame's payloads and writes it: EXR with all channels, or PNG through a view transform.

It needs numpy and OpenImageIO, but never numba. Layers are channels named `layer.X`, as compositing programs
expect, and the engine's notes become attributes. Files depend only on the pixels and the given metadata, so
any number of nodes gives the same bytes. Each file is written beside its target under a temporary name,
synced and renamed, so a reader sees the whole file or none.
"""

from __future__ import annotations

import math
import os
import sys
import tempfile
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
import OpenImageIO
from numpy.typing import NDArray

from mesh.errors import MeshError
from mesh.model.look import Depth, Look, Metering, Remark
from mesh.model.traits import FRAME_IN_MEMORY
from mesh.model.unfinished import unfinished
from mesh.model.units import Grid
from mesh.render.cryptomatte import matte_metadata
from mesh.render.denoise import denoised
from mesh.render.ocio import to_display_by_ocio
from mesh.render.pixels import BadPixels, Notes, Payload
from mesh.render.remarks import remark_on_light, remark_on_picture
from mesh.render.views import to_display
from mesh.system import files, resources

F32 = NDArray[np.float32]

_PNG_END = b"\x00\x00\x00\x00IEND\xaeB`\x82"
"""The chunk that ends every PNG. Without it the pixels are complete, but strict readers refuse the file."""
_NEARLY_FULL = 1 << 20
"""If fewer bytes than this are free, a truncated file is attributed to a full disk."""


class FrameNotWritten(MeshError):
    """The frame could not be written to {path}: {reason}. Nothing was left there; free some space or choose
    another folder with -o, then run `mesh collect` with --skip-existing, or with --overwrite-older if frames were
    to be replaced. Finished frames are not rendered twice."""


class FrameIncomplete(MeshError):
    """The frame cannot be assembled: buckets {missing} are missing. Its results are damaged, and must be
    rendered again."""


class FormatUnknown(MeshError):
    """{path} has an unsupported file extension. Use .exr or .png."""


@dataclass(frozen=True, slots=True, eq=False)
class Frame:
    """A whole frame: float32 pixels (height, width, planes), and the metadata for its files."""

    pixels: F32
    planes: tuple[str, ...]
    notes: Notes = Notes()  # noqa: RUF009 - frozen


def assemble(payloads: Iterable[Payload], scratch: Path | None = None) -> Frame:
    """Assemble a frame from payloads that cover it. A very large frame is mapped from an unnamed file in the
    folder `scratch`.

    Raises FrameIncomplete if a bucket is missing, BadPixels if the payloads belong to different frames, and
    FrameNotWritten if the folder has no free space.
    """
    first: Payload | None = None
    grid = Grid(1, 1, 1)
    frame = np.zeros((0, 0, 0), np.float32)
    missing: set[int] = set()
    mattes: dict[str, set[str]] = {}
    for payload in payloads:
        if first is None:
            first, grid = replace(payload, buckets=()), payload.grid
            frame = _room((grid.height, grid.width, len(payload.planes)), scratch)
            missing = set(range(grid.count))
        _check_same_frame(first, payload)
        for matte, seen in payload.notes.mattes:
            mattes.setdefault(matte, set()).update(seen)
        for index, pixels in zip(range(payload.unit.start, payload.unit.stop), payload.buckets, strict=True):
            rect = grid.rect(index)
            frame[rect.y0 : rect.y1, rect.x0 : rect.x1] = pixels
            missing.discard(index)
        # Free this payload before the next is unpacked, because each may be half a gigabyte.
        del payload, pixels
    if first is None or missing:
        raise FrameIncomplete(missing=_listed(missing) if first is not None else "all")
    merged = tuple((matte, tuple(sorted(mattes[matte]))) for matte in sorted(mattes))
    return Frame(frame, first.planes, replace(first.notes, mattes=merged))


def _room(shape: tuple[int, int, int], scratch: Path | None) -> F32:
    """Allocate a black frame. On Linux, a large one is mapped from a file in `scratch`, so that the system
    can page it out."""
    size = 4 * math.prod(shape)
    if scratch is None or size <= FRAME_IN_MEMORY or sys.platform != "linux":
        return np.zeros(shape, np.float32)
    try:
        with tempfile.TemporaryFile(dir=scratch) as file:
            # Reserve the space now. With a mapped file, a full disk would later kill the process instead of
            # raising an error.
            os.posix_fallocate(file.fileno(), 0, size)
            return np.memmap(file, np.float32, "r+", shape=shape)
    except OSError as error:
        raise FrameNotWritten(path=scratch, reason=error.strerror or str(error)) from error


def _check_same_frame(first: Payload, other: Payload) -> None:
    """Raises BadPixels."""
    if (first.grid, first.unit.frame, first.planes, first.notes.facts, first.notes.exact) != (
        other.grid,
        other.unit.frame,
        other.planes,
        other.notes.facts,
        other.notes.exact,
    ):
        raise BadPixels(
            reason=f"units of frame {first.unit.frame} and {other.unit.frame} do not fit together"
        )


def _listed(numbers: set[int]) -> str:
    shown = ", ".join(str(n) for n in sorted(numbers)[:8])
    return shown if len(numbers) <= 8 else f"{shown} and {len(numbers) - 8} more"


def write_frame(
    frame: Frame,
    path: Path,
    metadata: Sequence[tuple[str, str]] = (),
    look: Look = Look(),  # noqa: B008 - frozen
) -> Remark | None:
    """Write an assembled frame in the format of the path's extension. `look` never changes the light values
    of an .exr, but is applied to a .png.

    Returns a remark for the user, if any. Raises FrameNotWritten, FormatUnknown, DenoiserMissing,
    OcioUnusable.
    """
    ending = path.suffix.lower()
    if ending == ".exr":
        _write(path, _exr_spec(frame, metadata, look.depth), frame.pixels)
        return remark_on_light(frame.pixels)
    if ending == ".png":
        color = denoised(frame.pixels, frame.planes) if look.denoise else frame.pixels[:, :, :3]
        metered = look.metered(frame.notes.exposure)
        shown = (
            to_display(color, look.view, look.exposure + metered)
            if look.ocio is None
            else to_display_by_ocio(color, look.ocio, look.exposure + metered)
        )
        height, width = shown.shape[:2]
        _write(path, OpenImageIO.ImageSpec(width, height, 3, OpenImageIO.UINT8), shown)
        asked = look.metering is Metering.ALWAYS
        return remark_on_light(frame.pixels) or remark_on_picture(shown, 0.0 if asked else metered)
    raise FormatUnknown(path=path)


def _exr_spec(frame: Frame, metadata: Sequence[tuple[str, str]], depth: Depth) -> OpenImageIO.ImageSpec:
    height, width, count = frame.pixels.shape
    spec = OpenImageIO.ImageSpec(width, height, count, OpenImageIO.FLOAT)
    spec.channelnames = frame.planes
    spec.channelformats = tuple(
        OpenImageIO.HALF if depth is Depth.HALF and name not in frame.notes.exact else OpenImageIO.FLOAT
        for name in frame.planes
    )
    if "A" in frame.planes:
        spec.alpha_channel = frame.planes.index("A")
    spec.attribute("compression", "zip")
    spec.attribute("oiio:ColorSpace", "lin_rec709")
    # OpenImageIO stores the current time unless it is given one, and files must not depend on when they were
    # written.
    attributes = [("DateTime", "1970:01:01 00:00:00"), *frame.notes.facts, *metadata]
    for matte, names in frame.notes.mattes:
        attributes += matte_metadata(matte, names)
    for key, value in attributes:
        spec.attribute(key, value)
    return spec


def _write(path: Path, spec: OpenImageIO.ImageSpec, pixels: NDArray[np.float32] | NDArray[np.uint8]) -> None:
    """Write the image to a neighbour of `path`, sync it and rename it."""
    temporary = unfinished(path, os.getpid())
    try:
        _write_image(temporary, path, spec, pixels)
        _check_whole(temporary, path)
        files.sync(temporary)
        files.replace(temporary, path)
        files.sync(path.parent)
    except OSError as error:
        raise FrameNotWritten(path=path, reason=error.strerror or str(error)) from error
    finally:
        with suppress(OSError):
            files.remove(temporary)


def _write_image(
    temporary: Path, path: Path, spec: OpenImageIO.ImageSpec, pixels: NDArray[np.float32] | NDArray[np.uint8]
) -> None:
    # Create the file directly first, because the system's error is clearer than the library's.
    with temporary.open("wb"):
        pass
    out = OpenImageIO.ImageOutput.create(str(temporary))
    if out is None or not out.open(str(temporary), spec):
        reason = out.geterror() if out is not None else OpenImageIO.geterror()
        reason = reason.replace(str(temporary), path.name)
        raise FrameNotWritten(path=path, reason=reason or "the file cannot be opened")
    written = out.write_image(np.ascontiguousarray(pixels))
    # A full disk often shows only when the last bytes are flushed.
    if not (out.close() and written):
        raise FrameNotWritten(
            path=path, reason=_why_cut_off(path, out.geterror().replace(str(temporary), path.name))
        )


def _check_whole(temporary: Path, path: Path) -> None:
    """Read the last scanline back, because no return value reports a disk that fills up while a PNG is
    written. Raises FrameNotWritten."""
    image = OpenImageIO.ImageInput.open(str(temporary))
    last = None
    if image is not None:
        last = image.read_scanline(image.spec().height - 1, 0, OpenImageIO.UNKNOWN)
        image.close()
    if last is None or (path.suffix.lower() == ".png" and not _ends_with(temporary, _PNG_END)):
        OpenImageIO.geterror()  # clear the error, or it would be reported for the next file
        raise FrameNotWritten(path=path, reason=_why_cut_off(path, ""))


def _ends_with(file: Path, end: bytes) -> bool:
    with file.open("rb") as stream:
        stream.seek(-min(len(end), file.stat().st_size), os.SEEK_END)
        return stream.read() == end


def _why_cut_off(path: Path, words: str) -> str:
    """Return why a file is truncated: a full disk if little space is free, or else the library's message."""
    if resources.disk_usage(path.parent).free < _NEARLY_FULL:
        return "the disk is full"
    return words.strip().rstrip(".") or "the file is cut off"
