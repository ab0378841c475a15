"""The pixel version of the built-in renderer, and the digests that define it.

`self_check.py` computes the digests from the files in `reference/`, and the tests compare them with the pins. The build name
follows from the pins, so nodes with different pins never share frames.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping

PIXEL_VERSION = 1
"""Raise this when a change alters any pixel of any scene, even if the reference scene does not show it."""

PINS = {
    "textures": "2580bb50227315a6",
    "geometry": "df7fff474571ffef",
    "panoramas": "8a2e054f13c4a8e0",
    "frames": "7faf70aa2e33cab8",
}

DEPENDS_ON = {
    "textures": ("pillow", "numpy"),
    "geometry": ("DracoPy", "numpy", "python"),
    "panoramas": ("OpenImageIO", "numpy"),
    "frames": ("numba", "llvmlite", "numpy", "python"),
}
"""The libraries that compute each stage. Frames also depend on the earlier stages, which have their own digests."""

VERIFIED = {
    "python": "3.11",
    "numba": "0.68.1",
    "llvmlite": "0.50.0",
    "numpy": "2.4.6",
    "OpenImageIO": "3.2.2.0",
    "DracoPy": "2.2.0",
    "pillow": "13.0.0",
}
"""The versions in constraints.txt, with which the tests reproduce the pins. They need no self-check."""

VERIFIED_PLATFORMS = ("linux-x86_64", "win-amd64")
"""On any other platform, the same versions are different binaries, and every stage is checked."""

_ALIASES = {"341b1a6b0b4a": "46d94f3a8935"}
"""Pixel version 1 keeps the name that release 03456bd derived from its source text, because the pixels are the same."""


def build_name(facts: Mapping[str, str]) -> str:
    """Return `builtin-` and 12 hexadecimal digits that stand for the pixel version and `facts`."""
    text = " ".join([str(PIXEL_VERSION), *(f"{key}={facts[key]}" for key in sorted(facts))])
    digest = hashlib.sha256(text.encode()).hexdigest()[:12]
    return f"builtin-{_ALIASES.get(digest, digest)}"
