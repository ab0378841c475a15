"""Installs the seccomp filter that reports a program's file access, just before the program is executed.

It is also a command prefix: `python -I -S THIS_FILE SOCKET COMMAND...`. It imports nothing from `mesh`, so that it starts quickly.
"""

from __future__ import annotations

import array  # noqa: F401 - `send_fds` imports it, and would wait forever once the filter is installed
import ctypes
import errno
import os
import signal
import socket
import struct
import sys
from typing import NamedTuple


class WatchedCall(NamedTuple):
    kind: str
    path: int
    """The position of the path among the arguments. If it is 1, a folder's descriptor precedes it."""
    at_flags: int = 0
    """The position of the flags that can include AT_EMPTY_PATH, or 0."""


CALLS = {
    2: WatchedCall("open", 0),
    257: WatchedCall("open", 1),
    4: WatchedCall("stat", 0),
    6: WatchedCall("stat", 0),
    262: WatchedCall("stat", 1, 3),
    332: WatchedCall("statx", 1, 2),
    21: WatchedCall("access", 0),
    269: WatchedCall("access", 1),
    439: WatchedCall("access", 1),
}
"""The reported calls, by their x86-64 numbers."""
AT_EMPTY_PATH = 0x1000

FOR_PROGRAM = "MESH_PROGRAM_"
"""Variables with this prefix reach the command without it, and do not affect the Python before it."""

_X86_64 = 0xC000003E
_SECCOMP, _SET_MODE_FILTER, _SET_NO_NEW_PRIVS = 317, 1, 38
_NEW_LISTENER, _WAIT_KILLABLE = 1 << 3, 1 << 5


def _program() -> bytes:
    """Return the filter in classic BPF. Calls on an open file, which is how glibc implements fstat, pass unreported."""
    load, equal, any_of, answer = 0x20, 0x15, 0x45, 0x06
    allow, report = (answer, 0, 0, 0x7FFF0000), (answer, 0, 0, 0x7FC00000)
    steps = [(load, 0, 0, 4), (equal, 1, 0, _X86_64), allow, (load, 0, 0, 0)]
    for number, call in CALLS.items():
        unless_open = [(load, 0, 0, 16 + 8 * call.at_flags), (any_of, 0, 1, AT_EMPTY_PATH), allow]
        body = [*unless_open, report] if call.at_flags else [report]
        steps += [(equal, 0, len(body), number), *body]
    return b"".join(struct.pack("HBBI", *step) for step in (*steps, allow))


class Filter:
    """Create it before a fork. The child of a process with threads must not load libraries."""

    def __init__(self) -> None:
        libc, steps = ctypes.CDLL(None, use_errno=True), _program()
        self._prctl, self._syscall = libc.prctl, libc.syscall
        self._code = ctypes.create_string_buffer(steps)
        self._program = struct.pack("HxxxxxxP", len(steps) // 8, ctypes.addressof(self._code))
        self._obstacle = _obstacle()

    def install(self, parent: socket.socket) -> None:
        """Install the filter and send its listener to the parent, or else the reason why there is none."""
        try:
            listener = self._new_listener()
        except OSError as error:
            parent.sendall(str(error.strerror).encode())
        else:
            socket.send_fds(parent, [b"listener"], [listener])
            os.close(listener)

    def _new_listener(self) -> int:
        if self._obstacle:
            raise OSError(errno.ENOSYS, self._obstacle)
        self._prctl(_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
        for flags in (_NEW_LISTENER | _WAIT_KILLABLE, _NEW_LISTENER):  # the first needs Linux 5.19
            if (listener := self._syscall(_SECCOMP, _SET_MODE_FILTER, flags, self._program)) >= 0:
                return int(listener)
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def _obstacle() -> str:
    if os.uname().machine != "x86_64":
        return "only x86-64 is supported"
    if tuple(int(part) for part in os.uname().release.split("-")[0].split(".")[:2]) < (5, 9):
        return "it needs Linux 5.9"
    return ""


def prefix(parent: socket.socket) -> tuple[str, ...]:
    """Return the words before a command that install the filter. The child must inherit `parent`."""
    return sys.executable, "-I", "-S", __file__, str(parent.fileno())


def main(descriptor: str, *command: str) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM, 0, int(descriptor)) as parent:
        Filter().install(parent)
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores them, and the command would inherit that
        signal.signal(number, signal.SIG_DFL)
    for name in [name for name in os.environ if name.startswith(FOR_PROGRAM)]:
        os.environ[name.removeprefix(FOR_PROGRAM)] = os.environ.pop(name)
    try:
        os.execvp(command[0], command)
    except OSError as error:
        sys.exit(f"{command[0]} cannot be started: {error.strerror}")


if __name__ == "__main__":
    main(*sys.argv[1:])
