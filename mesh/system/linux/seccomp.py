"""The seccomp filter that denies system calls to a sandboxed renderer and its descendants.

Renderers do not need these calls, and some or all versions of Landlock do not cover them.

    https://docs.kernel.org/userspace-api/seccomp_filter.html
"""

from __future__ import annotations

import ctypes
import errno
import os
import signal
import struct
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path

_SET_SECCOMP, _SET_NO_NEW_PRIVS, _FILTER = 22, 38, 2

_X86_64 = 0xC000003E
_INT = 0xFFFFFFFF
_X32 = 0x40000000
"""Call numbers from here on belong to the x32 ABI, which would bypass a list of x86-64 numbers."""

_REFUSED = {
    # io_uring can open sockets without the calls that this filter checks.
    "io_uring_setup": 425,
    # Access to the memory, files and limits of other processes.
    "ptrace": 101,
    "pidfd_getfd": 438,
    "pidfd_send_signal": 424,
    "tkill": 200,
    "rt_sigqueueinfo": 129,
    "rt_tgsigqueueinfo": 297,
    "setpriority": 141,
    "ioprio_set": 251,
    # Memory and message queues shared between a user's programs, by number (sysvipc(7)) or by name.
    "shmget": 29,
    "shmat": 30,
    "shmctl": 31,
    "semget": 64,
    "semop": 65,
    "semtimedop": 220,
    "semctl": 66,
    "msgget": 68,
    "msgsnd": 69,
    "msgrcv": 70,
    "msgctl": 71,
    "mq_open": 240,
    "mq_unlink": 241,
    # File access that some or all versions of Landlock do not check.
    "truncate": 76,
    "open_by_handle_at": 304,
    "inotify_add_watch": 254,
    "fanotify_init": 300,
    # Kernel interfaces with a history of vulnerabilities.
    "bpf": 321,
    "perf_event_open": 298,
    "userfaultfd": 323,
    "add_key": 248,
    "request_key": 249,
    "keyctl": 250,
    "unshare": 272,
    "setns": 308,
    # Privileged operations, in case the renderer runs as root.
    "init_module": 175,
    "finit_module": 313,
    "kexec_load": 246,
    "kexec_file_load": 320,
    "reboot": 169,
    "settimeofday": 164,
    "clock_settime": 227,
    "sethostname": 170,
    "syslog": 103,
}
"""Calls that fail with EPERM, by their x86-64 numbers."""

_MEMORY = {"process_vm_readv": 310, "process_vm_writev": 311}
"""Also refused, unless `file_access.py` needs them and Landlock limits them to the caller's own sandbox."""

_IGNORED = {
    "chmod": 90,
    "fchmod": 91,
    "fchmodat": 268,
    "fchmodat2": 452,
    "chown": 92,
    "fchown": 93,
    "lchown": 94,
    "fchownat": 260,
    "setxattr": 188,
    "lsetxattr": 189,
    "fsetxattr": 190,
    "setxattrat": 463,
    "removexattr": 197,
    "lremovexattr": 198,
    "fremovexattr": 199,
    "removexattrat": 466,
    "file_setattr": 469,
    "utime": 132,
    "utimes": 235,
    "futimesat": 261,
    "setpgid": 109,
    "setsid": 112,
}
"""Calls that report success but do nothing. Landlock allows all but the last two on any file. Programs set
modes and times when they copy files in the work folder, where neither matters. The last two would let a
program leave the process group that is killed with the renderer."""

_UTIMENSAT = 280
"""Also ignored, unless it is called on an open file. As a result `Path.touch` assumes that the file exists
and does not create it, so write the file instead."""

_PRLIMIT = 302
_PACE = {"sched_setparam": 142, "sched_setscheduler": 144, "sched_setaffinity": 203, "sched_setattr": 314}
"""For any target but the calling thread, `_PRLIMIT` is denied and the scheduling calls are ignored."""

_CLONE, _NAMESPACES = 56, 0x7E020000
"""The flags of `clone` that create namespaces, as `unshare` does."""
_OPEN, _OPENAT, _TRUNCATES, _HOW = 2, 257, 0o1000, 0o3
"""Opening a file read-only with O_TRUNC empties it, which Landlock treated as a read before Linux 6.2.
With both bits of `_HOW` set, a file is opened for neither reading nor writing, and Landlock does not check
it."""
_UNKNOWN = {"clone3": 435, "openat2": 437}
"""A filter cannot inspect the flags of these calls. They fail with ENOSYS, so libraries use the older
ones."""

