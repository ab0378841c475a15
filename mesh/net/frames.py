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


class Kind(IntEnum):
    DATA = 0
    PING = 1
    PONG = 2
    BYE = 3
    HELLO = 4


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
        taken = []
        while size > 0:
            taken.append(self._pieces.popleft())
            size -= len(taken[-1])
        if size:
            last = memoryview(taken[-1])
            taken[-1] = last[:size]
            self._pieces.appendleft(last[size:])
        return b"".join(taken)

    def peek(self, size: int) -> bytes:
        first = self.take(size)
        self._pieces.appendleft(first)
        self.size += size
        return first


class Frames:
    """One end of such a stream."""

    def __init__(self, stream: TlsStream) -> None:
        self._stream = stream
        self._ahead = _Pieces()
        """What was read and not asked for yet."""
        self._unsent: list[bytes] = []
        self._sending = trio.Lock()
        self._awaited: deque[trio.Event] = deque()
        """For each ping that is not answered yet."""
        self._pongs = 0
        self._pinged = trio.Event()

    @classmethod
    async def dialled(cls, stream: TlsStream) -> Frames:
        """The end that has dialled, and has reached whom it wanted. Raises Broken."""
        frames = cls(stream)
        await frames._send(Kind.HELLO)
        return frames

    @classmethod
    async def answered(cls, stream: TlsStream, seconds: float) -> Frames:
        """The other end, once the dialler confirms that it has reached whom it wanted. It may have been looking for a node
        with the same private address at another site, or have tried several ways at once. Raises Broken."""
        frames = cls(stream)
        with trio.move_on_after(seconds):
            if await frames._read(_HEAD.size) == _HEAD.pack(Kind.HELLO, 0, 0):
                return frames
        raise Broken("it did not say hello")

    def put(self, data: bytes, block: bytes) -> None:
        """Goes before whatever is sent next, in one go with it."""
        self._unsent += (_HEAD.pack(Kind.DATA, len(data), len(block)), data, block)

    async def send(self, data: bytes, block: bytes) -> None:
        """Raises Broken."""
        await self._send(Kind.DATA, data, block)

    @property
    def has_more(self) -> bool:
        """Whether `receive` would return at once."""
        left = self._ahead.size - _HEAD.size
        if left < 0:
            return False
        kind, length, of_block = _HEAD.unpack(self._ahead.peek(_HEAD.size))
        return bool(kind == Kind.DATA and length + of_block <= left)

    async def receive(self) -> tuple[bytes, bytes]:
        """The next data and their block. Raises HungUp, Broken."""
        while True:
            kind, length, of_block = _HEAD.unpack(await self._read(_HEAD.size))
            if length + of_block > MAX_MESSAGE:
                raise Broken("it sent what is no frame")
            match kind:
                case Kind.DATA:
                    data = await self._read(length)
                    return data, await self._read(of_block) if of_block else b""
                case Kind.PING:
                    self._pongs += 1
                    self._pinged.set()
                case Kind.PONG if self._awaited:
                    self._awaited.popleft().set()
                case Kind.BYE if length:
                    raise Dismissed(await self._read(length))
                case Kind.BYE:
                    raise Broken("closed")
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
                await self._send(Kind.PONG)

    async def ping(self, seconds: float) -> None:
        """Returns once the other side has read everything sent before. Raises Broken, also when that takes longer than
        `seconds`."""
        answered = trio.Event()
        try:
            with trio.fail_after(seconds):
                await self._send(Kind.PING, awaited=answered)
                await answered.wait()
        except trio.TooSlowError:
            raise Broken(f"no answer for {seconds:g} s") from None

    async def close(self, dismissal: bytes = b"") -> None:
        """Says goodbye, to whom `dismissal` is shown for good, if that can be done soon."""
        with trio.move_on_after(CLOSE_SECONDS):
            try:
                await self._send(Kind.BYE, dismissal)
            except Broken:
                return

    async def _send(
        self, kind: Kind, data: bytes = b"", block: bytes = b"", awaited: trio.Event | None = None
    ) -> None:
        try:
            self._sending.acquire_nowait()  # to acquire it the other way would let all others have a turn
        except trio.WouldBlock:
            await self._sending.acquire()
        try:
            if awaited is not None:
                self._awaited.append(awaited)
            before, self._unsent = self._unsent, []
            await self._stream.send_pieces((*before, _HEAD.pack(kind, len(data), len(block)), data, block))
        except (trio.BrokenResourceError, trio.ClosedResourceError):
            raise HungUp("it hung up") from None
        finally:
            self._sending.release()

    async def _read(self, size: int) -> bytes:
        """Just so many bytes. Raises HungUp."""
        while self._ahead.size < size:
            self._ahead.add(await self._receive())
        return self._ahead.take(size)

    async def _receive(self) -> list[bytes]:
        try:
            pieces = await self._stream.receive_pieces(_AHEAD)
        except (trio.BrokenResourceError, trio.ClosedResourceError):
            pieces = []
        if not any(pieces):
            raise HungUp("it hung up")
        return pieces
