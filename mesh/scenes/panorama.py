"""Images that light a scene as its environment.

Whether a file can be one at all shows in its first bytes, which the command looks at before anything else; reading the
pixels loads an image library.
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
"""23170 x 11585: three gigabytes of light."""

_HEAD = 16
_MARKS: tuple[bytes, ...] = (
    b"#?RADIANCE",
    b"#?RGBE",
    b"\x76\x2f\x31\x01",  # OpenEXR
    b"\x89PNG\r\n\x1a\n",
    b"\xff\xd8\xff",  # JPEG
    b"II*\x00",  # TIFF, of either byte order
    b"MM\x00*",
)
"""How files of the kinds that are read begin."""


class NoPanorama(MeshError):
    """{file} cannot be used as an environment: {reason}. Specify an equirectangular .hdr or .exr file, or `sky` for a procedural sky."""

    exit_code = ExitCode.USAGE


def check_panorama(file: Path) -> None:
    """Raises NoPanorama for what is no image, or of a kind that is not read."""
    try:
        with file.open("rb") as stream:
            head = stream.read(_HEAD)
    except OSError as error:
        raise NoPanorama(file=file, reason=error.strerror) from error
    if not head:
        raise NoPanorama(file=file, reason="it is empty")
    if POINTER.startswith(head):
        raise NoPanorama(file=file, reason="it is only a Git LFS pointer; `git lfs pull` fetches the image")
    if not head.startswith(_MARKS):
        raise NoPanorama(file=file, reason="it is not in a supported image format")


def read_panorama(file: Path, name: str) -> NDArray[np.float32]:
    """Its light, (height, width, 3): pictures whose pixels are whole numbers are taken to be made for screens (sRGB).

    Raises NoPanorama, which calls it `name`, as people do."""
    import numpy as np
    import OpenImageIO

    def refuse(reason: str) -> NoPanorama:
        return NoPanorama(file=name, reason=reason.partition("\n")[0].rstrip(". ") or "it is damaged")

    # The library knows formats that name other files; those are not for scenes from elsewhere.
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
        pixels = _meaning(np.iinfo(pixels.dtype).max)[pixels]
    if pixels.shape[2] < 3:
        pixels = np.repeat(pixels[:, :, :1], 3, axis=2)
    return np.ascontiguousarray(pixels, np.float32)


def _meaning(most: int) -> NDArray[np.float32]:
    """The light that each code of an sRGB picture stands for, whose codes go up to `most`. The same bits everywhere:
    a power of 2.4 is that of 2 times the fifth root of the square, which Newton's method finds."""
    import numpy as np

    code = np.arange(most + 1) / most
    base = (code + 0.055) / 1.055
    square = base * base
    root = np.ones_like(square)
    for _ in range(12):
        root = (4.0 * root + square / (root * root * root * root)) / 5.0
    return np.where(code <= 0.04045, code / 12.92, square * root).astype(np.float32)
