"""Tells which of its CPU kernels Cycles uses. Cycles itself reports that only after it has started every GPU driver."""

from __future__ import annotations

import ctypes
import sys

if sys.platform == "win32":
    _AVX2 = 40  # PF_AVX2_INSTRUCTIONS_AVAILABLE

    def has_avx2() -> bool:
        """Older releases of Windows do not know this feature, and report it as absent."""
        import _cycles

        return (
            bool(ctypes.WinDLL("kernel32").IsProcessorFeaturePresent(_AVX2))
            or "AVX2" in _cycles.system_info()
        )

elif sys.platform == "darwin":

    def has_avx2() -> bool:
        value, size = ctypes.c_int(), ctypes.c_size_t(ctypes.sizeof(ctypes.c_int))
        ctypes.CDLL(None).sysctlbyname(
            b"hw.optional.avx2_0", ctypes.byref(value), ctypes.byref(size), None, 0
        )
        return bool(value.value)

else:

    def has_avx2() -> bool:
        """Cycles needs the other extensions too, and a virtual machine can hide each of them."""
        with open("/proc/cpuinfo", encoding="ascii", errors="replace") as lines:
            flags = next((line for line in lines if line.startswith("flags")), "")
        return {"avx2", "fma", "f16c", "bmi1", "bmi2"} <= set(flags.split())
