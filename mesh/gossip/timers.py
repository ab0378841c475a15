"""Timers that can be moved and stopped, and that detect when this process was stalled.

A `SetTimer` effect cannot be cancelled, so this module remembers when each timer is due and ignores stale
firings. A timer that fires much too late shows that the process did not run. Answers may then be waiting
unread in its socket, so no member may be blamed yet.
"""

from __future__ import annotations

from enum import Enum

from mesh.gossip.events import GossipTimer, GossipTimerKind
from mesh.wire.effects import Effect, SetTimer


class Firing(Enum):
    STALE = "stale"
    """The timer was moved or stopped after this firing was scheduled."""
    DUE = "due"
    LATE = "late"
    """The timer is due, but so late that this process must have been stalled."""


class Timers:
    def __init__(self, late: float) -> None:
        self._late = late
        self._due: dict[GossipTimer, float] = {}

    def set(self, kind: GossipTimerKind, at: float, out: list[Effect], key: int | bytes = 0) -> None:
        """Sets or moves a timer, and appends its `SetTimer` effect to `out`."""
        token = GossipTimer(kind, key)
        self._due[token] = at
        out.append(SetTimer(token, at))

    def stop(self, kind: GossipTimerKind, key: int | bytes = 0) -> None:
        self._due.pop(GossipTimer(kind, key), None)

    def is_set(self, kind: GossipTimerKind, key: int | bytes = 0) -> bool:
        return GossipTimer(kind, key) in self._due

    def fired(self, token: GossipTimer, now: float) -> Firing:
        """Classifies a firing as stale, due or late. Unless it is stale, the timer is no longer set."""
        due = self._due.get(token)
        if due is None or now < due:
            return Firing.STALE
        del self._due[token]
        return Firing.LATE if now - due > self._late else Firing.DUE
