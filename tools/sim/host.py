"""A simulated computer: its state machine, its clock, and whether it is paused or starved."""

from __future__ import annotations

import hashlib
import random
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any, Protocol

from mesh.model.ids import Boot, NodeId
from mesh.wire.effects import Address, Effect, TimerFired, Token

SOCKET_BUFFER = 512
"""The backlog of a paused or busy process beyond which datagrams are dropped."""


class Machine(Protocol):
    """A sans-I/O state machine, such as `Membership`, `Scheduler` or a whole `NodeCore`."""

    def handle(self, event: Any, now: float) -> list[Effect]: ...

    def check(self) -> None: ...


@dataclass(frozen=True, slots=True)
class Place:
    """A node's identity and location, which survive its restarts."""

    index: int
    public_key: bytes
    node: NodeId
    name: str
    address: Address
    site: str = ""


_SITES: ContextVar[Callable[[int], str]] = ContextVar("sites", default=lambda _index: "")


@contextmanager
def spread_over(sites: Callable[[int], str]) -> Iterator[None]:
    """Within this context, `place` uses `sites` to map a node's index to its default site."""
    before = _SITES.set(sites)
    try:
        yield
    finally:
        _SITES.reset(before)


def round_robin_sites(sites: int) -> AbstractContextManager[None]:
    """Within this context, new places are assigned round-robin to `sites` sites. With 1, nothing changes."""
    return spread_over(lambda index: f"site{index % sites}") if sites > 1 else nullcontext()


def place(index: int, site: str | None = None) -> Place:
    """Return the standard place for node `index`. Its site defaults to the one from `spread_over`.

    Its key is fake, but hashes to its NodeId as a real key does.
    """
    if site is None:
        site = _SITES.get()(index)
    key = hashlib.sha256(b"simulated node %d" % index).digest()
    host = f"10.{index >> 16 & 255}.{index >> 8 & 255}.{index & 255}"
    return Place(index, key, NodeId(hashlib.sha256(key).digest()), f"n{index}", (host, 7401), site)


@dataclass(frozen=True, slots=True)
class BootedMachine:
    """A newly booted state machine, and its first events."""

    machine: Machine
    events: tuple[object, ...] = ()


Factory = Callable[[Place, Boot, random.Random], BootedMachine]


@dataclass(slots=True)
class Host:
    place: Place
    machine: Machine | None = None
    """None while the process does not run."""
    process_run: int = 0
    """Identifies the process run, and grows with each boot and kill. Events for another run are
    dropped."""
    offset: float = 0.0
    """The node's monotonic clock minus the simulation's."""
    clock: float = 0.0
    """What the node's clock showed at its last step."""
    paused: bool = False
    step_cost: float = 0.0
    """Seconds that one step takes: 0 for a healthy machine, more for a starved one."""
    busy_until: float = 0.0
    timers: dict[int, tuple[float, Token]] = field(default_factory=dict)
    """The due time on the node's own clock and the token of each pending timer, by its number in the
    heap."""
    late_timers: deque[TimerFired] = field(default_factory=deque)
    inbox: deque[object] = field(default_factory=deque)
    """The events that arrived while the machine was paused or busy."""

    @property
    def running(self) -> bool:
        return self.machine is not None

    def end_process(self) -> None:
        """End the process run, and drop its timers and queued events."""
        self.machine = None
        self.process_run += 1
        self.paused = False
        self.timers.clear()
        self.late_timers.clear()
        self.inbox.clear()

    def next_waiting(self) -> object | None:
        """Pop the next queued event. Timers come before messages, which is the worst order for a failure
        detector."""
        if self.late_timers:
            return self.late_timers.popleft()
        return self.inbox.popleft() if self.inbox else None
