"""Restricts a renderer to its scene, work folder and libraries. Scenes are untrusted and may contain
programs.

Two Linux features are used. Any process can apply them to itself, they are irreversible, and child
processes inherit them. Landlock (Linux 5.13) limits file access. A seccomp filter (`seccomp.py`)
denies what Landlock does not cover, above all sockets. Neither needs root or a package, and neither
affects speed or pixels.

    https://docs.kernel.org/userspace-api/landlock.html
"""

from __future__ import annotations

import ctypes
import os
import platform
import struct
import sys
from collections.abc import Iterable
from pathlib import Path

from mesh.system.confined import Confined
from mesh.system.linux import bubblewrap
from mesh.system.linux.forking import has_threads
from mesh.system.linux.seccomp import checked, libc, no_new_privileges, refuse_calls
from mesh.system.linux.system_paths import SYSTEM, cards

_CREATE_RULESET, _ADD_RULE, _RESTRICT_SELF = 444, 445, 446
_VERSION = 1  # LANDLOCK_CREATE_RULESET_VERSION
_BENEATH = 1  # LANDLOCK_RULE_PATH_BENEATH

_EXECUTE, _WRITE, _READ, _LIST, _TRUNCATE, _DEVICE = 1 << 0, 1 << 1, 1 << 2, 1 << 3, 1 << 14, 1 << 15
_OF_FILES = _EXECUTE | _WRITE | _READ | _TRUNCATE | _DEVICE
"""The rights that a rule for a single file may have."""
_DEVICES = 1 << 6 | 1 << 11
"""The rights to create device files. A renderer running as root could otherwise create one for the whole
disk."""
_TCP = 0b11
_SCOPES = 0b11
"""Limits abstract sockets and signals to the confined process and its descendants."""


_CAPABILITIES = 0b110
"""Root keeps only CAP_DAC_OVERRIDE and CAP_DAC_READ_SEARCH, because the files that Landlock allows may
belong to other users."""
_CAPABILITIES_VERSION = 0x20080522


def confinement() -> Confined:
    """Return the protections that `confine` would apply on this machine, without applying them."""
    if platform.machine() != "x86_64":
        return Confined(0, seccomp=False)
    version = libc().syscall(_CREATE_RULESET, None, ctypes.c_size_t(0), ctypes.c_uint(_VERSION))
    return Confined(max(0, version), seccomp=Path("/proc/sys/kernel/seccomp").is_dir())


def confine(read: Iterable[Path], write: Iterable[Path]) -> Confined:
    """Restrict this process and its descendants to `read`, `write` and the usual system files.

    Raises OSError if the system rejects a feature that it reported, or if a second thread exists, which
    would stay unrestricted. The caller must not render in that case.
    """
    able = confinement()
    if able.landlock and has_threads():
        raise OSError("a process with several threads cannot be confined")
    if able.seccomp:
        _drop_capabilities()
        refuse_calls(signals_kept=able.keeps_signals)
    if able.landlock:
        _landlock(able.landlock, [*map(Path, SYSTEM), *read], [Path("/dev/null"), *cards(), *write])
    return able


def can_wrap() -> bool:
    return bubblewrap.program() is not None


def wrapping(writable: Path) -> tuple[str, ...]:
    return bubblewrap.wrapping(writable)


def _drop_capabilities() -> None:
    """Drop capabilities. `no_new_privileges` keeps child programs from regaining them."""
    header = struct.pack("Ii", _CAPABILITIES_VERSION, 0)
    held = ctypes.create_string_buffer(24)
    checked(libc().capget(header, held), "to report capabilities")
    effective, permitted, _, *_ = struct.unpack("6I", held.raw)
    left = struct.pack("6I", effective & _CAPABILITIES, permitted & _CAPABILITIES, 0, 0, 0, 0)
    no_new_privileges()
    checked(libc().capset(header, left), "to drop capabilities")


# --- Landlock -----------------------------------------------------------------------------------------------


def _landlock(version: int, read: Iterable[Path], write: Iterable[Path]) -> None:
    files = (1 << {1: 13, 2: 14, 3: 15, 4: 15}.get(version, 16)) - 1
    # struct landlock_ruleset_attr grew with the versions
    attributes = struct.pack("QQQ", files, _TCP, _SCOPES)[: 8 if version < 4 else 16 if version < 6 else 24]
    size = ctypes.c_size_t(len(attributes))
    ruleset = _called(_CREATE_RULESET, attributes, size, ctypes.c_uint(0))
    try:
        for path in read:
            _allow(ruleset, path, files & (_EXECUTE | _READ | _LIST))
        for place in filter(os.path.isdir, sys.path):  # Python lists these folders on import
            _allow(ruleset, Path(place), files & _LIST)
        for path in write:
            _allow(ruleset, path, files & ~_DEVICES)
        _allow_own_process(ruleset)
        no_new_privileges()
        _called(_RESTRICT_SELF, ctypes.c_int(ruleset), ctypes.c_uint(0))
    finally:
        os.close(ruleset)


def _allow(ruleset: int, path: Path, rights: int) -> None:
    """Add a rule for `path`. Paths that do not exist here, or that the user cannot access, are skipped."""
    try:
        opened = os.open(path, os.O_PATH | os.O_CLOEXEC)
    except (FileNotFoundError, NotADirectoryError, PermissionError):
        return
    try:
        _allow_opened(ruleset, opened, rights if path.is_dir() else rights & _OF_FILES)
    finally:
        os.close(opened)


def _allow_opened(ruleset: int, opened: int, rights: int) -> None:
    # struct landlock_path_beneath_attr is packed
    rule = struct.pack("=Qi", rights, opened)
    _called(_ADD_RULE, ctypes.c_int(ruleset), ctypes.c_int(_BENEATH), rule, ctypes.c_uint(0))


def _allow_own_process(ruleset: int) -> None:
    """Allow reading /proc/self only. The descriptor stays open, because Linux would otherwise recreate the
    directory's inode without our rule."""
    _allow_opened(ruleset, os.open("/proc/self", os.O_PATH | os.O_CLOEXEC), _READ | _LIST)


def _called(number: int, *arguments: object) -> int:
    return checked(libc().syscall(number, *arguments), "Landlock")
