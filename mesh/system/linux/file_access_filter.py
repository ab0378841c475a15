"""Runs a command with a seccomp filter that reports its file access: `python -I -S THIS_FILE SOCKET COMMAND...`.

It sends the filter's listener through the inherited socket, or else the reason why there is none. The command runs in
both cases. This script imports nothing from `mesh`, so that it starts quickly.
"""

from __future__ import annotations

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

_FOR_PROGRAM = "MESH_PROGRAM_"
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


def _install() -> int:
    """Install the filter and return its listener. Raises OSError."""
    if os.uname().machine != "x86_64":
        raise OSError(errno.ENOSYS, "only x86-64 is supported")
    if tuple(int(part) for part in os.uname().release.split("-")[0].split(".")[:2]) < (5, 9):
        raise OSError(errno.ENOSYS, "it needs Linux 5.9")
    libc, steps = ctypes.CDLL(None, use_errno=True), _program()
    code = ctypes.create_string_buffer(steps)
    program = struct.pack("HxxxxxxP", len(steps) // 8, ctypes.addressof(code))
    libc.prctl(_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    for flags in (_NEW_LISTENER | _WAIT_KILLABLE, _NEW_LISTENER):  # the first needs Linux 5.19
        if (listener := libc.syscall(_SECCOMP, _SET_MODE_FILTER, flags, program)) >= 0:
            return int(listener)
    raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def main(descriptor: str, *command: str) -> None:
    import array  # noqa: F401 - `send_fds` imports it, and would wait forever once the filter is installed

    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM, 0, int(descriptor)) as parent:
        try:
            listener = _install()
        except OSError as error:
            parent.sendall(str(error.strerror).encode())
        else:
            socket.send_fds(parent, [b"listener"], [listener])
            os.close(listener)
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores them, and the command would inherit that
        signal.signal(number, signal.SIG_DFL)
    for name in [name for name in os.environ if name.startswith(_FOR_PROGRAM)]:
        os.environ[name.removeprefix(_FOR_PROGRAM)] = os.environ.pop(name)
    try:
        os.execvp(command[0], command)
    except OSError as error:
        sys.exit(f"{command[0]} cannot be started: {error.strerror}")


if __name__ == "__main__":
    main(*sys.argv[1:])
