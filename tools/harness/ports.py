"""Reserves ports for programs that must know theirs before they start. All others should listen on port 0."""

from __future__ import annotations

import atexit
import socket
from contextlib import ExitStack, suppress

_PORTS = range(20_000, 25_000)
"""These lie below the ranges from which Linux, Windows and macOS assign ports to other sockets."""


def free_port() -> int:
    """Return an unused TCP and UDP port that no other caller, in any process, gets until this process ends.

    The port itself stays unbound, so any program can listen on it. A socket on a companion port is its lock.
    """
    for port in _PORTS:
        with suppress(OSError), ExitStack() as reservation:
            lock = reservation.enter_context(socket.socket(type=socket.SOCK_DGRAM))
            lock.bind(("127.0.0.1", port + len(_PORTS)))
            for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
                with socket.socket(type=kind) as probe:
                    probe.bind(("127.0.0.1", port))
            atexit.register(reservation.pop_all().close)
            return port
    raise OSError(f"No port from {_PORTS[0]} to {_PORTS[-1]} can be bound on 127.0.0.1.")
