"""Reads the disk images (.dmg) of macOS. Other systems lack the programs, so these functions raise OSError there."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path


@contextmanager
def mounted(image: Path, folder: Path) -> Iterator[None]:
    """Make the image's files appear in the empty `folder`, read-only and hidden from the Finder."""
    _run("hdiutil", "attach", "-readonly", "-nobrowse", "-noautoopen", "-mountpoint", folder, image)
    try:
        yield
    finally:
        unmount(folder)


def unmount(folder: Path) -> None:
    with suppress(OSError):
        _run("hdiutil", "detach", "-force", folder)


def copy_bundle(source: Path, target: Path) -> None:
    """Copy an application with the links and extended attributes that its signature needs."""
    _run("ditto", source, target)


def _run(*command: str | Path) -> None:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    if done.returncode:
        raise OSError(f"{command[0]} failed: {done.stderr.decode(errors='replace').strip()}")
