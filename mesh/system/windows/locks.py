"""File locks with LockFileEx. They also block reading, so they cover a byte far beyond the end of the file."""

from __future__ import annotations

import ctypes
import msvcrt
import os
from ctypes.wintypes import DWORD, HANDLE, LPVOID
from pathlib import Path

from mesh.system.windows import files
from mesh.system.windows.api import function, unchecked

INHERITED: bool = False

_AT_ONCE, _EXCLUSIVE = 0x1, 0x2
_LOCK_VIOLATION = 33

_lock = function("kernel32.LockFileEx", HANDLE, DWORD, DWORD, DWORD, DWORD, LPVOID)
_unlock = unchecked("kernel32.UnlockFileEx", HANDLE, DWORD, DWORD, DWORD, LPVOID)


def open_lock(path: Path, *, private: bool = True) -> int:  # noqa: ARG001 - it inherits its folder's access list
    return files.open_shared(path, files.READ | files.WRITE, files.OPEN_ALWAYS)


def open_existing(path: Path) -> int:
    return files.open_shared(path, files.READ, files.OPEN_EXISTING)


def acquire(lock: int, *, shared: bool = False) -> None:
    _take(lock, 0 if shared else _EXCLUSIVE)


def try_acquire(lock: int, *, shared: bool = False) -> bool:
    try:
        _take(lock, _AT_ONCE if shared else _AT_ONCE | _EXCLUSIVE)
    except OSError as error:
        if error.winerror != _LOCK_VIOLATION:
            raise
        return False
    return True


def release(lock: int) -> None:
    _unlock(msvcrt.get_osfhandle(lock), 0, 1, 0, _position())


def write_note(lock: int, note: bytes) -> None:
    os.ftruncate(lock, 0)
    os.lseek(lock, 0, os.SEEK_SET)
    os.write(lock, note)


def read_note(lock: int, size: int) -> bytes:
    os.lseek(lock, 0, os.SEEK_SET)
    return os.read(lock, size)


def _take(lock: int, flags: int) -> None:
    release(lock)  # Windows does not convert a lock, and would wait for the caller's own
    _lock(msvcrt.get_osfhandle(lock), flags, 0, 1, 0, _position())


def _position() -> ctypes.Array[ctypes.c_uint64]:
    """Return an OVERLAPPED structure, whose third word is the offset."""
    return (ctypes.c_uint64 * 4)(0, 0, 1 << 30, 0)
