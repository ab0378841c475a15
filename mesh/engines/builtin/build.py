"""The build name of the built-in renderer. A job is rendered only by nodes that have the build it names.

This module imports neither numba nor numpy, so a node can announce its builds without loading the renderer.
"""

from __future__ import annotations

import hashlib
from functools import cache
from importlib.metadata import version

PIXEL_VERSION = 1
"""Raise this whenever a change to the code alters any pixel."""
_BUILD = "builtin-46d94f3a8935"
_VERIFIED = {
    "numba": "0.68.1",
    "llvmlite": "0.50.0",
    "numpy": "2.4.6",
    "OpenImageIO": "3.2.2.0",
    "DracoPy": "2.2.0",
    "pillow": "13.0.0",
}


@cache
def engine_build() -> str:
    """Return the name of the pixel version, or a name of its own for other versions of the libraries."""
    installed = {library: version(library) for library in _VERIFIED}
    if installed == _VERIFIED:
        return _BUILD
    return f"builtin-{hashlib.sha256(repr((PIXEL_VERSION, installed)).encode()).hexdigest()[:12]}"
