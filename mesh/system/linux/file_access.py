"""Reports the paths that a child program opens or examines, and can serve another file in place of one.

The child starts with a seccomp filter (`file_access_filter.py`) that pauses each such call until a thread of this
process has answered it. This is a diagnostic and no protection: the sandbox still decides what the child may read.

    https://man7.org/linux/man-pages/man2/seccomp_unotify.2.html
"""

from __future__ import annotations

import ctypes
import fcntl
import os
import select
import socket
import struct
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

from mesh.system.linux import file_access_filter, processes
from mesh.system.linux.file_access_filter import AT_EMPTY_PATH, CALLS, WatchedCall
from mesh.system.linux.seccomp import checked, libc

if TYPE_CHECKING:
    from mesh.system.interface import FileObserver

CAN_WATCH = True
SYSTEM_PREFIXES: tuple[str, ...] = (
    *("/proc/", "/sys/", "/dev/", "/etc/", "/usr/", "/bin/", "/sbin/", "/lib/", "/lib32/", "/lib64/"),
    *("/snap/", "/app/", "/nix/", "/var/cache/", "/var/lib/", "/var/run/"),
    *("/run/udev/", "/run/systemd/", "/run/host/", "/run/opengl-driver", "/run/nvidia"),
    *("/opt/rocm", "/opt/amdgpu", "/opt/intel/", "/opt/nvidia/", "/opt/cuda", "/opt/lib/"),
)

_RECEIVE, _SEND, _IS_VALID, _ADD_DESCRIPTOR, _SET_FLAGS = (
    0xC0502100,
    0xC0182101,
    0x40082102,
    0x40182103,
    0x40082104,
)
_NOTIFICATION = struct.Struct("QI4xi4x8x6Q")  # id, thread, call number, arguments
_RESPONSE = struct.Struct("QqiI")  # id, result, error, flags
_CONTINUE = _SYNC_WAKE_UP = 1
_READ_MEMORY, _WRITE_MEMORY, _NEWFSTATAT, _STATX = 310, 311, 262, 332
_STAT_SIZE, _STATX_SIZE, _STATX_BASIC = 144, 256, 0x7FF
_AT_FDCWD = -100
_PATH_MAX = 4096


def watch(observer: FileObserver) -> SeccompWatch:
    return SeccompWatch(observer)


