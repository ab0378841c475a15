# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the farm may find a library that Blender has missed (docs/design/libraries.md). It does not use Blender."""

from __future__ import annotations

import os
import re
import unicodedata
from contextlib import suppress

_NETWORK_SHARE = re.compile(r"//(?!\.\.?/)[^/]+/[^/]+/")
r"""On Linux and macOS, Blender turns `\\nas\projects\` into `//nas/projects/`, which looks like a relative path."""


def farm_may_find(path: str, blend: str) -> bool:
    """Return False only if no repair can lead to a file. `path` is the library's path in the file `blend`."""
    if not (blend and path.startswith("//")) or _NETWORK_SHARE.match(path):
        return True  # a shared volume may translate it, and only the farm's program knows those
    relative = path.removeprefix("//").replace("\\", "/")
    return bool(_spellings(os.path.normpath(os.path.join(os.path.dirname(blend), relative))))


def _spellings(path: str) -> list[str]:
    """Return the existing paths that equal `path` but for letter case and Unicode form."""
    if os.path.exists(path):
        return [path]
    folder, name = os.path.split(path)
    found = []
    for parent in _spellings(folder) if name else ():
        names = {name}
        with suppress(OSError):
            names.update(other for other in os.listdir(parent) if _fold(other) == _fold(name))
        found += [os.path.join(parent, spelling) for spelling in names]
    return list(filter(os.path.exists, found))


def _fold(name: str) -> str:
    return unicodedata.normalize("NFC", name).casefold()
