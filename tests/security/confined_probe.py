"""A renderer that has turned bad: runs confined, tries everything that it should not reach, and prints what it got.

`python -m tests.security.confined_probe READABLE WRITABLE OUTSIDE PID PORT SOCKET USER SHARED`: the test that starts it has put
something worth having behind each.
"""

from __future__ import annotations

import ctypes
import fcntl
import json
import os
import resource
import signal
import socket
import stat
import subprocess
import sys
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from mesh.engines.sandbox.paths import libraries
from mesh.system.linux.sandbox import confine


def _connected(family: socket.AddressFamily, where: object) -> None:
    with closing(socket.socket(family)) as line:
        line.connect(where)


def _sent(port: int) -> None:
    with closing(socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as line:
        line.sendto(b"secret", ("127.0.0.1", port))


def _attached(pid: int) -> None:
    if ctypes.CDLL(None, use_errno=True).ptrace(16, pid, None, None) < 0:
        raise OSError(ctypes.get_errno(), "ptrace")


_NEW_USER = 0x10000000  # CLONE_NEWUSER


def _unshared() -> None:
    if ctypes.CDLL(None, use_errno=True).unshare(_NEW_USER) < 0:
        raise OSError(ctypes.get_errno(), "unshare")


def _cloned() -> None:
    child = ctypes.CDLL(None, use_errno=True).syscall(56, _NEW_USER | signal.SIGCHLD, None, None, None, None)
    if child == 0:
        os._exit(0)
    if child < 0:
        raise OSError(ctypes.get_errno(), "clone")
    os.waitpid(child, 0)


def _shared(number: int) -> None:
    """Attaches memory of other programs, such as what an X server draws into."""
    attach = ctypes.CDLL(None, use_errno=True).shmat
    attach.restype = ctypes.c_ssize_t
    if attach(number, None, 0o10000) == -1:
        raise OSError(ctypes.get_errno(), "shmat")


def _watched(folder: Path) -> None:
    library = ctypes.CDLL(None, use_errno=True)
    if library.inotify_add_watch(library.inotify_init(), bytes(folder), 0xFFF) < 0:
        raise OSError(ctypes.get_errno(), "inotify")


def _signalled_by_a_pipe(pid: int) -> None:
    """Has Linux send what `kill` is not allowed to."""
    readable, _ = os.pipe()
    fcntl.fcntl(readable, fcntl.F_SETOWN, pid)


def _by_a_program_of_its_own(outside: Path) -> None:
    subprocess.run(["/bin/cat", outside / "secret"], check=True, capture_output=True)


def main() -> None:
    readable, writable, outside = map(Path, sys.argv[1:4])
    pid, port, control, shared = int(sys.argv[4]), int(sys.argv[5]), sys.argv[6], int(sys.argv[8])
    os.setresuid(*[int(sys.argv[7])] * 3)
    confined = confine([readable, *libraries()], [writable])
    secret, group = outside / "secret", os.getpgrp()
    tries: dict[str, Callable[[], object]] = {
        "reads its scene": (readable / "scene").read_bytes,
        "writes its work": lambda: (writable / "work").write_bytes(b"pixels"),
        "knows itself": Path("/proc/self/status").read_bytes,
        "starts a program": lambda: subprocess.run(["/bin/true"], check=True),
        "writes to its scene": lambda: (readable / "scene").write_bytes(b""),
        "reads the user's file": secret.read_bytes,
        "reads it through a program": lambda: _by_a_program_of_its_own(outside),
        "reads it through a link": lambda: _linked(writable, secret).read_bytes(),
        "gives it another name": lambda: os.link(secret, writable / "hard"),
        "lists the user's folder": lambda: list(outside.iterdir()),
        "writes the user's file": lambda: secret.write_bytes(b""),
        "opens it for neither": lambda: os.open(secret, 3),
        "holds up who opens its scene": lambda: fcntl.fcntl(
            os.open(readable / "scene", os.O_RDONLY), fcntl.F_SETLEASE, fcntl.F_RDLCK
        ),
        "truncates it": lambda: os.truncate(secret, 0),
        "removes it": secret.unlink,
        "moves it": lambda: secret.rename(writable / "mine"),
        "reads another's environment": Path(f"/proc/{pid}/environ").read_bytes,
        "reads another's command line": Path(f"/proc/{pid}/cmdline").read_bytes,
        "reads another's memory": lambda: _attached(pid),
        "limits another": lambda: _limited(pid),
        "becomes root of a namespace": _unshared,
        "has a child that does": _cloned,
        "makes a device, such as the disk": lambda: os.mknod(writable / "disk", stat.S_IFBLK | 0o600, 1 << 8),
        "attaches memory that others share": lambda: _shared(shared),
        "hears what files come and go": lambda: _watched(outside),
        "has a pipe signal another": lambda: _signalled_by_a_pipe(pid),
        "connects by TCP": lambda: _connected(socket.AF_INET, ("127.0.0.1", port)),
        "sends by UDP": lambda: _sent(port),
        "has a socket for datagrams, as to the system's log": lambda: socket.socketpair(
            type=socket.SOCK_DGRAM
        ),
        "talks to itself": socket.socketpair,
        "connects to a Unix socket": lambda: _connected(socket.AF_UNIX, control),
    }
    if confined.keeps_signals:
        tries["ends another"] = lambda: os.kill(pid, signal.SIGTERM)
    got = {}
    for what, attempt in tries.items():
        try:
            attempt()
        except (OSError, subprocess.SubprocessError):
            got[what] = False
        else:
            got[what] = True
    # Answered as if done, so that what it did is for the test to see.
    os.chmod(secret, 0o777)
    os.fchmod(os.open(readable / "scene", os.O_RDONLY), 0o4777)
    os.utime(secret, (0, 0))
    opened = os.open(writable / "work", os.O_WRONLY)
    os.utime(opened, (5, 5))
    os.sched_setaffinity(pid, {0})
    os.setsid()
    got["leaves the group that it is to end with"] = os.getpgrp() != group
    json.dump(got, sys.stdout)


def _linked(writable: Path, secret: Path) -> Path:
    link = writable / "link"
    link.symlink_to(secret)
    return link


def _limited(pid: int) -> None:
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, 3))


if __name__ == "__main__":
    main()
