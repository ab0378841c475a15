"""Tries the ways to another node (`mesh/sites/ways.py`): straight to one of its addresses; by asking it to dial us; or through relays.

They are tried in turn. The next begins when one has failed, or has taken a moment; the first that
reaches the node is taken (as RFC 8305 does with addresses). What answers at an address may be somebody else, such as a
printer that has the same private address here, so a way counts only once TLS has shown the node's certificate; to a relay, once
that says that it knows of the call.
"""

from __future__ import annotations

import secrets
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, closing
from functools import partial
from typing import TypeVar

import trio

from mesh.model.ids import NodeId
from mesh.net.meetings import CALL, GO, KNOCK, Meetings, show
from mesh.net.tls import check_peer, dial, shaken
from mesh.net.tls_stream import TlsStream
from mesh.net.websocket import Broken, Refused
from mesh.sites.ways import CallBack, Dial, Directions, Through, Way, ways_to
from mesh.wire.relays import CALL_SIZE, MOST_HOPS, Called, CallThrough

PATIENCE = 1.0
"""Seconds that one way has before the next is tried as well; a busy node needs some."""

T = TypeVar("T")


class Ways:
    def __init__(
        self,
        me: NodeId,
        directions: Callable[[NodeId], Directions | None],
        meetings: Meetings,
        say: Callable[[NodeId, CallThrough | Called], None],
        has_dialled_us: Callable[[NodeId], bool],
    ) -> None:
        """`directions` knows how a node may be reached, if it is known at all; `has_dialled_us` tells whether a connection stands
        that it has dialled, over which `say` reaches it; `meetings` is where those arrive who were called."""
        self._me = me
        self._directions = directions
        self._meetings = meetings
        self._say = say
        self._has_dialled_us = has_dialled_us

    @asynccontextmanager
    async def connected(
        self, node: NodeId, context: ssl.SSLContext, hops: int = MOST_HOPS
    ) -> AsyncIterator[tuple[TlsStream, bytes, NodeId | None]]:
        """A stream to `node` over `hops` relays at most, its certificate (DER), and the first of these, if any. Raises Refused
        where its machine answers that nobody listens, else Broken."""
        tries = [partial(self._secured, each, node, context) for each in self._to(node, hops)]
        stream, certificate, relay = await first_of(tries, _close)
        with closing(stream):
            yield stream, certificate, relay

    async def open(self, node: NodeId, hops: int) -> trio.SocketStream:
        """A stream without TLS to who answers as `node`, over `hops` relays at most. Raises Broken."""
        return await first_of([partial(self._plain, each, node) for each in self._to(node, hops)], _hang_up)

    async def _secured(
        self, way: Way, node: NodeId, context: ssl.SSLContext
    ) -> tuple[TlsStream, bytes, NodeId | None]:
        stream, certificate = await shaken(await self._go(way, node), context)
        try:
            check_peer(certificate, node)
        except Broken:
            stream.close()
            raise
        return stream, certificate, way.relay if isinstance(way, Through) else None

    async def _plain(self, way: Way, node: NodeId, call: bytes = b"") -> trio.SocketStream:
        """A stream to `node`, which knows of `call` if there is one. An address is knocked at first: whatever listens there is to
        hear nothing that a member has made up, such as the number of a call. Raises Broken."""
        stream = await self._go(way, node)
        try:
            if isinstance(way, Dial):
                await show(stream, KNOCK + node)
            if call:
                await show(stream, CALL + call)
        except BaseException:
            await trio.aclose_forcefully(stream)
            raise
        return stream

    def _to(self, node: NodeId, hops: int) -> list[Way]:
        """Raises Broken where there is none."""
        known = self._directions(node)
        if known is None:
            raise Broken("no address is known")
        ways = ways_to(node, self._me, known, hops, has_dialled_us=self._has_dialled_us(node))
        if not ways:
            raise Broken("no way to it is known")
        return ways

    async def _go(self, way: Way, node: NodeId) -> trio.SocketStream:
        match way:
            case Dial():
                return await dial(way.address, way.proxy)
            case CallBack():
                return await self._call(node)
            case Through():
                return await self._through(way.relay, node, way.hops)

    async def _call(self, node: NodeId) -> trio.SocketStream:
        """A stream that `node` dials, since we ask it to."""
        call = secrets.token_bytes(CALL_SIZE)
        self._say(node, Called(call))
        return await self._meetings.expect(call)

    async def _through(self, relay: NodeId, node: NodeId, hops: int) -> trio.SocketStream:
        call = secrets.token_bytes(CALL_SIZE)
        self._say(relay, CallThrough(call, node, hops))
        return await self.answer(relay, call, hops)

    async def answer(self, relay: NodeId, call: bytes, hops: int = 0) -> trio.SocketStream:
        """A stream to `relay` that belongs to a call: it is joined with the other end's, or is what `relay` itself asked for.
        Raises Broken."""
        tries = [partial(self._plain, each, relay, call) for each in self._to(relay, hops)]
        try:
            stream = await first_of(tries, _hang_up)
        except Refused as error:  # says nothing of who is behind it
            raise Broken(f"the relay does not answer: {error}") from None
        try:
            await stream.send_all(GO)
        except BaseException as error:
            await trio.aclose_forcefully(stream)
            if isinstance(error, trio.BrokenResourceError):
                raise Broken("the relay hung up") from None
            raise
        return stream


def _hang_up(stream: trio.SocketStream) -> None:
    stream.socket.close()


def _close(reached: tuple[TlsStream, bytes, NodeId | None]) -> None:
    reached[0].close()


async def first_of(tries: Sequence[Callable[[], Awaitable[T]]], dispose: Callable[[T], None]) -> T:
    """What the first of `tries` to succeed returns; what others return is disposed of. Where all fail, raises Refused if that
    is why all did, else what the first one raised."""
    if len(tries) == 1:
        return await tries[0]()
    results: list[T] = []
    failures: dict[int, Broken] = {}

    async def attempt(number: int, over: trio.Event) -> None:
        try:
            results.append(await tries[number]())
            nursery.cancel_scope.cancel()
        except Broken as error:
            failures[number] = error
        over.set()

    try:
        async with trio.open_nursery() as nursery:
            for number in range(len(tries)):
                over = trio.Event()
                nursery.start_soon(attempt, number, over)
                with trio.move_on_after(PATIENCE):
                    await over.wait()
        if results:
            return results.pop(0)
    finally:
        for late in results:
            dispose(late)
    in_order = [failures[number] for number in sorted(failures)]
    raise next((error for error in in_order if not isinstance(error, Refused)), in_order[0])
