"""Unix sockets for the control API, and Linux's TCP and UDP options."""

from __future__ import annotations

import os
import socket
import struct
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import trio

LOOPBACK_INTERFACE = "lo"

_ROUND_TRIP = struct.Struct("68xI")
"""`tcpi_rtt` in `struct tcp_info`, in microseconds."""


@contextmanager
def listen_local(path: Path) -> Iterator[socket.socket]:
    path.unlink(missing_ok=True)
    with socket.socket(socket.AF_UNIX) as listener:
        try:
            with _short_name(path) as name:
                listener.bind(name)
            listener.listen()
            listener.setblocking(False)
            yield listener
        finally:
            # Unlink before closing, so that a refused client can tell a clean stop from a crash.
            path.unlink(missing_ok=True)


def connect_local(path: Path, timeout: float) -> socket.socket:
    connection = socket.socket(socket.AF_UNIX)
    try:
        connection.settimeout(timeout)
        with _short_name(path) as name:
            connection.connect(name)
    except BaseException:
        connection.close()
        raise
    return connection


@contextmanager
def _short_name(path: Path) -> Iterator[str]:
    """Yield a name for `path` through its opened folder, because a socket's address is limited to 107 bytes."""
    opened = os.open(path.parent, os.O_PATH | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        yield f"/proc/self/fd/{opened}/{path.name}"
    finally:
        os.close(opened)


def allow_rebind(listener: socket.socket) -> None:
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)


def share_port(datagrams: trio.socket.SocketType) -> None:
    datagrams.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)


def keep_alive(stream: trio.SocketStream, idle: int, interval: int, probes: int) -> None:
    stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, idle)
    stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, interval)
    stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPCNT, probes)
    stream.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)


def tune_for_throughput(stream: trio.SocketStream, unsent: int, bbr_from: float) -> None:
    with suppress(OSError, AttributeError):
        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, unsent)
        (round_trip,) = _ROUND_TRIP.unpack(
            stream.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _ROUND_TRIP.size)
        )
        if round_trip >= 1e6 * bbr_from:
            stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"bbr")
