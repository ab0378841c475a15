"""The system files and devices that every sandboxed renderer may use."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

SYSTEM = (
    *("/usr", "/lib", "/lib32", "/lib64", "/bin", "/opt"),
    *(
        "/etc/ld.so.cache",
        "/etc/localtime",
        "/etc/fonts",
        "/etc/alternatives",
        "/etc/passwd",
        "/etc/nsswitch.conf",
    ),
    *(
        "/proc/meminfo",
        "/proc/cpuinfo",
        "/proc/stat",
        "/proc/filesystems",
        "/proc/version",
        "/proc/vmstat",
        "/proc/sys/vm",
    ),
    *("/sys/devices/system", "/sys/fs/cgroup", "/dev/urandom", "/dev/random", "/dev/zero"),
    # Information from graphics drivers.
    *("/proc/driver/nvidia", "/sys/class/drm", "/sys/class/kfd", "/sys/bus/pci", "/sys/dev/char"),
    *("/sys/devices/virtual/kfd", "/etc/OpenCL", "/etc/vulkan", "/etc/glvnd", "/etc/egl"),
)
"""System files that ordinary programs read."""


_CARDS = ("dri", "kfd", "nvidia*")


def cards() -> Iterator[Path]:
    """Yield the device files of the graphics cards."""
    for pattern in _CARDS:
        yield from Path("/dev").glob(pattern)
