"""Tunes the socket of a connection that may carry blocks, so that it can saturate its link."""

from __future__ import annotations

import trio

from mesh.system import sockets

UNSENT = 1 << 20
"""Maximum unsent bytes in the socket. trio's default of 16 KiB lets programs decide late what to send,
which we do not need. With so little, the link goes idle whenever the process is busy for a millisecond,
and TCP then underestimates its capacity."""

LONG_LINE = 0.005
"""The round-trip time in seconds above which BBR is requested. CUBIC stops accelerating once packets
queue, which happens whenever several nodes of a site start together. One node then gets very little
bandwidth for seconds, and its whole site waits for that node's blocks."""


def tune(stream: trio.SocketStream) -> None:
    """Apply the options that this system supports and permits."""
    sockets.tune_for_throughput(stream, UNSENT, bbr_from=LONG_LINE)
