"""Keeps a renderer to its scene, its work folder and its libraries: scenes are data of strangers, and sometimes programs.

Linux only, by two things that any process may do to itself and none can undo, nor those that it starts: Landlock (since
5.13) says which files it reaches, and a seccomp filter answers system calls that renderers have no need of, sockets
above all. Neither needs root or a package, costs time or changes a pixel. What Landlock does not cover on its own is
refused by the filter (`system_calls.py`).

    https://docs.kernel.org/userspace-api/landlock.html
"""

from __future__ import annotations

import ctypes
import os
import platform
import struct
import sys
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from mesh.engines.places import SYSTEM, cards
from mesh.engines.system_calls import checked, libc, no_new_privileges, refuse_calls

_CREATE_RULESET, _ADD_RULE, _RESTRICT_SELF = 444, 445, 446
_VERSION = 1  # LANDLOCK_CREATE_RULESET_VERSION
_BENEATH = 1  # LANDLOCK_RULE_PATH_BENEATH

_EXECUTE, _WRITE, _READ, _LIST, _TRUNCATE, _DEVICE = 1 << 0, 1 << 1, 1 << 2, 1 << 3, 1 << 14, 1 << 15
_OF_FILES = _EXECUTE | _WRITE | _READ | _TRUNCATE | _DEVICE
"""Rights that a rule for a single file may have."""
_DEVICES = 1 << 6 | 1 << 11
"""The rights to make them. Root's renderers could else make one that is the whole disk."""
_TCP = 0b11
_SCOPES = 0b11
"""Abstract sockets and signals stay among the confined process and those it starts."""

_SIGNALS_SCOPED = 6
"""The first version of Landlock that keeps signals in."""

_CAPABILITIES = 0b110
"""CAP_DAC_OVERRIDE and CAP_DAC_READ_SEARCH are all that is left of root's rights: what Landlock lets its renderers read may
belong to others."""
_CAPABILITIES_VERSION = 0x20080522


@dataclass(frozen=True, slots=True)
class Confined:
    """What holds for this process from now on."""

    landlock: int
    """Its version; 0 where the system has none."""
    seccomp: bool
    wrapped: bool = False
    """Renderers that may run programs are started by bubblewrap (`bubblewrap.py`)."""

    @classmethod
    def from_byte(cls, byte: int) -> Confined:
        return cls(byte >> 1, seccomp=byte > 1, wrapped=bool(byte & 1))

    def to_byte(self) -> int:
        """As other nodes are told."""
        return min(self.landlock, 127) << 1 | self.wrapped if self.whole else 0

    @property
    def whole(self) -> bool:
        """Whether programs of strangers may run like this."""
        return self.landlock > 0 and self.seccomp

    @property
    def keeps_signals(self) -> bool:
        """It cannot end other processes of its user either."""
        return self.landlock >= _SIGNALS_SCOPED

    def __str__(self) -> str:
        """For people, after `renderers are`."""
        if not self.whole:
            return "not confined, because that needs Landlock and seccomp (Linux 5.13 on x86-64)"
        words = "confined to their scene"
        if not self.keeps_signals:
            words += ", but can kill other programs of the same user (Linux 6.12 prevents this)"
        return f"{words}; external programs also run in bubblewrap" if self.wrapped else words


def confinement() -> Confined:
    """What `confine` would bring about on this machine. Changes nothing."""
    if sys.platform != "linux" or platform.machine() != "x86_64":
        return Confined(0, seccomp=False)
    version = libc().syscall(_CREATE_RULESET, None, ctypes.c_size_t(0), ctypes.c_uint(_VERSION))
    return Confined(max(0, version), seccomp=Path("/proc/sys/kernel/seccomp").is_dir())


def confine(read: Iterable[Path], write: Iterable[Path]) -> Confined:
    """Confine this process, and all that it will start, to files below `read` and `write` and to what every program of
    this system reads. Raises OSError where the system promises what it then refuses, or where there is a second thread, which
    would stay free: nothing may be rendered then."""
    able = confinement()
    if able.landlock and has_threads():
        raise OSError("a process with several threads cannot be confined")
    if able.seccomp:
        _drop_capabilities()
        refuse_calls(signals_kept=able.keeps_signals)
    if able.landlock:
        _landlock(able.landlock, [*map(Path, SYSTEM), *read], [Path("/dev/null"), *cards(), *write])
    return able


def has_threads() -> bool:
    """Beside the first."""
    return len(os.listdir("/proc/self/task")) > 1


def _drop_capabilities() -> None:
    """Programs that it starts have no more either, since `no_new_privileges` holds."""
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
        for place in filter(os.path.isdir, sys.path):  # where modules are looked for
            _allow(ruleset, Path(place), files & _LIST)
        for path in write:
            _allow(ruleset, path, files & ~_DEVICES)
        _allow_own_process(ruleset)
        no_new_privileges()
        _called(_RESTRICT_SELF, ctypes.c_int(ruleset), ctypes.c_uint(0))
    finally:
        os.close(ruleset)


def _allow(ruleset: int, path: Path, rights: int) -> None:
    """Nothing where there is no such file, for systems differ, or where this user may not reach it anyhow."""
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
    """Of /proc only what is about this process. Its folder stays open: Linux makes another, without our rule, when it
    has forgotten the first."""
    _allow_opened(ruleset, os.open("/proc/self", os.O_PATH | os.O_CLOEXEC), _READ | _LIST)


def _called(number: int, *arguments: object) -> int:
    return checked(libc().syscall(number, *arguments), "Landlock")