class SeccompWatch:
    def __init__(self, observer: FileObserver) -> None:
        self.calls = 0
        self.problem = ""
        self._observer = observer
        self._libc = libc()
        self._buffer = ctypes.create_string_buffer(_PATH_MAX)

    @contextmanager
    def starting(self) -> Iterator[tuple[tuple[str, ...], tuple[int, ...]]]:
        with self.listening() as theirs:
            yield file_access_filter.prefix(theirs), (theirs.fileno(),)

    @contextmanager
    def listening(self) -> Iterator[socket.socket]:
        """Yield the socket for the child's listener. The thread starts first, so that no call of the child waits for it."""
        ours, theirs = socket.socketpair()
        received = threading.Event()
        thread = threading.Thread(target=self._listen, args=(ours, received), name="file access", daemon=True)
        with theirs:
            processes.start_with_access_to_children(thread)
            yield theirs
        received.wait()

    def _listen(self, child: socket.socket, received: threading.Event) -> None:
        try:
            with child:
                reason, listeners, _, _ = socket.recv_fds(child, 1024, 1, socket.MSG_CMSG_CLOEXEC)
            if not listeners:
                why = reason.decode() or "no reason given"
                self.problem = f"the system refuses a seccomp listener ({why})"
                return
        finally:
            received.set()
        with suppress(OSError):  # Linux 6.6 can switch between the two processes on one core
            fcntl.ioctl(listeners[0], _SET_FLAGS, _SYNC_WAKE_UP)
        self._serve(listeners[0])

    def _serve(self, listener: int) -> None:
        """Answer calls until the child and its descendants have exited."""
        poll = select.poll()
        poll.register(listener, select.POLLIN)
        try:
            while poll.poll()[0][1] & select.POLLIN:
                # These two calls fail if the caller was killed or interrupted in the meantime.
                with suppress(FileNotFoundError, InterruptedError):
                    received = fcntl.ioctl(listener, _RECEIVE, bytes(_NOTIFICATION.size))
                    self.calls += 1
                    token, thread, number, *arguments = _NOTIFICATION.unpack(received)
                    result = self._handle(listener, token, thread, CALLS[number], arguments)
                    flags = _CONTINUE if result is None else 0
                    fcntl.ioctl(listener, _SEND, _RESPONSE.pack(token, result or 0, 0, flags))
        finally:
            os.close(listener)

    def _handle(
        self, listener: int, token: int, thread: int, call: WatchedCall, arguments: list[int]
    ) -> int | None:
        """Return the call's result, or None to let the kernel perform it."""
        flags = arguments[call.path + 1] if call.kind == "open" else 0
        if flags & (os.O_CREAT | os.O_WRONLY):
            return None
        try:
            size = self._copy(_READ_MEMORY, thread, arguments[call.path], _PATH_MAX)
            named = os.fsdecode(ctypes.string_at(self._buffer, size).partition(b"\0")[0])
            path = _absolute(named, thread, ctypes.c_int(arguments[0]).value if call.path else _AT_FDCWD)
        except PermissionError as error:
            self.problem = f"the system does not let it be inspected ({error.strerror})"
            return None
        except OSError:
            return None  # the kernel reports an invalid address or descriptor
        substitute = path and self._observer.accessed(path, named=named, opens=call.kind == "open")
        if not substitute or flags & os.O_RDWR:
            return None
        with suppress(OSError), self._opened(substitute, flags) as descriptor:
            if call.kind == "open":
                request = struct.pack("QIIII", token, 0, descriptor, 0, flags & os.O_CLOEXEC)
                return int(fcntl.ioctl(listener, _ADD_DESCRIPTOR, bytearray(request)))
            if call.kind != "access":
                fcntl.ioctl(listener, _IS_VALID, struct.pack("Q", token))  # thread ids are reused
                self._copy_status(descriptor, thread, call, arguments)
            return 0
        return None

    @contextmanager
    def _opened(self, substitute: str, flags: int) -> Iterator[int]:
        """Open a substitute. This thread may read more than the child, which can plant links, so check the result."""
        descriptor = os.open(substitute, os.O_RDONLY | os.O_NONBLOCK | flags & os.O_DIRECTORY)
        try:
            if not self._observer.may_serve(os.readlink(f"/proc/self/fd/{descriptor}")):
                raise PermissionError(substitute)
            yield descriptor
        finally:
            os.close(descriptor)

    def _copy_status(self, descriptor: int, thread: int, call: WatchedCall, arguments: list[int]) -> None:
        if call.kind == "statx":
            result = self._libc.syscall(_STATX, descriptor, b"", AT_EMPTY_PATH, _STATX_BASIC, self._buffer)
            address, size = arguments[4], _STATX_SIZE
        else:
            result = self._libc.syscall(_NEWFSTATAT, descriptor, b"", self._buffer, AT_EMPTY_PATH)
            address, size = arguments[call.path + 1], _STAT_SIZE
        checked(result, "the status of a file")
        self._copy(_WRITE_MEMORY, thread, address, size)

    def _copy(self, direction: int, thread: int, address: int, size: int) -> int:
        """Copy between our buffer and a thread's memory. Returns the bytes copied, which end at an unmapped page."""
        here, there = (struct.pack("QQ", start, size) for start in (ctypes.addressof(self._buffer), address))
        one, none = ctypes.c_ulong(1), ctypes.c_ulong(0)
        return checked(self._libc.syscall(direction, thread, here, one, there, one, none), "process_vm_readv")


def _absolute(path: str, thread: int, folder: int) -> str:
    """Resolve a path that a thread names relative to a descriptor. Returns an empty string if it names no file."""
    if not path or path.startswith("/"):
        return path
    start = os.readlink(f"/proc/{thread}/" + ("cwd" if folder == _AT_FDCWD else f"fd/{folder}"))
    return os.path.join(start, path) if start.startswith("/") else ""
