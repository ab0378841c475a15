"""Limits on cores, open files and memory, from the scheduler, rlimits and cgroups; and tuning of glibc's heap.

Every command loads this module, so psutil and ctypes are imported only where they are used.
"""

from __future__ import annotations

import os
import resource
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path, PurePosixPath

from mesh.system.posix.resources import allow_many_files

_CONTROL_GROUPS = Path("/sys/fs/cgroup")
_MY_GROUPS = Path("/proc/self/cgroup")

MAX_HEAPS = 2
_MMAP_BYTES = 2 << 20
"""Allocations of this size or more are mapped separately and returned when freed. It exceeds every block."""

_M_TRIM_THRESHOLD = -1
_M_MMAP_THRESHOLD = -3
_M_ARENA_MAX = -8


def cores() -> int:
    return len(os.sched_getaffinity(0))


def physical_memory() -> int:
    import psutil

    return min(int(psutil.virtual_memory().total), _allowed(), group_limit())


def machine_memory() -> int:
    import psutil

    return min(int(psutil.virtual_memory().total + psutil.swap_memory().total), _allowed(), group_limit())


def _allowed() -> int:
    _, hard = resource.getrlimit(resource.RLIMIT_DATA)
    return sys.maxsize if hard == resource.RLIM_INFINITY else hard


def group_limit(groups: Path = _CONTROL_GROUPS, mine: Path = _MY_GROUPS) -> int:
    """Return the lowest memory limit of this process's control groups (cgroups(7), versions 1 and 2)."""
    found = [sys.maxsize]
    with suppress(OSError):
        for line in mine.read_text().splitlines():
            _, controllers, path = line.split(":", 2)
            if not controllers:
                found += _limits(groups, path, "memory.max")
            elif "memory" in controllers.split(","):
                found += _limits(groups / "memory", path, "memory.limit_in_bytes")
    return min(found)


def _limits(root: Path, path: str, name: str) -> Iterator[int]:
    """Yield the limits of a group and its ancestors. A container sees its own group as the root, whatever its path."""
    inside = PurePosixPath(path.lstrip("/"))
    for group in (inside, *inside.parents):
        with suppress(OSError, ValueError):  # the limit is `max`, or the group is not visible here
            yield int((root / group / name).read_text())


def limit_memory(most: int, process: int = 0) -> None:
    _, hard = resource.prlimit(process, resource.RLIMIT_DATA)
    allowed = sys.maxsize if hard == resource.RLIM_INFINITY else hard
    resource.prlimit(process, resource.RLIMIT_DATA, (max(0, min(most, allowed)), hard))


def cap_memory(most: int, process: int) -> None:
    most = min(most, _allowed())
    resource.prlimit(process, resource.RLIMIT_DATA, (most, most))


def die_first() -> None:
    with suppress(OSError):
        Path("/proc/self/oom_score_adj").write_text("1000")


def keep_heap_small() -> bool:
    """Limit the number of heaps with mallopt(3). Other C libraries than glibc do not support it.

    glibc creates up to eight heaps per core for threads, and each retains the memory freed below a live allocation. With
    blocks of up to 1 MiB passing through disk threads, that can double a node's memory. Free memory is returned
    periodically rather than at once, because fresh pages for each block cost more than verifying it.
    """
    advice = (
        (_M_ARENA_MAX, MAX_HEAPS),
        (_M_MMAP_THRESHOLD, _MMAP_BYTES),
        (_M_TRIM_THRESHOLD, 2 * _MMAP_BYTES),
    )
    return all(_call_libc("mallopt", parameter, value) for parameter, value in advice)


def give_memory_back() -> None:
    _call_libc("malloc_trim", 0)


def _call_libc(name: str, *arguments: int) -> bool:
    import ctypes

    function = getattr(ctypes.pythonapi, name, None)
    return function is not None and function(*arguments) == 1
