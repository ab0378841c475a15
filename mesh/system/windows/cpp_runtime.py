"""Chooses the C++ runtime of a process. The Blender extension has each of its Pythons call `load_newest` as it starts.

A library needs a runtime at least as new as its compiler. With an older one it still loads, and crashes later. The order in which
Windows searches folders cannot prevent that: Python's own folder comes first, and added folders have no defined order. But once a DLL is
loaded, Windows uses it for every library of the process that asks for its name. Child processes, such as Blender, are not affected.
"""

from __future__ import annotations

import ctypes
import os
import struct
from contextlib import suppress

_LIBRARY = "msvcp140.dll"
_VERSION_RECORD = struct.pack("<II", 0xFEEF04BD, 0x10000)
"""The start of `VS_FIXEDFILEINFO`. The file's version follows it."""


def load_newest(*folders: str) -> None:
    """Load the newest runtime that is in one of these folders or in Windows itself."""
    system = os.path.join(os.environ.get("SYSTEMROOT", r"C:\Windows"), "System32")
    paths = [os.path.join(folder, _LIBRARY) for folder in (*folders, system)]
    for path in sorted(paths, key=_version, reverse=True):
        with suppress(OSError):  # it is missing or damaged
            ctypes.CDLL(path)
            return


def _version(path: str) -> tuple[int, ...]:
    try:
        with open(path, "rb") as file:
            return struct.unpack_from("<II", file.read().partition(_VERSION_RECORD)[2])
    except (OSError, struct.error):
        return ()
