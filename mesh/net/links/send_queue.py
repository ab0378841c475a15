"""The send queue for one peer and connection kind, and the choice of connection. Performs no I/O.

Two nodes that dial each other at the same time end up with two connections. Both prefer the one dialled by
the node with the smaller id and let the other drain, so no message is lost. If one node has dialled twice,
the older connection is stale or uses a relay that is no longer needed, and is closed.
"""

from __future__ import annotations

from collections import deque

import trio

from mesh.model.ids import NodeId
from mesh.net.links.connection import MAX_BUNDLE, Connection, ConnectionKind, Outgoing, Timing
from mesh.wire.base import Message


class SendQueue:
    def __init__(self, peer: NodeId, kind: ConnectionKind, timing: Timing) -> None:
        self.peer = peer
        self.kind = kind
        self.dialling = False
        self.doubtful = False
        """The peer disconnected abruptly, so dial it to find out whether it is still running."""
        self.kept = False
        """Keep a connection open even when there is nothing to send."""
        self.retry_at = 0.0
        """The earliest time (on trio's clock) for the next dial."""
        self.dialled_at = 0.0
        """The time of the last dial, also of one that looked for a shorter route."""
        self._timing = timing
        self._backoff = timing.first_backoff
        self._queue: deque[Outgoing] = deque()
        self._queued_bytes = 0
        self._connections: list[Connection] = []
        """The open connections, with the preferred one first."""
        self._room: trio.Event | None = None
        """Exists while a sender is waiting for space in the queue."""

    @property
    def connected(self) -> bool:
        return bool(self._connections)

    @property
    def open_connections(self) -> list[Connection]:
        return [connection for connection in self._connections if not connection.is_abandoned]

    @property
    def forgettable(self) -> bool:
        return not (self._queue or self._connections or self.dialling or self.kept)

    @property
    def has_dialled_us(self) -> bool:
        """Whether there is an open connection that the peer dialled."""
        return any(connection.dialler == self.peer for connection in self._connections)

    @property
    def relay(self) -> NodeId | None:
        """The relay that currently carries the connection, if any."""
        return self._connections[0].relay if self._connections else None

    def delivery_rate(self) -> int:
        return self._connections[0].delivery_rate() if self._connections else 0

    def keep(self, *, kept: bool) -> None:
        self.kept = kept
        for connection in self._connections:
            connection.kept = kept

    def has_room(self, size: int) -> bool:
        return (
            len(self._queue) < self.kind.queue_messages and self._queued_bytes + size <= self.kind.queue_bytes
        )

    async def wait_for_room(self, size: int) -> None:
        while not self.has_room(size):
            self._room = self._room or trio.Event()
            await self._room.wait()

    def answer(self, outgoing: Outgoing) -> bool:
        """Try to send a reply immediately, without queueing it. Returns whether it was sent."""
        if self._queue or not self._connections:
            return False
        return self._connections[0].answer(outgoing)

    def put(self, outgoing: Outgoing) -> None:
        self._queue.append(outgoing)
        self._queued_bytes += outgoing.size
        if self._connections:
            self._connections[0].wake()

    def take(self, connection: Connection) -> list[Outgoing]:
        """Return the messages for the next frame, or none if `connection` is not the preferred one."""
        if not self._queue or connection is not self._connections[0]:
            return []
        taken = [self._queue.popleft()]
        size = taken[0].size
        while self._queue and len(taken) < MAX_BUNDLE and size + self._queue[0].size <= self.kind.bundle:
            taken.append(self._queue.popleft())
            size += taken[-1].size
        self._queued_bytes -= size
        self._tell_of_room()
        return taken

    def take_all(self) -> list[Message]:
        """Empty the queue and return its messages, which cannot be sent."""
        messages = [outgoing.message for outgoing in self._queue]
        self._queue.clear()
        self._queued_bytes = 0
        self._tell_of_room()
        return messages

    @property
    def wants_dial(self) -> bool:
        return bool(self._queue or self.doubtful or self.kept) and not (self._connections or self.dialling)

    def wants_straight_way(self, now: float) -> bool:
        """Return whether it is time to look for a shorter route than that of the open, relayed connection.

        Bulk connections wait for a pause. Blocks in flight would be lost with the old connection, and the
        loss would be noticed only much later.
        """
        busy_at = self._connections[0].used if self.kind is ConnectionKind.BULK else 0.0
        return now >= max(self.dialled_at, busy_at) + self._timing.straighten

    def add(self, connection: Connection) -> None:
        for other in self._connections:
            if other.dialler == connection.dialler:
                other.abandon()
        self._connections = [other for other in self._connections if other.dialler != connection.dialler]
        self._connections.append(connection)
        self._connections.sort(key=lambda each: each.dialler)
        connection.kept = self.kept
        preferred, *others = self._connections
        for other in others:
            other.retire()
        preferred.wake()

    def remove(self, connection: Connection) -> None:
        self._connections = [other for other in self._connections if other is not connection]
        if self._connections:
            self._connections[0].wake()

    def abandon(self, dialler: NodeId | None = None) -> None:
        """Close all connections, or only those that `dialler` opened."""
        for connection in self._connections:
            if dialler in (None, connection.dialler):
                connection.abandon()

    def reached(self) -> None:
        """Reset the backoff, because the peer has responded."""
        self._backoff, self.retry_at = self._timing.first_backoff, 0.0

    def back_off(self, now: float) -> None:
        """Delay the next dial after a failure."""
        self.retry_at = now + self._backoff
        self._backoff = min(2 * self._backoff, self._timing.longest_backoff)

    def _tell_of_room(self) -> None:
        if self._room is not None:
            self._room.set()
            self._room = None
