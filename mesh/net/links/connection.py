"""One authenticated connection to a peer: sends and receives messages, and tracks their delivery.

Pings keep the connection open, detect that it is dead, and acknowledge messages. A pong means that the
peer has read everything sent before the ping. When the connection breaks, the unacknowledged messages are
reported as possibly lost.
"""

from __future__ import annotations

import logging
import math
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from enum import StrEnum

import trio

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId, short
from mesh.net.links.rate_limit import RateLimiter
from mesh.net.transport.frames import Frame, Frames
from mesh.net.transport.websocket import Broken, HungUp, NodeRemoved, Unanswered
from mesh.wire import codec
from mesh.wire.base import Message
from mesh.wire.effects import Address
from mesh.wire.messages import decode_all, decode_apart

logger = logging.getLogger(__name__)

MAX_BUNDLE = 1024
"""Maximum number of messages in one frame."""

_FRAMES_AT_ONCE = 32
_BYTES_AT_ONCE = 1 << 20
"""How much to read or write before yielding. Yielding after every frame would slow a busy node down."""


class ConnectionKind(StrEnum):
    """The traffic that a connection carries. Control messages never queue behind bulk data."""

    CONTROL = "control"
    BULK = "bulk"

    @property
    def protocol(self) -> str:
        """The ALPN protocol name (RFC 7301)."""
        return f"mesh-{self.value}"

    @property
    def limit(self) -> int:
        """Maximum frame size in bytes."""
        return 1 << 20 if self is ConnectionKind.CONTROL else 2 << 20

    @property
    def bundle(self) -> int:
        """Maximum size in bytes of a frame that bundles several messages."""
        return 64 << 10

    @property
    def queue_messages(self) -> int:
        return 8192 if self is ConnectionKind.CONTROL else 1024

    @property
    def queue_bytes(self) -> int:
        """Capacity of the send queue. A bulk queue holds the response to one request for 64 blocks."""
        return (8 if self is ConnectionKind.CONTROL else 72) << 20


@dataclass(frozen=True, slots=True)
class Timing:
    """Timeouts and intervals of connections, in seconds."""

    confirm: float = 0.2
    """Delay between sending a message and the ping that confirms it, until the peer has first answered."""
    confirm_later: float = 2.0
    """The same delay after the peer has answered. It is longer so that pings do not dominate the traffic."""
    keepalive: float = 30.0
    """Ping interval on an idle connection. Gossip detects a dead node much sooner."""
    pong: float = 20.0
    """How long to wait for a pong before closing the connection."""
    bulk_pong: float = 300.0
    """The pong timeout on bulk connections, where blocks may take minutes over a slow link. The control
    connection detects a dead peer."""
    idle: float = 120.0
    """How long a connection stays open without a message in either direction."""
    retire: float = 2.0
    """How long a duplicate connection stays open so that messages in flight can arrive."""
    straighten: float = 15.0
    """Interval between attempts to replace a relayed connection with a shorter one."""
    first_backoff: float = 0.1
    longest_backoff: float = 5.0


@dataclass(frozen=True, slots=True)
class Outgoing:
    """A queued message and its encoding."""

    message: Message
    data: bytes
    block: bytes = b""
    """The message's last field, if it is sent separately (see `mesh/wire/codec.py`)."""
    followed: bool = True
    """Whether the message is kept until the peer confirms it."""

    @property
    def size(self) -> int:
        return len(self.data) + len(self.block)


Take = Callable[["Connection"], list[Outgoing]]
"""Returns the messages for the next frame, or an empty list if there is nothing to send."""

OnMessages = Callable[[NodeId, Sequence[Message]], Awaitable[None]]
"""Receives the messages that arrived together, in order."""


