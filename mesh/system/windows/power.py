"""Keeps the machine awake. The display may still turn off, and the user can still put the machine to sleep."""

from __future__ import annotations

import ctypes
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from ctypes import wintypes

_CONTINUOUS, _SYSTEM_REQUIRED = 0x8000_0000, 0x1
_kernel32 = ctypes.WinDLL("kernel32")


def can_stay_awake() -> bool:
    return True


@asynccontextmanager
async def awake(reason: str, refused: Callable[[str], None]) -> AsyncIterator[None]:  # noqa: ARG001 - not shown
    """The state belongs to trio's thread, so it ends with the process."""
    if not _kernel32.SetThreadExecutionState(wintypes.DWORD(_CONTINUOUS | _SYSTEM_REQUIRED)):
        refused("Windows refused the request")
    try:
        yield
    finally:
        _kernel32.SetThreadExecutionState(wintypes.DWORD(_CONTINUOUS))
