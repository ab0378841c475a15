"""Pixels of a result as any program reads them: nothing is packed, and nothing has to be known of payloads."""

from __future__ import annotations

import struct
from collections.abc import Iterator

from mesh.errors import ExitCode, MeshError
from mesh.model.traits import Picture

_BUCKET = struct.Struct("<4I")


class UnknownPlane(MeshError):
    """The result has no plane {name!r}. Its planes are {planes}."""

    kind = "UnknownPlane"
    exit_code = ExitCode.USAGE


def plain(payload: bytes, picture: Picture, names: tuple[str, ...]) -> Iterator[bytes]:
    """Some planes of a payload, one bucket after the other: where it begins from the left and from the top, its width and its
    height (uint32), then its pixels, row by row from the top, each with its planes as they are named here (float32). All of it is
    little-endian. Raises BadPixels, UnknownPlane."""
    from mesh.render.pixels import (  # brings numpy, which a node does without where nobody asks
        BadPixels,
        unfold,
    )

    result, buckets = unfold(payload)
    if (result.grid, result.planes) != (picture.grid, picture.planes):
        raise BadPixels(reason="they belong to another picture than the one that the job specifies")
    for name in names:
        if name not in result.planes:
            raise UnknownPlane(name=name, planes=", ".join(result.planes))
    places = [result.planes.index(name) for name in names]
    for index, pixels in enumerate(buckets, result.unit.start):
        rect = result.grid.rect(index)
        yield _BUCKET.pack(rect.x0, rect.y0, rect.width, rect.height)
        yield pixels[..., places].astype("<f4").tobytes()
