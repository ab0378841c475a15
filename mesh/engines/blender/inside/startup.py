"""Shortens the import of the module `bpy`, which every scan, probe and renderer waits for."""

from __future__ import annotations

import gc
import os
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager


@contextmanager
def loading_quickly() -> Iterator[None]:
    """Within this block no garbage is collected, and libraries look each function up only when it is first called."""
    with ExitStack() as restore:
        gc.disable()
        restore.callback(gc.enable)
        if sys.platform == "linux":
            restore.callback(sys.setdlopenflags, sys.getdlopenflags())
            sys.setdlopenflags(os.RTLD_LAZY)
        yield
        gc.freeze()
