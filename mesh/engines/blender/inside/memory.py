"""Measures the memory of this Blender."""

from __future__ import annotations

import sys

if sys.platform == "win32":
    import ctypes

    def peak_memory() -> int:
        """Return the most bytes that this process has had in memory."""
        counters = (ctypes.c_uint64 * 9)()  # PROCESS_MEMORY_COUNTERS
        this_process = ctypes.c_void_p(-1)
        ctypes.WinDLL("kernel32").K32GetProcessMemoryInfo(this_process, counters, ctypes.sizeof(counters))
        return int(counters[1])

else:
    import resource

    def peak_memory() -> int:
        """Return the most bytes that this process has had in memory."""
        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