_FCNTL, _OWNERS = 72, (8, 10, 15, 1024, 1026)
"""F_SETOWN, F_SETSIG and F_SETOWN_EX can send any signal to any process when a pipe becomes readable.
F_SETLEASE blocks other processes that open a file, and F_NOTIFY reveals activity in a folder."""
_IOCTL, _DEVICES = 16, (0x8901, 0x8902, 0x5412, 0x541C, 0x40086602, 0x401C5820, 0x40806685)
"""FIOSETOWN and SIOCSPGRP can send signals too. TIOCSTI and TIOCLINUX inject terminal input.
FS_IOC_SETFLAGS, FS_IOC_FSSETXATTR and FS_IOC_ENABLE_VERITY modify a file that is open read-only."""

_SOCKET, _CONNECT, _ACCEPTS, _UNIX = 41, 42, (43, 288), 1
"""A socket could reach the network, the node's control socket or an X server. CUDA does not start unless it can
listen on a Unix socket, so GPU jobs may create one, but can neither connect it nor accept a connection. `connect`
fails with ENOENT, which drivers take to mean that an optional daemon is not running."""

_SOCKETPAIR = 53
_CONNECTED = tuple(kind | flags for kind in (1, 5) for flags in (0, 0o4000, 0o2000000, 0o2004000))
"""SOCK_STREAM and SOCK_SEQPACKET with any of their two flags. A datagram socket could send to any named
socket."""

_INET, _INET6, _STREAM, _SEQPACKET, _KIND, _TCP = 2, 10, 1, 5, 0xF, 6
_LISTEN, _SENDTO, _SENDMSG, _SENDMMSG, _FAST_OPEN = 50, 44, 46, 307, 0x20000000
"""Landlock's port rules cover only `bind` and `connect` on plain TCP sockets. With granted ports, the filter therefore
denies other protocols such as MPTCP, `listen` (which binds by itself), and MSG_FASTOPEN (which connects by itself).
It cannot see which socket is connected, so a GPU job then gets only CUDA's kind of Unix socket, SOCK_SEQPACKET.
The control socket, X11 and D-Bus do not accept that kind."""

_KILL, _TGKILL = 62, 234


