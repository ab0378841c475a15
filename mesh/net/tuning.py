"""Tunes the socket of a connection that may carry blocks, so that it can saturate its link."""

from __future__ import annotations

import socket
import struct
from contextlib import suppress

import trio

UNSENT = 1 << 20
"""Maximum unsent bytes in the socket. trio's default of 16 KiB lets programs decide late what to send,
which we do not need. With so little, the link goes idle whenever the process is busy for a millisecond,
and TCP then underestimates its capacity."""

LONG_LINE = 0.005
"""The round-trip time in seconds above which BBR is requested. CUBIC stops accelerating once packets
queue, which happens whenever several nodes of a site start together. One node then gets very little
bandwidth for seconds, and its whole site waits for that node's blocks."""

_ROUND_TRIP = struct.Struct("68xI")
"""`tcpi_rtt` of Linux's `struct tcp_info`, in microseconds."""


def tune(stream: trio.SocketStream) -> None:
    """Apply the options that this system supports and permits."""
    with suppress(OSError, AttributeError):
        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, UNSENT)
        (round_trip,) = _ROUND_TRIP.unpack(
            stream.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _ROUND_TRIP.size)
        )
        if round_trip >= 1e6 * LONG_LINE:
            stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"bbr")
