"""Messages over a TLS stream, without WebSocket's framing: that copies every block several times.

    kind (1 byte)   two lengths (4 bytes each, big-endian)   the data   a block that belongs to it

Members talk to each other like this. TLS itself tells such connections from others (`Kind.protocol`), and since TLS goes from
node to node, no proxy on the way ever wants to see HTTP.
"""

from __future__ import annotations

import struct
from collections import deque
from enum import IntEnum

import trio

from mesh.net.tls_stream import TlsStream
from mesh.net.websocket import CLOSE_SECONDS, MAX_MESSAGE, Broken, Dismissed, HungUp

_HEAD = struct.Struct(">BII")
_AHEAD = 1 << 20
"""Bytes that are read where they are there, whatever was asked for: what has come together is dealt with together."""


Frame = tuple[bytes, bytes]
"""Data and their block."""


class Kind(IntEnum):
    DATA = 0
    PING = 1
    PONG = 2
    BYE = 3
    HELLO = 4


_DATA = Kind.DATA.value
_LONGEST: dict[int, int] = {Kind.PING: 0, Kind.PONG: 0, Kind.BYE: MAX_MESSAGE}
"""Bytes of data, of the frames that are about the connection itself."""


class _Pieces:
    """Bytes as they came. They are copied once, when they are taken."""

    def __init__(self) -> None:
        self._pieces: deque[bytes | memoryview] = deque()
        self.size = 0

    def add(self, pieces: list[bytes]) -> None:
        self._pieces += pieces
        self.size += sum(map(len, pieces))

    def take(self, size: int) -> bytes:
        """So many must be there."""
        self.size -= size
        if size and size == len(self._pieces[0]):
            return bytes(self._pieces.popleft())
        taken = []
        while size > 0:
            taken.append(self._pieces.popleft())
            size -= len(taken[-1])
        if size:
            last = memoryview(taken[-1])
            taken[-1] = last[:size]
            self._pieces.appendleft(last[size:])
        return b"".join(taken)


class Frames:
    """One end of such a stream."""

    def __init__(self, stream: TlsStream) -> None:
        self._stream = stream
        self._ahead = _Pieces()
        """What was read and not asked for yet."""
        self._head: tuple[int, int, int] | None = None
        """Of the next frame, where it has been taken from there."""
        self._may_hold_more = True
        """Whether a whole frame may be there without reading."""
        self._awaited: deque[trio.Event] = deque()
        """For each ping that is not answered yet."""
        self._pongs = 0
        self._pinged = trio.Event()

    @classmethod
    async def dialled(cls, stream: TlsStream) -> Frames:
        """The end that has dialled, and has reached whom it wanted. Raises Broken."""
        frames = cls(stream)
        await frames._say(Kind.HELLO)
        return frames

    @classmethod
    async def answered(cls, stream: TlsStream, seconds: float) -> Frames:
        """The other end, once the dialler confirms that it has reached whom it wanted. It may have been looking for a node
        with the same private address at another site, or have tried several ways at once. Raises Broken."""
        frames = cls(stream)
        with trio.move_on_after(seconds):
            while frames._ahead.size < _HEAD.size:
                await frames._read()
            if frames._ahead.take(_HEAD.size) == _HEAD.pack(Kind.HELLO, 0, 0):
                return frames
        raise Broken("it did not say hello")

    def put(self, *frames: Frame) -> bool:
        """Sends them in one go, as far as that takes no waiting, and tells whether that was all; the rest goes with `flush`."""
        pieces: list[bytes] = []
        for data, block in frames:
            pieces += (_HEAD.pack(_DATA, len(data), len(block)), data, block)
        self._stream.put(pieces)
        return not self._stream.backlog

    @property
    def has_backlog(self) -> bool:
        return bool(self._stream.backlog)

    async def flush(self) -> None:
        """Returns once all is sent. Raises HungUp."""
        try:
            await self._stream.flush()
        except (trio.BrokenResourceError, trio.ClosedResourceError):
            raise HungUp("it hung up") from None

    async def receive(self, most: int = 1) -> list[Frame]:
        """The next one, and up to `most` in all of those that have come with it. Raises HungUp, Broken."""
        while True:
            if self._may_hold_more:
                await trio.lowlevel.checkpoint()
            else:
                await self._read()
            if frames := self._take(most):
                return frames

    def _take(self, most: int) -> list[Frame]:
        """Those that are here in full. Whatever else follows them waits until they are dealt with: a pong says that they are."""
        ahead = self._ahead
        frames: list[Frame] = []
        self._may_hold_more = False
        for _ in range(most):
            if self._head is None:
                if ahead.size < _HEAD.size:
                    return frames
                self._head = _HEAD.unpack(ahead.take(_HEAD.size))
            kind, length, of_block = self._head
            is_data = kind == _DATA and length + of_block <= MAX_MESSAGE
            if not is_data and frames:
                break
            if not is_data and (of_block or length > _LONGEST.get(kind, -1)):
                raise Broken("it sent what is no frame")
            if ahead.size < length + of_block:
                return frames
            self._head = None
            if is_data:
                frames.append((ahead.take(length), ahead.take(of_block) if of_block else b""))
            else:
                self._hear(kind, ahead.take(length))
        self._may_hold_more = True
        return frames

    def _hear(self, kind: int, data: bytes) -> None:
        """What is about the connection itself. Raises Broken."""
        match kind:
            case Kind.PING:
                self._pongs += 1
                self._pinged.set()
            case Kind.PONG if self._awaited:
                self._awaited.popleft().set()
            case Kind.BYE:
                raise Dismissed(data) if data else Broken("closed")
            case _:
                raise Broken("it sent what is no frame")

    async def tend(self) -> None:
        """Answers pings until cancelled. A task of its own, since reading must never wait for writing: both ends might.
        Raises Broken."""
        while True:
            await self._pinged.wait()
            self._pinged = trio.Event()
            while self._pongs:
                self._pongs -= 1
                await self._say(Kind.PONG)

    async def ping(self, seconds: float) -> None:
        """Returns once the other side has read everything sent before. Raises Broken, also when that takes longer than
        `seconds`."""
        answered = trio.Event()
        self._awaited.append(answered)
        try:
            with trio.fail_after(seconds):
                await self._say(Kind.PING)
                await answered.wait()
        except trio.TooSlowError:
            raise Broken(f"no answer for {seconds:g} s") from None

    async def close(self, dismissal: bytes = b"") -> None:
        """Says goodbye, to whom `dismissal` is shown for good, if that can be done soon. Behind a backlog it is not said:
        the other end is to get nothing more of that."""
        if self.has_backlog:
            return
        with trio.move_on_after(CLOSE_SECONDS):
            try:
                await self._say(Kind.BYE, dismissal)
            except Broken:
                return

    async def _say(self, kind: Kind, data: bytes = b"") -> None:
        await trio.lowlevel.checkpoint()
        self._stream.put((_HEAD.pack(kind, len(data), 0), data))
        await self.flush()

    async def _read(self) -> None:
        """Whatever comes next. Raises HungUp."""
        try:
            pieces = await self._stream.receive_pieces(_AHEAD)
        except (trio.BrokenResourceError, trio.ClosedResourceError):
            pieces = []
        if not any(pieces):
            raise HungUp("it hung up")
        self._ahead.add(pieces)
