"""Environment images, which light a scene.

The command checks a file's first bytes before anything else. Only reading the pixels loads an image library.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from mesh.errors import ExitCode, MeshError
from mesh.scenes.gltf.uris import POINTER

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

MAX_PIXELS = 1 << 28
"""That is 23170 x 11585, or three gigabytes when decoded."""

_HEAD = 16
_MAGIC_NUMBERS: tuple[bytes, ...] = (
    b"#?RADIANCE",
    b"#?RGBE",
    b"\x76\x2f\x31\x01",  # OpenEXR
    b"\x89PNG\r\n\x1a\n",
    b"\xff\xd8\xff",  # JPEG
    b"II*\x00",  # TIFF, of either byte order
    b"MM\x00*",
)
"""The magic numbers of the supported formats."""


class NoPanorama(MeshError):
    """{file} cannot be used as an environment: {reason}. Specify an equirectangular .hdr or .exr file, or `sky` for a procedural sky."""

    exit_code = ExitCode.USAGE


def check_panorama(file: Path) -> None:
    """Raises NoPanorama unless the file is readable, and starts like an image of a supported format."""
    try:
        with file.open("rb") as stream:
            head = stream.read(_HEAD)
    except OSError as error:
        raise NoPanorama(file=file, reason=error.strerror) from error
    if not head:
        raise NoPanorama(file=file, reason="it is empty")
    if POINTER.startswith(head):
        raise NoPanorama(file=file, reason="it is only a Git LFS pointer; `git lfs pull` fetches the image")
    if not head.startswith(_MAGIC_NUMBERS):
        raise NoPanorama(file=file, reason="it is not in a supported image format")


def read_panorama(file: Path, name: str) -> NDArray[np.float32]:
    """Return the linear pixels, (height, width, 3). 8- and 16-bit integer images are taken to be sRGB.

    Raises NoPanorama, which refers to the file as `name`.
    """
    import numpy as np
    import OpenImageIO

    def refuse(reason: str) -> NoPanorama:
        return NoPanorama(file=name, reason=reason.partition("\n")[0].rstrip(". ") or "it is damaged")

    # OpenImageIO supports formats that refer to other files, which an untrusted scene must not use.
    try:
        check_panorama(file)
    except NoPanorama as error:
        raise refuse(str(error.details["reason"])) from error
    image = OpenImageIO.ImageInput.open(str(file))
    if image is None:
        raise refuse(OpenImageIO.geterror())
    spec = image.spec()
    if spec.width * spec.height > MAX_PIXELS:
        raise refuse(f"it has {spec.width} x {spec.height} pixels, and the maximum is {MAX_PIXELS}")
    kind = spec.format.basetype
    if kind not in (OpenImageIO.UINT8, OpenImageIO.UINT16):
        kind = OpenImageIO.FLOAT
    pixels = image.read_image(0, 0, 0, min(spec.nchannels, 3), kind)
    image.close()
    if pixels is None or pixels.ndim != 3:
        raise refuse(image.geterror())
    if kind is not OpenImageIO.FLOAT:
        pixels = _srgb_table(np.iinfo(pixels.dtype).max)[pixels]
    if pixels.shape[2] < 3:
        pixels = np.repeat(pixels[:, :, :1], 3, axis=2)
    return np.ascontiguousarray(pixels, np.float32)


def _srgb_table(max_code: int) -> NDArray[np.float32]:
    """Return the linear value of each sRGB code from 0 to `max_code`, with the same bits on every machine.

    The power of 2.4 is computed as the square times its fifth root, which Newton's method finds.
    """
    import numpy as np

    code = np.arange(max_code + 1) / max_code
    base = (code + 0.055) / 1.055
    square = base * base
    root = np.ones_like(square)
    for _ in range(12):
        root = (4.0 * root + square / (root * root * root * root)) / 5.0
    return np.where(code <= 0.04045, code / 12.92, square * root).astype(np.float32)
