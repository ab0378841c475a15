"""Sets up the socket of a connection that may carry blocks, so that it keeps its link full."""

from __future__ import annotations

import socket
import struct
from contextlib import suppress

import trio

UNSENT = 1 << 20
"""Bytes that a socket takes beyond what is on its way. trio allows 16 KiB, so that programs can decide late what to send. Ours
send all in order, and with so little a link stands still whenever the process is busy for a millisecond; TCP then takes the link
for a slow one."""

LONG_LINE = 0.005
"""Seconds there and back from which on BBR is asked for. The usual CUBIC stops speeding up once packets queue, which they do
whenever several nodes of a site begin together; one of them is then left with a trickle for seconds, and its whole site waits for
the blocks that it is to fetch."""

_ROUND_TRIP = struct.Struct("68xI")
"""`tcpi_rtt` of Linux's `struct tcp_info`, in microseconds."""


def tune(stream: trio.SocketStream) -> None:
    """As far as the system has such things, and lets us."""
    with suppress(OSError, AttributeError):
        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, UNSENT)
        (round_trip,) = _ROUND_TRIP.unpack(
            stream.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _ROUND_TRIP.size)
        )
        if round_trip >= 1e6 * LONG_LINE:
            stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"bbr")
