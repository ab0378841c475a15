"""The way to another node: straight to one of its addresses; by asking it to dial us, where it keeps a connection to us; or
through relays.

The ways are tried in turn, the straight ones first. The next begins when one has failed, or has taken a moment; the first that
reaches the node is taken (as RFC 8305 does with addresses). What answers at an address may be somebody else, such as a
printer that has the same private address here, so a way counts only once TLS has shown the node's certificate; to a relay, once
that says that it knows of the call.
"""

from __future__ import annotations

import secrets
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, closing
from dataclasses import dataclass
from functools import partial
from typing import TypeVar

import trio

from mesh.config.values import NO_PROXY, Proxies
from mesh.model.ids import NodeId
from mesh.net.meetings import CALL, GO, KNOCK, Meetings, show
from mesh.net.tls import check_peer, dial, shaken
from mesh.net.tls_stream import TlsStream
from mesh.net.websocket import Broken, Refused
from mesh.wire.effects import Address
from mesh.wire.relays import CALL_SIZE, MOST_HOPS, Called, CallThrough

PATIENCE = 1.0
"""Seconds that one way has before the next is tried as well; a busy node needs some."""

T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Routes:
    """How a node may be reached."""

    addresses: tuple[Address, ...] = ()
    relays: tuple[NodeId, ...] = ()
    """They know how to reach it, best first."""
    proxies: Proxies = NO_PROXY
    """Through which the addresses are dialled."""


class Ways:
    def __init__(
        self,
        me: NodeId,
        routes: Callable[[NodeId], Routes | None],
        meetings: Meetings,
        say: Callable[[NodeId, CallThrough | Called], None],
        has_dialled_us: Callable[[NodeId], bool],
    ) -> None:
        """`routes` knows how a node may be reached, if it is known at all; `has_dialled_us` tells whether a connection stands
        that it has dialled, over which `say` reaches it; `meetings` is where those arrive who were called."""
        self._me = me
        self._routes = routes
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
        ways = self._to(node, hops)
        tries = [partial(_shown, each, KNOCK + node) if each.is_dialled else each.open for each in ways]
        return await first_of(tries, lambda stream: stream.socket.close())

    async def _secured(
        self, way: _Way, node: NodeId, context: ssl.SSLContext
    ) -> tuple[TlsStream, bytes, NodeId | None]:
        stream, certificate = await shaken(await way.open(), context)
        try:
            check_peer(certificate, node)
        except Broken:
            stream.close()
            raise
        return stream, certificate, way.relay

    def _to(self, node: NodeId, hops: int) -> list[_Way]:
        """Raises Broken where there is none."""
        routes = self._routes(node)
        if routes is None:
            raise Broken("no address is known")
        ways = [
            _Way(partial(dial, address, proxy), None, is_dialled=True)
            for address in routes.addresses
            for proxy in routes.proxies
        ]
        if self._has_dialled_us(node):
            ways.append(_Way(partial(self._call, node), None))
        if hops:
            relays = (relay for relay in routes.relays if relay not in (node, self._me))
            ways += [_Way(partial(self._through, relay, node, hops - 1), relay) for relay in relays]
        if not ways:
            raise Broken("no way to it is known")
        return ways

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
        tries = [partial(_shown, each, CALL + call) for each in self._to(relay, hops)]
        try:
            stream = await first_of(tries, lambda stream: stream.socket.close())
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


@dataclass(frozen=True, slots=True)
class _Way:
    open: Callable[[], Awaitable[trio.SocketStream]]
    relay: NodeId | None
    is_dialled: bool = False
    """By an address, at which anything may listen."""


async def _shown(way: _Way, words: bytes) -> trio.SocketStream:
    """A stream to where these first words are answered. Raises Broken."""
    stream = await way.open()
    try:
        await show(stream, words)
    except BaseException:
        await trio.aclose_forcefully(stream)
        raise
    return stream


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