class Connection:
    """A connection that runs until it breaks, becomes idle or is retired."""

    def __init__(
        self,
        peer: NodeId,
        kind: ConnectionKind,
        dialler: NodeId,
        frames: Frames,
        timing: Timing,
        relay: NodeId | None = None,
        pace: RateLimiter | None = None,
        passed: Callable[[int, float], None] = lambda _size, _now: None,
        address: Address | None = None,
    ) -> None:
        """`passed(size, now)` is called with the size of the messages sent or received."""
        self.peer = peer
        self.kind = kind
        self.dialler = dialler
        """The node that opened the connection. Only that node closes it when idle, as it may want to keep
        it."""
        self.relay = relay
        """The relay that carries the connection, if this end knows of one."""
        self.address = address
        """The address that this end has dialled, if it used neither a proxy nor a relay."""
        self.kept = False
        """Whether to keep the connection open even when it is idle."""
        self._frames = frames
        self._limit = kind.limit
        self._pace = pace
        self._passed = passed
        self._timing = timing
        self._scope = trio.CancelScope()
        self._is_abandoned = False
        """Mirrors the cancel scope's state, because querying the scope reads the clock each time."""
        self._unconfirmed: deque[Message] = deque()
        self._held: list[Message] = []
        """Messages taken from the queue that are waiting for the rate limiter."""
        self._sent = trio.Event()
        self._wake = trio.Event()
        self._used = 0.0
        self._retire_at = math.inf
        self._retiring = trio.Event()
        self._has_heard = False
        self._has_turn = False
        """Whether a message has been received since the last one was sent."""
        self.turned_away = False
        """Whether the connection ended before the peer sent anything. This is how a rejected certificate
        shows: in TLS 1.3 the client completes its handshake before the server checks the certificate."""
        self.hung_up = False
        """Whether the peer disconnected abruptly after sending something. A peer that disconnects without
        sending anything has reached us by another route and uses that one."""
        self.fell_silent = False
        """Whether the connection ended because a ping got no answer."""
        self.dismissal = b""
        """The signed proof that this node was removed from the mesh, if the peer closed for that reason."""

    @property
    def used(self) -> float:
        """The time when a message was last sent or received."""
        return self._used

    @property
    def retired(self) -> bool:
        return self._retire_at < math.inf

    @property
    def is_abandoned(self) -> bool:
        return self._is_abandoned

    def delivery_rate(self) -> int:
        """Return the bytes per second that can reach the peer, or 0 if the socket cannot show that."""
        return self._frames.delivery_rate() if self.relay is None and self._pace is None else 0

    def wake(self) -> None:
        """Notify the writer task that the queue may have messages."""
        self._wake.set()

    def answer(self, outgoing: Outgoing) -> bool:
        """Send the first reply to a received message immediately, if nothing blocks it. Returns whether it
        was sent. Later messages wait for the writer task, which bundles them."""
        if not self._has_turn or self._is_abandoned or self._pace is not None or self._frames.has_backlog:
            return False
        if outgoing.followed:
            self._unconfirmed.append(outgoing.message)
        if not self._put((_frame((outgoing,)),), outgoing.size):
            self.wake()
        return True

    def retire(self) -> None:
        """Close once the sent messages are confirmed and the peer has had time to get its own confirmed."""
        self._retire_at = min(self._retire_at, trio.current_time() + self._timing.retire)
        self._retiring.set()
        self._sent.set()

    def abandon(self) -> None:
        """Close immediately."""
        self._is_abandoned = True
        self._scope.cancel()

    async def run(self, take: Take, on_messages: OnMessages) -> list[Message]:
        """Run the connection and return the messages that may be lost. Raises only errors of
        `on_messages`."""
        self._used = trio.current_time()
        with self._scope:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._until_broken, self._write, take)
                nursery.start_soon(self._until_broken, self._confirm)
                nursery.start_soon(self._until_broken, self._frames.tend)
                await self._until_broken(self._read, on_messages)
        await self._frames.close()
        return [*self._unconfirmed, *self._held]

    async def _until_broken(self, work: Callable[..., Awaitable[None]], *arguments: object) -> None:
        try:
            await work(*arguments)
        except Broken as error:
            self.hung_up = self.hung_up or (self._has_heard and isinstance(error, HungUp))
            self.fell_silent = self.fell_silent or isinstance(error, Unanswered)
            self.turned_away = not self._has_heard
            if isinstance(error, NodeRemoved):
                self.dismissal = error.proof
            logger.debug("%s connection to %s ended: %s", self.kind, short(self.peer), error)
        self.abandon()

    async def _read(self, on_messages: OnMessages) -> None:
        while True:
            frames = await self._frames.receive(_FRAMES_AT_ONCE if self._pace is None else 1)
            self._has_heard = True
            messages: list[Message] = []
            came = 0
            try:
                for data, block in frames:
                    came += len(data) + len(block)
                    messages += self._decode(data, block)
            except codec.BadMessage as error:
                logger.warning(
                    "Node %s sent an invalid message (%s); connection closed.", short(self.peer), error
                )
                await self._frames.close()
                return
            if self._pace is not None:
                await self._pace.take(came)
            self._has_turn = True
            self._use(came)
            await on_messages(self.peer, messages)

    def _decode(self, data: bytes, block: bytes) -> tuple[Message, ...]:
        """Decode one frame, ignoring unknown message types. Raises BadMessage."""
        try:
            messages = (decode_apart(data, block, self._limit),) if block else decode_all(data, self._limit)
        except codec.UnknownMessage:
            return ()
        if len(messages) > MAX_BUNDLE:
            raise codec.BadMessage(f"{len(messages)} messages in one frame")
        return messages

    async def _write(self, take: Take) -> None:
        while True:
            await self._wake.wait()
            self._wake = trio.Event()
            frames, size = self._gather(take)
            if frames:
                if self._pace is not None:
                    await self._pace.opened()
                    await self._pace.take(size)
                self._unconfirmed += self._held
                self._held.clear()
                self._put(frames, size)
            await self._frames.flush()

    def _gather(self, take: Take) -> tuple[list[Frame], int]:
        """Return the next batch of frames and its size. With a rate limit, a batch is a single frame."""
        frames, size = [], 0
        while bundle := take(self):
            frames.append(_frame(bundle))
            size += sum(outgoing.size for outgoing in bundle)
            self._held += (outgoing.message for outgoing in bundle if outgoing.followed)
            if size >= _BYTES_AT_ONCE or self._pace is not None:
                self.wake()
                break
        return frames, size

    def _put(self, frames: Sequence[Frame], size: int) -> bool:
        """Write frames without waiting. Returns whether the socket accepted all of them."""
        has_left = self._frames.put(*frames)
        self._has_turn = False
        self._sent.set()
        self._use(size)
        return has_left

    def _use(self, size: int) -> None:
        self._used = trio.current_time()
        self._passed(size, self._used)

    def _is_wanted(self) -> bool:
        idle = trio.current_time() >= self._used + self._timing.idle
        return self.kept or self.dialler == self.peer or not idle

    async def _confirm(self) -> None:
        while self._is_wanted():
            if self._retire_at < math.inf and not self._unconfirmed:
                await trio.sleep_until(self._retire_at)
                return
            with trio.move_on_after(self._timing.keepalive):
                await self._sent.wait()
                with trio.move_on_after(
                    self._timing.confirm_later if self._has_heard else self._timing.confirm
                ):
                    await self._retiring.wait()  # ping early: the peer is about to close
            self._sent = trio.Event()
            count = len(self._unconfirmed)
            bulk = self.kind is ConnectionKind.BULK
            await self._frames.ping(self._timing.bulk_pong if bulk else self._timing.pong)
            self._has_heard = True
            for _ in range(count):
                self._unconfirmed.popleft()


def _frame(bundle: Sequence[Outgoing]) -> Frame:
    first = bundle[0]
    return (first.data, first.block) if first.block else (codec.bundle([each.data for each in bundle]), b"")
