"""What is to be sent to one peer over one kind of connection, and over which connection. Does no I/O.

Two nodes that dial each other at the same moment end up with two connections. Both ends prefer the one
dialled by the node with the smaller id, let the other drain, and so lose nothing. Of two connections from
one dialler the older is a leftover, or goes through a relay that is not needed any more.
"""

from __future__ import annotations

from collections import deque

import trio

from mesh.model.ids import NodeId
from mesh.net.connection import MAX_BUNDLE, Connection, Kind, Outgoing, Timing
from mesh.wire.base import Message


class Lane:
    def __init__(self, peer: NodeId, kind: Kind, timing: Timing) -> None:
        self.peer = peer
        self.kind = kind
        self.dialling = False
        self.doubtful = False
        """The peer was suddenly gone: a dial is to show whether it is still there."""
        self.kept = False
        """A connection is to stand, whether there is anything to send or not."""
        self.retry_at = 0.0
        """Before this time (trio's clock) no dial is tried."""
        self.dialled_at = 0.0
        """When the straight way was last tried."""
        self._timing = timing
        self._backoff = timing.first_backoff
        self._queue: deque[Outgoing] = deque()
        self._queued_bytes = 0
        self._connections: list[Connection] = []
        """The preferred one first."""
        self._room: trio.Event | None = None
        """Where somebody waits for some."""

    @property
    def connected(self) -> bool:
        return bool(self._connections)

    @property
    def forgettable(self) -> bool:
        return not (self._queue or self._connections or self.dialling or self.kept)

    @property
    def has_dialled_us(self) -> bool:
        """Whether the peer keeps a connection to us that it has dialled itself."""
        return any(connection.dialler == self.peer for connection in self._connections)

    @property
    def relay(self) -> NodeId | None:
        """Through which the peer is reached at present."""
        return self._connections[0].relay if self._connections else None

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
        """Whether it has gone at once, without being queued."""
        if self._queue or not self._connections:
            return False
        return self._connections[0].answer(outgoing)

    def put(self, outgoing: Outgoing) -> None:
        self._queue.append(outgoing)
        self._queued_bytes += outgoing.size
        if self._connections:
            self._connections[0].wake()

    def take(self, connection: Connection) -> list[Outgoing]:
        """The next frame's messages, if `connection` is the one to send over."""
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
        """Empties the queue, for there is no way to send it."""
        messages = [outgoing.message for outgoing in self._queue]
        self._queue.clear()
        self._queued_bytes = 0
        self._tell_of_room()
        return messages

    @property
    def wants_dial(self) -> bool:
        return bool(self._queue or self.doubtful or self.kept) and not (self._connections or self.dialling)

    def wants_straight_way(self, now: float) -> bool:
        """Whether it is time to try without the relay. Bulk waits for a pause: blocks that are on their way would be lost with the
        old connection, and missed only much later."""
        if self.relay is None:
            return False
        busy_at = self._connections[0].used if self.kind is Kind.BULK else 0.0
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
        """Closes every connection, or those that `dialler` made."""
        for connection in self._connections:
            if dialler in (None, connection.dialler):
                connection.abandon()

    def reached(self) -> None:
        """The peer has talked to us, so that it may be dialled at any time."""
        self._backoff, self.retry_at = self._timing.first_backoff, 0.0

    def back_off(self, now: float) -> None:
        """A dial failed."""
        self.retry_at = now + self._backoff
        self._backoff = min(2 * self._backoff, self._timing.longest_backoff)

    def _tell_of_room(self) -> None:
        if self._room is not None:
            self._room.set()
            self._room = None
