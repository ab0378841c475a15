"""Keeps a Blender to the threads that its node has for it.

A scene's own setting limits only who takes samples. The other workers of Blender's task scheduler (oneTBB) then spin while they wait:
on two cores a Blender of one thread kept both busy. `blender --threads` prevents that by a `tbb::global_control`; the module `bpy`
has no such option, so we make that object ourselves.
"""

from __future__ import annotations

import ctypes
import os
from contextlib import suppress
from importlib.util import find_spec

THREADS = "MESH_BPY_THREADS"
_LIBRARY, _CREATE = (
    ("tbb12.dll", "?create@r1@detail@tbb@@YAXAEAVglobal_control@d1@23@@Z")
    if os.name == "nt"
    else ("lib/libtbb.so.12", "_ZN3tbb6detail2r16createERNS0_2d114global_controlE")
)
_control = (ctypes.c_size_t * 3)()
"""Its value, a reserved word, and its kind, of which 0 is `max_allowed_parallelism`. It counts for as long as it lives."""


def limit_threads() -> None:
    """To what the environment says, if anything. It has no effect once `bpy` is loaded."""
    _control[0] = int(os.environ.get(THREADS, "0"))
    module = find_spec("bpy") if _control[0] else None
    if module is not None and module.origin:
        with suppress(OSError, AttributeError):  # a build with another scheduler renders all the same
            ctypes.CDLL(os.path.join(os.path.dirname(module.origin), _LIBRARY))[_CREATE](_control)
