"""Cycles' denoiser over a frame that was rendered in pieces, to the bit what it does within a render.

Blender denoises EXRs of its own kind. Rows are in the order in which a render has them, from the bottom: the denoiser's network
does not treat up and down alike.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path

import numpy as np

from mesh.render.pixels import Pixels
from mesh.system import files

_LAYER = "Frame"


def denoise(
    passes: Mapping[str, Pixels], run: Callable[[Path, Path], None], work: Path, *, sums: bool
) -> Pixels:
    """Return the denoised image (height, width, 4) for passes whose rows begin at the bottom.

    `run` makes Cycles denoise one file into another. Both are temporary files in `work`. With `sums`, the
    denoiser receives the sums of all samples instead of their means, because its logarithmic auto-exposure
    may round differently for the two, even if the sample count is a power of two.
    """
    picture, samples = passes["Combined"], passes["Debug Sample Count"]
    noisy, denoised = work / "noisy.exr", work / "denoised.exr"
    scale = samples if sums else np.float32(1)
    light = picture[..., :3] * scale
    _write(
        noisy,
        {
            "Combined": ("RGB", light),
            "Denoising Albedo": ("RGB", passes["Denoising Albedo"]),
            "Denoising Normal": ("XYZ", passes["Denoising Normal"]),
            "Vector": ("XYZW", np.zeros_like(picture)),  # required, but only used between frames
        },
    )
    try:
        run(noisy, denoised)
        light = _read(denoised) / scale
    finally:
        files.remove(noisy)
        files.remove(denoised)
    # In a normal render, Cycles writes sums back to its buffers and divides them when they are read.
    # Reproduce both roundings.
    light = (light * samples) * (np.float32(1) / samples)
    return np.concatenate((light, picture[..., 3:]), axis=2)


def _write(file: Path, passes: Mapping[str, tuple[str, Pixels]]) -> None:
    import OpenImageIO

    pixels = np.ascontiguousarray(np.concatenate([values for _, values in passes.values()], axis=2))
    height, width, channels = pixels.shape
    spec = OpenImageIO.ImageSpec(width, height, channels, OpenImageIO.FLOAT)
    spec.channelnames = tuple(
        f"{_LAYER}.{name}.{channel}" for name, (names, _) in passes.items() for channel in names
    )
    spec.attribute("compression", "none")
    spec.attribute(f"cycles.{_LAYER}.samples", "1")
    output = OpenImageIO.ImageOutput.create(str(file))
    if not (output and output.open(str(file), spec) and output.write_image(pixels) and output.close()):
        raise OSError(None, OpenImageIO.geterror(), str(file))


def _read(file: Path) -> Pixels:
    import OpenImageIO

    source = OpenImageIO.ImageInput.open(str(file))
    if source is None:
        raise OSError(None, OpenImageIO.geterror(), str(file))
    names = source.spec().channelnames
    wanted = [names.index(f"{_LAYER}.Combined.{channel}") for channel in "RGB"]
    pixels = np.asarray(source.read_image(0, 0, min(wanted), max(wanted) + 1, OpenImageIO.FLOAT), np.float32)
    source.close()
    return pixels[..., [index - min(wanted) for index in wanted]]
