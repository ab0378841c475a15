"""Restricts a renderer to its scene, work folder and libraries, with the sandbox behind sandbox-exec(1).

A renderer learns its scene only after it has started, so it applies its profile itself with sandbox_init(3). Apple has
deprecated both, but browsers and build tools still depend on them.
"""

from __future__ import annotations

import ctypes
import os
import platform
import subprocess
import sys
from collections.abc import Iterable, Sequence
from functools import cache
from pathlib import Path

from mesh.system.confined import Confined
from mesh.system.macos.profiles import profile


@cache
def confinement() -> Confined:
    """The sandbox counts as available only if Python really starts in it."""
    rules = profile(map(Path, (sys.prefix, sys.base_prefix)), (), gpu=False)
    command = ("sandbox-exec", "-p", rules, sys.executable, "-I", "-S", "-c", "")
    try:
        subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, cwd="/", check=True)
    except (OSError, subprocess.CalledProcessError):
        return Confined(0, seccomp=False, seatbelt=False)
    return Confined(0, seccomp=False, seatbelt=True)


def confine(
    read: Iterable[Path],
    write: Iterable[Path],
    *,
    programs: bool = False,
    gpu: bool = False,
    writes_code: bool = False,  # noqa: ARG001 - a profile grants nothing to other processes
    lists_folders: bool = False,
    ports: Sequence[int] = (),
) -> Confined:
    """The profile is applied even if the trial in `confinement` would fail, so that no renderer runs with more rights than
    its node expects."""
    # Blender crashes as it starts if it finds no Metal device, even in the background and for a CPU render.
    rules = profile(
        read, write, gpu=gpu or programs, application=gpu, lists_folders=lists_folders, ports=ports
    )
    problem = _apply(rules)
    if problem and confinement().whole:
        raise OSError(f"macOS refused the sandbox profile: {problem}")
    return Confined(0, seccomp=False, seatbelt=not problem)


def _apply(rules: str) -> str:
    """Return why the profile could not be applied, or an empty string."""
    sandbox_init = getattr(ctypes.CDLL(None), "sandbox_init", None)
    if sandbox_init is None:
        return "sandbox_init is missing"
    message = ctypes.c_char_p()
    if sandbox_init(os.fsencode(rules), ctypes.c_uint64(0), ctypes.byref(message)) == 0:
        return ""
    return os.fsdecode(message.value or b"no reason given")


def can_wrap() -> bool:
    return False


def wrapping(*writable: Path, network: bool = False) -> tuple[str, ...]:  # noqa: ARG001 - sandboxes cannot be nested
    return ()


def has_private_shared_memory() -> bool:
    return False


def graphics_drivers() -> tuple[str, ...]:
    return (f"Metal of macOS {platform.mac_ver()[0]}",)


def tracing(log: Path) -> tuple[str, ...]:  # noqa: ARG001 - tracing needs root
    return ()


def refused(log: Path, since: str = "") -> tuple[str, ...]:  # noqa: ARG001 - as above
    return ()
