"""Gives a GPU job a /dev/shm and abstract socket names of its own.

The machine's /dev/shm holds the shared memory of the user's other programs. Landlock cannot separate a job's
files from those, so the job gets an empty file system in a mount namespace, or no /dev/shm at all.
"""

from __future__ import annotations

import ctypes
import os
from pathlib import Path

from mesh.system.linux.seccomp import checked, libc

SHARED_MEMORY = Path("/dev/shm")

_NEW_MOUNTS, _NEW_USER, _NEW_NETWORK = 0x20000, 0x10000000, 0x40000000
_NO_SETUID, _NO_DEVICES, _RECURSIVE, _SLAVE = 0x2, 0x4, 0x4000, 0x80000
_OPTIONS = b"mode=0700,size=1g,nr_inodes=16k"


def can_isolate() -> bool:
    """Return whether `isolate` works here. Containers and some distributions forbid it.

    A forked child tries it, because a process cannot leave a namespace in which a later step has failed. The caller must
    have a single thread.
    """
    child = os.fork()
    if not child:
        try:
            isolate()
            os._exit(0)
        finally:
            os._exit(1)
    return os.waitpid(child, 0)[1] == 0


def isolate(*, network: bool = False) -> None:
    """Move this process, which must have a single thread, into its own namespaces. It keeps the machine's
    network if `network` is set. Raises OSError."""
    if libc().unshare(_NEW_MOUNTS) < 0:
        user, group = os.geteuid(), os.getegid()
        checked(libc().unshare(_NEW_USER | _NEW_MOUNTS), "a user namespace")
        # Supplementary groups, such as `render` and `video`, stay in effect without a mapping.
        Path("/proc/self/setgroups").write_text("deny")
        Path("/proc/self/uid_map").write_text(f"{user} {user} 1")
        Path("/proc/self/gid_map").write_text(f"{group} {group} 1")
    _mount(None, b"/", _RECURSIVE | _SLAVE, None)  # otherwise the next mount would appear outside too
    _mount(b"tmpfs", bytes(SHARED_MEMORY), _NO_SETUID | _NO_DEVICES, _OPTIONS)
    if not network:  # optional: it only keeps a job from occupying other programs' socket names
        libc().unshare(_NEW_NETWORK)


def _mount(kind: bytes | None, target: bytes, flags: int, options: bytes | None) -> None:
    checked(libc().mount(kind, target, kind, ctypes.c_ulong(flags), options), "a private /dev/shm")
