"""One authenticated connection to one peer: messages in, messages out, and what became of them.

Pings do three things at once: they keep the connection open, find out that it is dead, and
confirm. A pong means that the peer has read everything sent before its ping, so what is unconfirmed when
the connection breaks is what possibly never arrived.
"""

from __future__ import annotations

import logging
import math
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from enum import StrEnum

import trio

from mesh.model.ids import NodeId, short
from mesh.net.frames import Frame, Frames
from mesh.net.pace import Pace
from mesh.net.websocket import Broken, Dismissed, HungUp
from mesh.wire import codec
from mesh.wire.base import Message
from mesh.wire.messages import decode_all, decode_apart

logger = logging.getLogger(__name__)

MAX_BUNDLE = 1024
"""Messages in one frame."""

_FRAMES_AT_ONCE = 32
_BYTES_AT_ONCE = 1 << 20
"""What is read and written before other tasks have their turn. With one frame a turn, a busy node would get ever slower."""


class Kind(StrEnum):
    """What a connection carries. Control messages never queue behind bulk."""

    CONTROL = "control"
    BULK = "bulk"

    @property
    def protocol(self) -> str:
        """Its name in TLS's choice of protocols (ALPN, RFC 7301)."""
        return f"mesh-{self.value}"

    @property
    def limit(self) -> int:
        """Bytes of the longest frame."""
        return 1 << 20 if self is Kind.CONTROL else 2 << 20

    @property
    def bundle(self) -> int:
        """Bytes from which on no further message joins a frame."""
        return 64 << 10

    @property
    def queue_messages(self) -> int:
        return 8192 if self is Kind.CONTROL else 1024

    @property
    def queue_bytes(self) -> int:
        """Bulk holds the answer to one request of 64 blocks."""
        return (8 if self is Kind.CONTROL else 72) << 20


@dataclass(frozen=True, slots=True)
class Timing:
    """Seconds."""

    confirm: float = 0.2
    """From sending to the ping that confirms it, on a connection that has yet to show that it stands."""
    confirm_later: float = 2.0
    """That delay once the peer has answered: else most of what travels would be pings."""
    keepalive: float = 30.0
    """An idle connection is asked so often whether it still stands; gossip finds out who died long before."""
    pong: float = 20.0
    """Until a peer that does not answer counts as gone."""
    bulk_pong: float = 300.0
    """The same behind blocks, which may take minutes over a slow link; who is gone is noticed by other connections."""
    idle: float = 120.0
    """Without a message in either direction until a connection is closed."""
    retire: float = 2.0
    """Until the loser of two connections is closed: what is on its way has arrived by then."""
    straighten: float = 15.0
    """Between two tries to do without the relay that a connection goes through."""
    first_backoff: float = 0.1
    longest_backoff: float = 5.0


@dataclass(frozen=True, slots=True)
class Outgoing:
    """A message waiting to be sent, and its bytes."""

    message: Message
    data: bytes
    block: bytes = b""
    """The last field of the message, where it travels apart (`mesh/wire/codec.py`)."""
    followed: bool = True
    """Whether it is remembered until the peer has confirmed it."""

    @property
    def size(self) -> int:
        return len(self.data) + len(self.block)


Take = Callable[["Connection"], list[Outgoing]]
"""Gives what to put into the next frame; nothing means wait."""

OnMessages = Callable[[NodeId, Sequence[Message]], Awaitable[None]]
"""Takes the messages that came together, in order."""


class Connection:
    """Runs until it breaks, falls idle, or is retired."""

    def __init__(
        self,
        peer: NodeId,
        kind: Kind,
        dialler: NodeId,
        frames: Frames,
        timing: Timing,
        relay: NodeId | None = None,
        pace: Pace | None = None,
        passed: Callable[[int, float], None] = lambda _size, _now: None,
    ) -> None:
        """`passed` hears how many bytes of messages went over it, either way, and when."""
        self.peer = peer
        self.kind = kind
        self.dialler = dialler
        """The end that dialled it, which also closes it once it is idle: some are to stand."""
        self.relay = relay
        """Through which it goes, as far as this end knows."""
        self.kept = False
        """It is to stand however idle it is."""
        self._frames = frames
        self._limit = kind.limit
        self._pace = pace
        self._passed = passed
        self._timing = timing
        self._scope = trio.CancelScope()
        self._is_abandoned = False
        """The scope knows that too, but looks at the clock each time that it is asked."""
        self._unconfirmed: deque[Message] = deque()
        self._held: list[Message] = []
        """Taken to be sent, and not yet let through by the pace."""
        self._sent = trio.Event()
        self._wake = trio.Event()
        self._used = 0.0
        self._retire_at = math.inf
        self._retiring = trio.Event()
        self._has_heard = False
        self._has_turn = False
        """A message has come since the last one was sent."""
        self.turned_away = False
        """It ended before the other side had said anything. TLS 1.3 is done at the dialler before the other has looked at its
        certificate."""
        self.hung_up = False
        """The other side was suddenly gone, after it had said something. Where it had said nothing yet, this stays unset: it has
        reached us in another way as well, and uses that."""
        self.dismissal = b""
        """Shows who removed this node from the mesh, where that is why it ended."""

    @property
    def used(self) -> float:
        """When a message last went over it, either way."""
        return self._used

    @property
    def retired(self) -> bool:
        return self._retire_at < math.inf

    def wake(self) -> None:
        """There may be something to take."""
        self._wake.set()

    def answer(self, outgoing: Outgoing) -> bool:
        """Sends it at once, if it is the first message since one has come and nothing is in its way. Whatever follows it waits
        for the task that writes, and goes together."""
        if not self._has_turn or self._is_abandoned or self._pace is not None or self._frames.has_backlog:
            return False
        if outgoing.followed:
            self._unconfirmed.append(outgoing.message)
        if not self._put((_frame((outgoing,)),), outgoing.size):
            self.wake()
        return True

    def retire(self) -> None:
        """Close soon: once what this end sent is confirmed, and the other end has had time for the same."""
        self._retire_at = min(self._retire_at, trio.current_time() + self._timing.retire)
        self._retiring.set()
        self._sent.set()

    def abandon(self) -> None:
        """Close now."""
        self._is_abandoned = True
        self._scope.cancel()

    async def run(self, take: Take, on_messages: OnMessages) -> list[Message]:
        """Returns what possibly never arrived. Only `on_messages`'s own errors come out of it."""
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
            self.turned_away = not self._has_heard
            if isinstance(error, Dismissed):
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
                    "Node %s sent what is no message (%s); connection closed.", short(self.peer), error
                )
                await self._frames.close()
                return
            if self._pace is not None:
                await self._pace.take(came)
            self._has_turn = True
            self._use(came)
            await on_messages(self.peer, messages)

    def _decode(self, data: bytes, block: bytes) -> tuple[Message, ...]:
        """Raises BadMessage."""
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
        """The frames that are to be sent in one go, and their bytes: a single one, where a rate is set."""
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
        """Tells whether the socket has taken all of them."""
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
                    await self._retiring.wait()  # then the other end closes soon, and has to confirm before
            self._sent = trio.Event()
            count = len(self._unconfirmed)
            bulk = self.kind is Kind.BULK
            await self._frames.ping(self._timing.bulk_pong if bulk else self._timing.pong)
            self._has_heard = True
            for _ in range(count):
                self._unconfirmed.popleft()


def _frame(bundle: Sequence[Outgoing]) -> Frame:
    first = bundle[0]
    return (first.data, first.block) if first.block else (codec.bundle([each.data for each in bundle]), b"")
