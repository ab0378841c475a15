"""Limits a Blender to the number of threads that its node assigns to it.

A scene's own setting limits only the sampling threads. The other workers of Blender's task scheduler (oneTBB)
then spin while they wait: on two cores, a single-threaded Blender kept both busy. `blender --threads`
prevents that with a `tbb::global_control`. The `bpy` module has no such option, so this module creates that
object.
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
"""The `tbb::global_control`: its value, a reserved word, and its kind (0 is `max_allowed_parallelism`).
The limit applies for as long as this object exists."""


def limit_threads() -> None:
    """Limit the threads to the number in the environment, if one is set. It has no effect once `bpy` is
    loaded."""
    _control[0] = int(os.environ.get(THREADS, "0"))
    module = find_spec("bpy") if _control[0] else None
    if module is not None and module.origin:
        with suppress(OSError, AttributeError):  # a build with another scheduler still renders
            ctypes.CDLL(os.path.join(os.path.dirname(module.origin), _LIBRARY))[_CREATE](_control)
