"""One end of a TLS connection that trio waits for. OpenSSL reads and writes the socket itself.

`trio.SSLStream` runs over any stream, so it copies all bytes through buffers of its own and takes several locks for each read
and write: that is more than half of what a byte costs, and of a small message. Ours are always sockets.
"""

from __future__ import annotations

import socket
import ssl
from collections import deque
from collections.abc import Awaitable, Callable, Iterator, Sequence

import trio

from mesh.net.tuning import tune

_RECORD = 16 << 10
"""Bytes of the longest TLS record (RFC 8446, section 5.1): OpenSSL gives no more at once."""


class TlsStream(trio.abc.Stream):
    """One task may read while others write. Raises BrokenResourceError for whatever goes wrong."""

    def __init__(
        self, plain: trio.SocketStream, context: ssl.SSLContext, *, server_side: bool = False
    ) -> None:
        """Takes over the socket of `plain`, of which nothing is left."""
        tune(plain)
        self.backlog: deque[bytes | memoryview] = deque()
        """What the socket has not taken yet."""
        self._flushing = trio.Lock()
        self._may_hold_more = True
        """OpenSSL keeps the rest of a record for which there was no room."""
        bare = socket.socket(fileno=plain.socket.detach())
        try:
            bare.setblocking(False)
            self._socket = context.wrap_socket(
                bare, server_side=server_side, do_handshake_on_connect=False, suppress_ragged_eofs=True
            )
        except OSError as error:  # the other end may be gone already
            bare.close()
            raise trio.BrokenResourceError from error

    async def do_handshake(self) -> None:
        await trio.lowlevel.checkpoint()
        while True:
            try:
                self._socket.do_handshake()
                return
            except OSError as objection:
                await self._give_way(objection)

    @property
    def certificate(self) -> bytes | None:
        """The other end's (DER), if it showed one."""
        return self._socket.getpeercert(binary_form=True)

    @property
    def protocol(self) -> str | None:
        """What both ends chose (ALPN)."""
        return self._socket.selected_alpn_protocol()

    async def receive_some(self, max_bytes: int | None = None) -> bytes:
        """What is there, at least one byte; nothing at the end."""
        return b"".join(await self.receive_pieces(_RECORD if max_bytes is None else max_bytes))

    async def receive_pieces(self, room: int) -> list[bytes]:
        """The same as it comes, for whoever puts it together with more."""
        if self._may_hold_more and self._socket.pending():
            await trio.lowlevel.checkpoint()
        else:
            await self._wait(trio.lowlevel.wait_readable)
        pieces: list[bytes] = []
        while room:
            try:
                piece = self._socket.recv(min(room, _RECORD))
            except OSError as objection:
                if pieces:
                    break
                await self._give_way(objection)
            else:
                pieces.append(piece)
                self._may_hold_more = len(piece) == room
                room = room - _RECORD if len(piece) == _RECORD else 0
        return pieces

    async def send_all(self, data: bytes | bytearray | memoryview) -> None:
        await trio.lowlevel.checkpoint()
        self.put((data,))
        await self.flush()

    def put(self, pieces: Sequence[bytes | bytearray | memoryview]) -> None:
        """Sends what the socket takes of them at once, without a copy of the long ones. The rest is the `backlog`, so they must
        not change until that is gone. What goes wrong is raised by `flush`."""
        if sum(map(len, pieces)) > _RECORD:
            self.backlog += filter(None, _in_records(pieces))
        elif joined := b"".join(pieces):
            self.backlog.append(joined)
        self._write()

    async def flush(self) -> None:
        """Returns once there is no backlog; where there is none, without a turn for other tasks."""
        if self.backlog:
            async with self._flushing:
                while (objection := self._write()) is not None:
                    await self._give_way(objection)

    def _write(self) -> OSError | None:
        """As much as the socket takes. Gives what it has objected to the rest."""
        backlog = self.backlog
        while backlog:
            try:
                sent = self._socket.send(backlog[0])
            except OSError as objection:
                return objection
            run = backlog.popleft()
            if sent < len(run):
                backlog.appendleft(run[sent:])
        return None

    async def wait_send_all_might_not_block(self) -> None:
        await self._wait(trio.lowlevel.wait_writable)

    async def _give_way(self, objection: OSError) -> None:
        """Until the socket may let that be done which it has just objected to."""
        if isinstance(objection, ssl.SSLWantReadError):
            await self._wait(trio.lowlevel.wait_readable)
        elif isinstance(objection, ssl.SSLWantWriteError):
            await self._wait(trio.lowlevel.wait_writable)
        else:
            raise trio.BrokenResourceError from objection

    async def _wait(self, until: Callable[[socket.socket], Awaitable[None]]) -> None:
        if self._socket.fileno() == -1:
            raise trio.ClosedResourceError
        try:
            await until(self._socket)
        except trio.BusyResourceError as error:
            # A reader has to write or the reverse, for new keys that no node of ours asks for.
            raise trio.BrokenResourceError from error

    def close(self) -> None:
        """At once, and without TLS's own goodbye, which adds nothing: the end of a message was seen, or the stream is broken."""
        if self._socket.fileno() != -1:
            trio.lowlevel.notify_closing(self._socket)
            self._socket.close()

    async def aclose(self) -> None:
        self.close()
        await trio.lowlevel.checkpoint()


def _in_records(pieces: Sequence[bytes | bytearray | memoryview]) -> Iterator[memoryview]:
    """The same bytes in runs that fill their records, but for the last: a short one tells the reader that no more is there."""
    begun = bytearray()
    for piece in (memoryview(each) for each in pieces):
        room = _RECORD - len(begun)
        begun += piece[:room]
        if len(piece) >= room:
            end = len(piece) - (len(piece) - room) % _RECORD
            yield memoryview(begun)
            yield piece[room:end]
            begun = bytearray(piece[end:])
    yield memoryview(begun)