def refuse_calls(
    *, signals_kept: bool, gpu: bool = False, inspects_children: bool = False, tcp: bool = False
) -> None:
    """Install the filter for this process and its descendants. Raises OSError.

    `signals_kept` means that Landlock already restricts signals. Otherwise `kill` is limited to this
    process and its group, because it also accepts thread ids and the node's are unknown. `end` can still
    kill children, but cannot reach this process's ancestors. `tcp` allows outgoing TCP connections.
    """
    load, equal, at_least, any_of, only, answer = 0x20, 0x15, 0x35, 0x45, 0x54, 0x06
    allowed, refused, ignored, unknown = 0x7FFF0000, 0x50000 | errno.EPERM, 0x50000, 0x50000 | errno.ENOSYS
    number, machine, first, second, third, fourth = 0, 4, 16, 24, 32, 40  # offsets in struct seccomp_data
    # A classic BPF program. Each instruction is (opcode, jump if true, jump if false, operand).
    steps = [
        (load, 0, 0, machine),
        (equal, 1, 0, _X86_64),
        (answer, 0, 0, refused),
        (load, 0, 0, number),
        (at_least, 0, 1, _X32),
        (answer, 0, 0, refused),
    ]

    def unless(call: int, argument: int, values: tuple[int, ...], among: int, other: int) -> None:
        """Filter a call by one argument: return `among` if it is one of `values`, and `other` if not."""
        steps.extend([(equal, 0, 2 * len(values) + 2, call), (load, 0, 0, argument)])
        for value in values:
            steps.extend([(equal, 0, 1, value & _INT), (answer, 0, 0, among)])
        steps.append((answer, 0, 0, other))

    denied = _REFUSED if inspects_children else _REFUSED | _MEMORY
    for calls, result in ((denied, refused), (_IGNORED, ignored), (_UNKNOWN, unknown)):
        for call in calls.values():
            steps += [(equal, 0, 1, call), (answer, 0, 0, result)]
    if not signals_kept:
        unless(_KILL, first, (0, os.getpid()), allowed, refused)
        unless(_TGKILL, first, tuple(_ancestors()), refused, allowed)
    if tcp:
        sockets = [(family, _STREAM, protocol) for family in (_INET, _INET6) for protocol in (0, _TCP)]
        for family, kind, protocol in (*sockets, *[(_UNIX, _SEQPACKET, 0)] * gpu):
            steps += [(equal, 0, 8, _SOCKET), (load, 0, 0, first), (equal, 0, 6, family)]
            steps += [(load, 0, 0, second), (only, 0, 0, _KIND), (equal, 0, 3, kind)]
            steps += [(load, 0, 0, third), (equal, 0, 1, protocol), (answer, 0, 0, allowed)]
            steps += [(load, 0, 0, number)]
        for call, flags in ((_SENDTO, fourth), (_SENDMSG, third), (_SENDMMSG, fourth)):
            steps += [(equal, 0, 4, call), (load, 0, 0, flags), (any_of, 0, 1, _FAST_OPEN)]
            steps += [(answer, 0, 0, 0x50000 | errno.EOPNOTSUPP), (answer, 0, 0, allowed)]
        for call in (_SOCKET, *_ACCEPTS, *(() if gpu else (_LISTEN,))):
            steps += [(equal, 0, 1, call), (answer, 0, 0, refused)]
    elif gpu:
        steps += [(equal, 0, 3, _SOCKET), (load, 0, 0, first), (equal, 1, 0, _UNIX), (answer, 0, 0, refused)]
        steps += [(load, 0, 0, number), (equal, 0, 1, _CONNECT), (answer, 0, 0, 0x50000 | errno.ENOENT)]
        for call in _ACCEPTS:
            steps += [(equal, 0, 1, call), (answer, 0, 0, refused)]
    unless(_SOCKET, second, _CONNECTED if gpu else (), allowed, refused)
    unless(_FCNTL, second, _OWNERS, refused, allowed)
    unless(_IOCTL, second, _DEVICES, refused, allowed)
    unless(_SOCKETPAIR, second, _CONNECTED, allowed, refused)
    unless(_PRLIMIT, first, (0,), allowed, refused)
    for call in _PACE.values():
        unless(call, first, (0,), allowed, ignored)
    for call, flags in ((_OPEN, second), (_OPENAT, third)):
        steps += [
            (equal, 0, 7, call),
            (load, 0, 0, flags),
            (only, 0, 0, _TRUNCATES | _HOW),
            (equal, 2, 0, _TRUNCATES),
            (only, 0, 0, _HOW),
            (equal, 0, 1, _HOW),
            (answer, 0, 0, refused),
            (answer, 0, 0, allowed),
        ]
    steps += [
        (equal, 0, 4, _CLONE),
        (load, 0, 0, first),
        (any_of, 0, 1, _NAMESPACES),
        (answer, 0, 0, refused),
        (answer, 0, 0, allowed),
        # A path could name any file, so only the form that takes an open file is allowed.
        (equal, 0, 6, _UTIMENSAT),
        (load, 0, 0, second),
        (equal, 0, 2, 0),
        (load, 0, 0, second + 4),
        (equal, 1, 0, 0),
        (answer, 0, 0, ignored),
        (answer, 0, 0, allowed),
        (answer, 0, 0, allowed),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = struct.pack("HxxxxxxP", len(steps), ctypes.addressof(code))
    no_new_privileges()
    checked(libc().prctl(_SET_SECCOMP, _FILTER, ctypes.c_char_p(program)), "seccomp")


def _ancestors() -> Iterator[int]:
    """Yield the process ids of this process's parent, grandparent and so on."""
    process = os.getppid()
    with suppress(OSError):  # an ancestor has exited or belongs to another user
        while process:
            yield process
            status = Path(f"/proc/{process}/stat").read_text()
            process = int(status.rpartition(")")[2].split()[1])


def end(pid: int) -> None:
    """Kill a descendant if it still exists, even if the filter denies `kill`."""
    with suppress(ProcessLookupError):
        try:
            os.kill(pid, signal.SIGKILL)
        except PermissionError:
            libc().syscall(_TGKILL, pid, pid, int(signal.SIGKILL))


@cache
def libc() -> ctypes.CDLL:
    return ctypes.CDLL(None, use_errno=True)


def no_new_privileges() -> None:
    """Set no_new_privs, so that a setuid program cannot be used to escape the sandbox."""
    checked(libc().prctl(_SET_NO_NEW_PRIVS, 1, 0, 0, 0), "no_new_privs")


def checked(result: int, what: str) -> int:
    """Return a system call's result, or raise OSError if it failed."""
    if result < 0:
        code = ctypes.get_errno()
        raise OSError(code, f"this system refuses {what}: {os.strerror(code)}")
    return result
