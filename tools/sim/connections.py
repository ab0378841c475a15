"""Reliable connections between simulated nodes. They keep order, never duplicate, and break on kills and
partitions.

As in `mesh/net/links/manager.py`, two nodes share one connection: the dialled node answers on it.
"""

from __future__ import annotations

from dataclasses import dataclass, field

REFUSED = 0.01
"""Seconds until a dial fails if no node is running on the host."""
TIMED_OUT = 5.0
"""Seconds until a dial to an unreachable host fails, or until a broken connection is noticed."""


@dataclass(slots=True)
class Connection:
    """One direction of a connection, tied to one process run at each end."""

    process_runs: tuple[int, int]
    usable_from: float = 0.0
    """When the other side can send on it as well."""
    free_at: float = 0.0
    """When the last byte written so far will have arrived."""
    broken: bool = False
    relays: tuple[int, ...] = ()
    """The indices of the hosts that relay it."""


@dataclass(slots=True)
class Connections:
    _open: dict[tuple[int, int], Connection] = field(default_factory=dict)

    def partners(self, index: int, life: int) -> list[int]:
        """Return the hosts that have an open connection to this process run of host `index`."""
        found: dict[int, None] = {}
        for (source, to), connection in self._open.items():
            if not connection.broken and (index, life) in zip(
                (source, to), connection.process_runs, strict=True
            ):
                found[to if source == index else source] = None
        return list(found)

    def open_between(self, source: int, to: int, lives: tuple[int, int]) -> Connection | None:
        """Return an open connection between these two process runs, whichever side dialled it."""
        for pair, runs in (((source, to), lives), ((to, source), lives[::-1])):
            connection = self._open.get(pair)
            if connection is not None and not connection.broken and connection.process_runs == runs:
                return connection
        return None

    def break_relayed_by(self, relay: int) -> None:
        """Break the connections that go through `relay`, whose process has ended."""
        for connection in self._open.values():
            connection.broken |= relay in connection.relays

    def forget(self, index: int) -> None:
        self._open = {pair: connection for pair, connection in self._open.items() if index not in pair}

    def between(self, source: int, to: int, lives: tuple[int, int], now: float) -> tuple[Connection, bool]:
        """Return the connection from `source` to `to`, and whether it must be dialled first.

        No dial is needed if the other side has already established the opposite direction.
        """
        connection = self._open.get((source, to))
        if connection is not None and not connection.broken and connection.process_runs == lives:
            return connection, False
        connection = self._open[source, to] = Connection(lives)
        back = self._open.get((to, source))
        answered = (
            back is not None
            and not back.broken
            and back.process_runs == (lives[1], lives[0])
            and back.usable_from <= now
        )
        return connection, not answered
