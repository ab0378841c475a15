"""How much a socket takes beyond what is on its way.

trio allows 16 KiB, so that programs can decide late what to send. Ours send all in order, and with so little a link stands
still whenever the process is busy for a millisecond; TCP then takes the link for a slow one.
"""

from __future__ import annotations

import socket
from contextlib import suppress

import trio

UNSENT = 1 << 20
"""Bytes."""


def widen(stream: trio.SocketStream) -> None:
    with suppress(OSError, AttributeError):  # where there is no such limit, trio has set none
        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NOTSENT_LOWAT, UNSENT)
