"""Long cables between network namespaces: `python -m tools.sites.cable FD:FD:SECONDS ...` carries packets both ways, late.

Linux can delay packets itself (netem), where its makers have not left that out. This does it everywhere: the ends of a cable
are tun devices, and a process of its own copies what one of them sends into the other. TCP's segments are cut after
that, so that a packet has up to 64 KiB here, and Python keeps up: 100 Mbit/s take a fifth of a processor.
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
"""IFF_TUN, IFF_NO_PI and IFF_VNET_HDR: before each packet stands how it is to be cut, and whether it has a checksum."""
_SEGMENTS = 0x01 | 0x02 | 0x04
"""TUN_F_CSUM, TUN_F_TSO4 and TUN_F_TSO6."""
_LARGEST = 10 + (1 << 16)
_PRIORITY = 10
_TICK = 0.001
"""Seconds between two rounds at least. To wake for each packet would take the processors from those who are measured."""


def plug(machine: Machine, name: str) -> int:
    """An end of a cable: a network device that lasts as long as the descriptor that this returns."""
    with machine.entered():
        end = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(end, _TUNSETIFF, struct.pack("16sH22x", name.encode(), _TUN_WITH_SEGMENTS))
        fcntl.ioctl(end, _TUNSETOFFLOAD, _SEGMENTS)
    machine.ip("link", "set", name, "up")
    return end


def lay(cables: Sequence[tuple[int, int, float]]) -> subprocess.Popen[bytes]:
    """Starts the process that is all these cables: two ends each, and seconds from one to the other. It has the ends from
    now on, and ends with the process that has started it."""
    ends = [end for *both, _ in cables for end in both]
    process = subprocess.Popen(
        [sys.executable, "-m", __spec__.name, *(f"{one}:{other}:{late}" for one, other, late in cables)],
        stdin=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        pass_fds=ends,
    )
    for end in ends:
        os.close(end)
    return process


@dataclass(frozen=True, slots=True)
class _Way:
    """From one end of a cable to the other."""

    into: int
    out: int
    late: float
    under_way: deque[tuple[float, bytes]] = field(default_factory=deque)
    """When each packet comes out."""

    def take_in(self, room: bytearray) -> None:
        with suppress(BlockingIOError):
            while size := os.readv(self.into, [room]):
                self.under_way.append((time.monotonic() + self.late, bytes(memoryview(room)[:size])))

    def let_out(self) -> None:
        while self.under_way and self.under_way[0][0] <= time.monotonic():
            with suppress(OSError):  # nobody is there, so it is lost
                os.write(self.out, self.under_way.popleft()[1])


def carry(ways: Sequence[_Way], parent: int) -> None:
    """Until `parent` closes."""
    watched = [parent, *(way.into for way in ways)]
    room = bytearray(_LARGEST)
    while True:
        due = min((way.under_way[0][0] for way in ways if way.under_way), default=None)
        wait = None if due is None else max(0.0, due - time.monotonic())
        readable = select.select(watched, (), (), wait)[0]
        if parent in readable:
            return
        for way in ways:
            if way.into in readable:
                way.take_in(room)
            way.let_out()
        time.sleep(_TICK)


def main() -> None:
    # What is late because the processors are busy would be measured as a longer cable.
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(_PRIORITY))
    ways = []
    for cable in sys.argv[1:]:
        one, other, late = cable.split(":")
        ways += [_Way(int(one), int(other), float(late)), _Way(int(other), int(one), float(late))]
    carry(ways, sys.stdin.fileno())


if __name__ == "__main__":
    main()
