"""Restricts a renderer to its scene, work folder and libraries. Scenes are untrusted and may contain
programs.

Two Linux features are used. Any process can apply them to itself, they are irreversible, and child
processes inherit them. Landlock (`landlock.py`, Linux 5.13) limits file access. A seccomp filter
(`seccomp.py`) denies what Landlock does not cover, above all sockets. Neither needs root or a package, and
neither affects speed or pixels.
"""

from __future__ import annotations

import ctypes
import json
import os
import platform
import struct
import subprocess
import sys
from collections.abc import Iterable, Sequence
from contextlib import closing
from pathlib import Path

from mesh.system.confined import ANY_PORT, DNS_PORT, PRIVATE_FOLDERS, Confined, without
from mesh.system.linux import bubblewrap, landlock, namespaces, processes, refusals
from mesh.system.linux.forking import has_threads
from mesh.system.linux.launcher import Launcher, allow_own_process
from mesh.system.linux.seccomp import checked, libc, no_new_privileges, refuse_calls
from mesh.system.linux.system_paths import NETWORK, SYSTEM, cards, driver_files

_CAPABILITIES = 0b110
"""Root keeps only CAP_DAC_OVERRIDE and CAP_DAC_READ_SEARCH, because the files that Landlock allows may
belong to other users."""
_CAPABILITIES_VERSION = 0x20080522


def confinement() -> Confined:
    """Return the protections that `confine` would apply on this machine, without applying them."""
    if platform.machine() != "x86_64":
        return Confined(0, seccomp=False)
    return Confined(landlock.version(), seccomp=Path("/proc/sys/kernel/seccomp").is_dir())


def confine(
    read: Iterable[Path],
    write: Iterable[Path],
    *,
    programs: bool = False,
    gpu: bool = False,
    writes_code: bool = False,  # noqa: ARG001 - Landlock grants nothing to other processes
    lists_folders: bool = False,
    ports: Sequence[int] = (),
) -> Confined:
    """Restrict this process and its descendants to `read`, `write` and the usual system files.

    Raises OSError if the system rejects a feature that it reported, or if a second thread exists, which
    would stay unrestricted. The caller must not render in that case.
    """
    able = confinement()
    if able.landlock and has_threads():
        raise OSError("a process with several threads cannot be confined")
    read, write = list(read), list(write)
    if ports:
        if able.lacks_port_rules and ANY_PORT not in ports:
            raise OSError("this kernel cannot limit connections to single TCP ports")
        read += map(Path, NETWORK)
        if {ANY_PORT, DNS_PORT} & set(ports):
            os.environ["RES_OPTIONS"] = "use-vc"  # makes glibc look up names over TCP
    if gpu and able.whole:
        read += driver_files()
        hidden = any(path.resolve().is_relative_to(namespaces.SHARED_MEMORY) for path in (*read, *write))
        if not hidden and namespaces.can_isolate():
            namespaces.isolate(network=bool(ports))
            write.append(namespaces.SHARED_MEMORY)
    if able.seccomp:
        _drop_capabilities()
        refuse_calls(
            signals_kept=able.keeps_signals,
            gpu=gpu,
            inspects_children=programs and able.whole,
            tcp=bool(ports),
        )
    if able.landlock:
        listed = ["/"] if lists_folders else sys.path  # Python lists these on import
        # CUDA names its threads by writing to /proc/self/task/TID/comm.
        _restrict_files(read, write, listed, landlock.OVERWRITE if gpu else 0, ports, programs=programs)
    return able


def can_wrap() -> bool:
    return bubblewrap.program() is not None


def wrapping(*writable: Path, network: bool = False) -> tuple[str, ...]:
    return bubblewrap.wrapping(*writable, network=network)


def has_private_shared_memory() -> bool:
    """Ask a new process, because this one may have threads, which make a fork unsafe."""
    trial = (sys.executable, "-P", "-c", f"from {namespaces.__name__} import isolate; isolate()")
    return confinement().whole and subprocess.run(trial, capture_output=True, check=False).returncode == 0


def graphics_drivers() -> tuple[str, ...]:
    files = (Path("/sys/module", module, "version") for module in ("nvidia", "amdgpu"))
    versions = (f"{file.parent.name} {file.read_text().strip()}" for file in files if file.exists())
    return (*map(str, cards()), *versions)


def tracing(log: Path) -> tuple[str, ...]:
    return refusals.tracing(log)


def refused(log: Path, since: str = "") -> tuple[str, ...]:
    return refusals.refused(log, since)


def _restrict_files(
    read: list[Path],
    write: list[Path],
    listed: list[str],
    thread_rights: int,
    ports: Sequence[int],
    *,
    programs: bool,
) -> None:
    no_new_privileges()
    private = [Path(folder) for folder in json.loads(os.environ.get(PRIVATE_FOLDERS, "[]"))]
    allowed = [
        *landlock.rules([*without(private, map(Path, SYSTEM)), *read], landlock.READ),
        *landlock.rules(filter(os.path.isdir, listed), landlock.LIST),
        *landlock.rules([os.devnull, *cards(), *write], landlock.WRITE),
    ]
    if programs:
        processes.start_through(Launcher(allowed, thread_rights, ports))
    else:
        with closing(landlock.Ruleset(allowed, isolate=True, ports=ports)) as ruleset:
            allow_own_process(ruleset, thread_rights)
            ruleset.enforce()
        for rule in allowed:
            rule.release()


def _drop_capabilities() -> None:
    """Drop capabilities. `no_new_privileges` keeps child programs from regaining them."""
    header = struct.pack("Ii", _CAPABILITIES_VERSION, 0)
    held = ctypes.create_string_buffer(24)
    checked(libc().capget(header, held), "to report capabilities")
    effective, permitted, _, *_ = struct.unpack("6I", held.raw)
    left = struct.pack("6I", effective & _CAPABILITIES, permitted & _CAPABILITIES, 0, 0, 0, 0)
    no_new_privileges()
    checked(libc().capset(header, left), "to drop capabilities")
