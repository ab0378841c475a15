"""Keeps the process's heap small: what disk threads took for a moment is given back to the system.

glibc gives threads heaps of their own, up to eight a core, and lets a heap keep what was freed below something still in use;
with blocks of up to 1 MiB passing through disk threads that comes to as much as all that a node remembers. So there are few
heaps (mallopt(3)), and what is free in them is given back now and then (malloc_trim(3)). Not at once: fresh memory for each
block costs more than to check it.
"""

from __future__ import annotations

import ctypes
import sys

MOST_HEAPS = 2
LARGE = 2 << 20
"""Bytes from which on a piece of memory is the system's own, and returns to it when it is freed: more than any block."""

_M_TRIM_THRESHOLD = -1
_M_MMAP_THRESHOLD = -3
_M_ARENA_MAX = -8


def keep_heap_small() -> bool:
    """Whether the C library took the advice; others than glibc have none to take."""
    advice = ((_M_ARENA_MAX, MOST_HEAPS), (_M_MMAP_THRESHOLD, LARGE), (_M_TRIM_THRESHOLD, 2 * LARGE))
    return all(_call("mallopt", parameter, value) for parameter, value in advice)


def give_memory_back() -> None:
    """All that is free, wherever it lies."""
    _call("malloc_trim", 0)


def _call(name: str, *arguments: int) -> bool:
    function = getattr(ctypes.pythonapi, name, None) if sys.platform.startswith("linux") else None
    return function is not None and function(*arguments) == 1
