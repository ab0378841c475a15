"""A frame's key, and the first difference from an earlier version of the frame."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from hashlib import file_digest, sha256
from pathlib import Path
from typing import Any

import numpy as np
import OpenImageIO

from mesh.lazy.dataclasses import dataclass
from mesh.model.reuse import KEY_BYTES, MAX_PARTS_BYTES

PROBE = "the test render at one sample"
_OBJECTS = "the list of objects"
_HALF = 4
"""The bytes that a table has for a part's name, and for its digest. They only explain, and never decide."""


@dataclass(frozen=True, slots=True)
class FrameParts:
    digests: Mapping[str, str]
    """By their names for users, in the order in which differences are reported."""
    unlisted: str = "the scene"
    """What has changed if none of those has."""

    @classmethod
    def of(cls, probed: Any, frame: int, colors: Path | None) -> FrameParts:
        """`probed` is what `inside/render.py` has returned, and `colors` is the folder of the job's colour configuration."""
        names = _without_versions([_without_frame(name, frame) for name, _ in probed["files"]])
        return cls(
            {
                **common_parts(probed["build"], colors),
                _OBJECTS: "",
                **probed["parts"],
                "the list of output files": ascii(names),
                **device_part(probed["device"]),
                PROBE: ascii((probed["passes"], pixel_digests([Path(path) for _, path in probed["files"]]))),
            }
        )

    @property
    def key(self) -> bytes:
        return sha256(ascii(sorted(self.digests.items())).encode()).digest()[:KEY_BYTES]

    def table(self) -> bytes:
        rows = (_short(name) + _short(digest) for name, digest in self.digests.items())
        return b"".join(rows)[:MAX_PARTS_BYTES]

    def first_difference(self, table: bytes) -> str:
        rows = (table[at : at + 2 * _HALF] for at in range(0, len(table), 2 * _HALF))
        earlier = {row[:_HALF]: row[_HALF:] for row in rows}
        changed = (
            name for name, digest in self.digests.items() if earlier.get(_short(name)) != _short(digest)
        )
        return f"{next(changed, self.unlisted)} changed"


def common_parts(build: object, colors: Path | None) -> dict[str, str]:
    return {
        "the version of Blender": ascii(build),
        "the version of mesh": code_digest(Path(__file__).parents[1]),
        "the colour configuration": _folder_digest(colors) if colors else "",
    }


def device_part(device: object) -> dict[str, str]:
    return {"the kind of processor or graphics card": ascii((device, _has_avx512()))}


@cache
def code_digest(engine: Path) -> str:
    """Digest the code that renders and compares frames, so that an upgrade voids reuse only if that code has changed.

    Reading the files as text makes a checkout with Windows line endings equal to the others.
    """
    patterns = (
        "comparing/**/[!.]*.py",
        "inside/**/[!.]*.py",
        "inside/playhead/afresh.txt",
        "reuse/**/[!.]*.py",
    )
    files = (file for pattern in patterns for file in engine.glob(pattern))
    sources = sorted((file.relative_to(engine).as_posix(), file.read_text("utf-8")) for file in files)
    return sha256(ascii(sources).encode()).hexdigest()


def pixel_digests(files: Sequence[Path]) -> list[str]:
    """Return a digest of each image that leaves out its metadata. A file that cannot be decoded counts with all its bytes."""
    return [_pixel_digest(file) or _file_digest(file) for file in files]


def _pixel_digest(file: Path) -> str:
    digest = sha256()
    try:
        for spec, pixels in image_parts(file):
            digest.update(ascii((pixels.shape, spec.channelnames)).encode())
            digest.update(pixels.data)
    except ValueError:
        return ""
    return digest.hexdigest()


def image_parts(file: Path) -> Iterator[tuple[Any, Any]]:
    """Yield the description and the pixels of each part, as they are stored. Raises ValueError if they cannot be decoded."""
    as_stored = OpenImageIO.ImageSpec()
    as_stored.attribute("oiio:UnassociatedAlpha", 1)
    if not (image := OpenImageIO.ImageInput.open(str(file), as_stored)):
        raise ValueError(OpenImageIO.geterror())  # or the library prints it
    try:
        part = 0
        while image.seek_subimage(part, 0):
            spec = image.spec()
            if (pixels := image.read_image(part, 0, 0, spec.nchannels, spec.format)) is None:
                raise ValueError("it is damaged")
            yield spec, pixels
            part += 1
        if not part:
            raise ValueError("it has no pixels")
    finally:
        image.geterror()
        image.close()


def _file_digest(file: Path) -> str:
    with file.open("rb") as content:
        return file_digest(content, sha256).hexdigest()


@cache
def _folder_digest(folder: Path) -> str:
    files = sorted(file for file in folder.rglob("*") if file.is_file())
    return ascii([(file.relative_to(folder).as_posix(), _file_digest(file)) for file in files])


@cache
def _has_avx512() -> bool:
    """The denoiser, which a probe leaves out, rounds differently with these instructions."""
    found = np.show_config(mode="dicts").get("SIMD Extensions", {}).get("found", ())
    return any(one in ("AVX512_SKX", "X86_V4") for one in found)


def _without_frame(name: str, frame: int) -> str:
    """Replace the longest run of digits that spells the frame number. The main image's name has none."""
    runs = [] if name.startswith("*") else list(re.finditer(f"-?0*{abs(frame)}(?![0-9])", name))
    run = max(reversed(runs), key=lambda one: len(one[0]), default=None)
    return f"{name[: run.start()]}#{name[run.end() :]}" if run else name


def _without_versions(names: list[str]) -> list[str]:
    """Remove version numbers such as v002, which change with each retake, unless they distinguish two files."""
    bare = [re.sub(r"(?<![A-Za-z])[vV][0-9]+", "v", name) for name in names]
    return bare if len(set(bare)) == len(names) else names


def _short(text: str) -> bytes:
    return sha256(ascii(text).encode()).digest()[:_HALF]
