"""Cores and memory. macOS enforces no limit on a process's memory, and its allocator needs no tuning."""

from __future__ import annotations

import os

from mesh.system.posix.resources import allow_many_files


def cores() -> int:
    return os.cpu_count() or 1


def physical_memory() -> int:
    import psutil

    return int(psutil.virtual_memory().total)


def machine_memory() -> int:
    """Swap space grows on demand, so its present size says nothing."""
    return 2 * physical_memory()


def limit_memory(most: int, process: int = 0) -> None:
    """Do nothing: RLIMIT_DATA does not cover mapped memory here."""


def cap_memory(most: int, process: int) -> None:
    """Do nothing, like `limit_memory`."""


def die_first() -> None:
    """Do nothing: only privileged programs can choose which process macOS kills."""


def keep_heap_small() -> bool:
    return False


def give_memory_back() -> None:
    """Do nothing: the allocator returns free pages by itself."""
