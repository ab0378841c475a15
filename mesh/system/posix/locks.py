"""File locks with flock(2). A lock belongs to the open file, so a child process can inherit it."""

from __future__ import annotations

import fcntl
import os
from pathlib import Path

INHERITED: bool = True


def open_lock(path: Path, *, private: bool = True) -> int:
    return os.open(path, os.O_RDWR | os.O_CREAT, 0o600 if private else 0o644)


def open_existing(path: Path) -> int:
    return os.open(path, os.O_RDONLY)


def acquire(lock: int, *, shared: bool = False) -> None:
    fcntl.flock(lock, fcntl.LOCK_SH if shared else fcntl.LOCK_EX)


def try_acquire(lock: int, *, shared: bool = False) -> bool:
    try:
        fcntl.flock(lock, (fcntl.LOCK_SH if shared else fcntl.LOCK_EX) | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def release(lock: int) -> None:
    fcntl.flock(lock, fcntl.LOCK_UN)


def write_note(lock: int, note: bytes) -> None:
    os.ftruncate(lock, 0)
    os.pwrite(lock, note, 0)


def read_note(lock: int, size: int) -> bytes:
    return os.pread(lock, size, 0)
