"""Adds latency between network namespaces: `python -m tools.sites.cable FD:FD:SECONDS ...` delays packets in both directions.

Linux can delay packets itself with netem, but some kernels are built without it. Here, the ends of a cable are tun
devices, and a separate process copies packets from each to the other. TCP segmentation is offloaded, so a packet has
up to 64 KiB and Python keeps up: 100 Mbit/s take a fifth of a processor.
"""

from __future__ import annotations

import fcntl
import os
import select
import struct
import subprocess
import sys
import time
from collections import deque
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from tools.harness.namespaces import Machine

_TUNSETIFF, _TUNSETOFFLOAD = 0x400454CA, 0x400454D0
_TUN_WITH_SEGMENTS = 0x0001 | 0x1000 | 0x4000
"""IFF_TUN, IFF_NO_PI and IFF_VNET_HDR. A header before each packet describes its segmentation and its checksum."""
_SEGMENTS = 0x01 | 0x02 | 0x04
"""TUN_F_CSUM, TUN_F_TSO4 and TUN_F_TSO6."""
_LARGEST = 10 + (1 << 16)
_PRIORITY = 10
_TICK = 0.001
"""The minimum seconds between two rounds. Waking for each packet would take processor time from the measured nodes."""


def plug(machine: Machine, name: str) -> int:
    """Create one end of a cable, and return its descriptor. The network device exists until that is closed."""
    with machine.entered():
        end = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(end, _TUNSETIFF, struct.pack("16sH22x", name.encode(), _TUN_WITH_SEGMENTS))
        fcntl.ioctl(end, _TUNSETOFFLOAD, _SEGMENTS)
    machine.ip("link", "set", name, "up")
    return end


def lay(cables: Sequence[tuple[int, int, float]]) -> subprocess.Popen[bytes]:
    """Start the process that serves all cables. Each cable is two descriptors and a one-way delay in seconds.

    The process takes over the descriptors, and ends with its parent.
    """
    ends = [end for *both, _ in cables for end in both]
    process = subprocess.Popen(
        [sys.executable, "-m", __spec__.name, *(f"{one}:{other}:{delay}" for one, other, delay in cables)],
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        pass_fds=ends,
    )
    for end in ends:
        os.close(end)
    return process


@dataclass(frozen=True, slots=True)
class _Direction:
    """One direction of a cable."""

    into: int
    out: int
    delay: float
    in_flight: deque[tuple[float, bytes]] = field(default_factory=deque)
    """The packets in flight, each with the time at which it is due."""

    def receive(self, buffer: bytearray) -> None:
        with suppress(BlockingIOError):
            while size := os.readv(self.into, [buffer]):
                self.in_flight.append((time.monotonic() + self.delay, bytes(memoryview(buffer)[:size])))

    def deliver_due(self) -> None:
        while self.in_flight and self.in_flight[0][0] <= time.monotonic():
            with suppress(OSError):  # the other end is down, so the packet is lost
                os.write(self.out, self.in_flight.popleft()[1])


def carry(directions: Sequence[_Direction], parent: int) -> None:
    """Forward packets until the descriptor `parent` reaches its end of file."""
    watched = [parent, *(direction.into for direction in directions)]
    buffer = bytearray(_LARGEST)
    while True:
        due = min(
            (direction.in_flight[0][0] for direction in directions if direction.in_flight), default=None
        )
        wait = None if due is None else max(0.0, due - time.monotonic())
        readable = select.select(watched, (), (), wait)[0]
        if parent in readable:
            return
        for direction in directions:
            if direction.into in readable:
                direction.receive(buffer)
            direction.deliver_due()
        time.sleep(_TICK)


def main() -> None:
    # Use real-time priority, because a delay from busy processors would be measured as a longer cable.
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(_PRIORITY))
    directions = []
    for cable in sys.argv[1:]:
        one, other, delay = cable.split(":")
        directions += [
            _Direction(int(one), int(other), float(delay)),
            _Direction(int(other), int(one), float(delay)),
        ]
    carry(directions, sys.stdin.fileno())


if __name__ == "__main__":
    main()
