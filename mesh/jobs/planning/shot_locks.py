"""Lets one update at a time submit a shot, whichever process of this machine it runs in.

A film may have more shots than a process can open files. So an update locks one *holder* file, and writes the names of its shots
into it. The list counts for as long as that file is locked, which ends with the process at the latest.
"""

from __future__ import annotations

import os
import time
import zlib
from collections.abc import Collection, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import count
from pathlib import Path

from mesh.config.paths import Paths
from mesh.system import locks

POLL_SECONDS = 0.1
_GROUPS = 64
_SEPARATOR = b"\0"


@contextmanager
def locked_shots(paths: Paths, names: Iterable[str]) -> Iterator[None]:
    """Wait until no other update has any of these shots. Updates of other shots are not held up."""
    shots = set(map(os.fsencode, names))
    with ExitStack() as held:
        try:
            paths.recipes.mkdir(mode=0o700, exist_ok=True)
            while not _try_to_list(paths.recipes, shots, held):
                time.sleep(POLL_SECONDS)
        except OSError:  # the disk is full
            _lock_groups(paths.recipes, shots, held, shared=False)
        else:
            _lock_groups(paths.recipes, shots, held, shared=True)
        yield


def _try_to_list(folder: Path, shots: set[bytes], held: ExitStack) -> bool:
    """An update gets all its shots or none, so two updates cannot deadlock. Raises OSError."""
    with ExitStack() as checking:
        _wait_for(_open(folder / "shot-holders", checking))
        free = None
        for number in count():
            path = folder / f"shot-holder-{number}"
            if not path.exists():
                break
            holder = _open(path, checking)
            if locks.try_acquire(holder):
                locks.release(holder)
                free = free or path
            elif not shots.isdisjoint(locks.read_note(holder, os.fstat(holder).st_size).split(_SEPARATOR)):
                return False
        with ExitStack() as listing:
            holder = _open(free or path, listing)
            locks.write_note(holder, note := _SEPARATOR.join(shots))
            if os.fstat(holder).st_size != len(note):
                raise OSError("The list of shots was cut off.")
            _wait_for(holder)
            held.push(listing.pop_all())
    return True


def _lock_groups(folder: Path, shots: Collection[bytes], held: ExitStack, *, shared: bool) -> None:
    """An update that has no list locks whole groups of shots exclusively, and so does release 0.5.0. All others share those locks.

    All processes take them in the same order, so they cannot deadlock.
    """
    for number in sorted({zlib.crc32(shot) % _GROUPS for shot in shots}):
        with suppress(OSError):  # the claims still decide which job writes a file
            # The logs in this folder use the names `lock-N`, and are written while a shot is locked.
            _wait_for(_open(folder / f"shot-lock-{number}", held), shared=shared)


def _open(path: Path, stack: ExitStack) -> int:
    lock = locks.open_lock(path)
    stack.callback(os.close, lock)
    return lock


def _wait_for(lock: int, *, shared: bool = False) -> None:
    while not locks.try_acquire(lock, shared=shared):  # a blocking call would ignore Ctrl-C on Windows
        time.sleep(POLL_SECONDS)
