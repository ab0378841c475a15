"""Connects to a node by trying its routes (`mesh/sites/dial_routes.py`): directly, by dial-back, or through
relays.

As in Happy Eyeballs (RFC 8305), the next attempt starts when the previous one fails or after a short
delay, and the first to succeed is used. Another device, such as a printer, may have the same private
address. An attempt therefore succeeds only when TLS shows the node's certificate, or when a relay confirms
the call.
"""

from __future__ import annotations

import secrets
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, closing
from functools import partial
from typing import TypeVar

import trio

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId
from mesh.net.relaying.rendezvous import CALL, GO, PROBE, Rendezvous, show
from mesh.net.transport import racing
from mesh.net.transport.tls import check_peer, client_handshake, dial
from mesh.net.transport.tls_stream import TlsStream
from mesh.net.transport.websocket import Broken, Refused
from mesh.sites.candidates import DialOutcome
from mesh.sites.dial_routes import CallBack, Dial, DialRoute, Directions, ViaRelay, routes_to, shortcuts_for
from mesh.sites.events import DialFailed, PeerDialled, RelayTried
from mesh.wire.relays import CALL_SIZE, MAX_HOPS, Called, CallThrough

T = TypeVar("T")


Report = Callable[[PeerDialled | DialFailed | RelayTried], None]
"""Receives the result of each attempt, for the address book."""
_Routes = tuple[list[DialRoute], list[DialRoute]]
"""The routes to try, and those among them whose refusal ends the attempt."""


@dataclass(frozen=True, slots=True)
class Reached:
    """An authenticated stream to a node."""

    stream: TlsStream
    certificate: bytes
    """In DER."""
    route: DialRoute

    @property
    def relay(self) -> NodeId | None:
        """The first relay on the route."""
        return self.route.relay if isinstance(self.route, ViaRelay) else None


class Dialer:
    def __init__(
        self,
        me: NodeId,
        directions: Callable[[NodeId], Directions | None],
        rendezvous: Rendezvous,
        say: Callable[[NodeId, CallThrough | Called], None],
        has_dialled_us: Callable[[NodeId], bool],
        is_connected: Callable[[NodeId], bool],
        report: Report,
    ) -> None:
        """`directions` returns the routes to a node, if known. `has_dialled_us` returns whether a node has
        opened a connection to us, which `say` then uses, and `is_connected` whether either side has.
        `rendezvous` receives the streams of nodes that dial back."""
        self._me = me
        self._directions = directions
        self._rendezvous = rendezvous
        self._say = say
        self._has_dialled_us = has_dialled_us
        self._is_connected = is_connected
        self._report = report

    @asynccontextmanager
    async def connected(
        self, node: NodeId, context: ssl.SSLContext, *, bypassing: NodeId | None = None
    ) -> AsyncIterator[Reached]:
        """Connect to `node`. With `bypassing`, try only the routes that are better than the one through that relay.

        Raises Refused if the node's machine refuses the connection, and Broken for other failures.
        """
        secured = partial(self._secured, node=node, context=context)
        routes = self._routes(node, MAX_HOPS) if bypassing is None else self._bypasses(node, bypassing)
        reached = await self._race(node, routes, secured, lambda late: late.stream.close())
        with closing(reached.stream):
            if isinstance(reached.route, Dial):
                self._report(PeerDialled(node, reached.route.address))
            elif reached.relay is not None:
                self._report(RelayTried(node, reached.relay, has_worked=True))
            yield reached

    async def open(self, node: NodeId, hops: int) -> trio.SocketStream:
        """Open a stream without TLS to `node`, through at most `hops` relays. Raises Broken."""
        return await self._race(node, self._routes(node, hops), partial(self._plain, node=node), _hang_up)

    async def _race(
        self,
        node: NodeId,
        routes: _Routes,
        attempt: Callable[[DialRoute], Awaitable[T]],
        dispose: Callable[[T], None],
    ) -> T:
        """Return the result of the first route on which `attempt` succeeds, and report the failures. Raises Broken."""
        candidates, decisive = routes
        if not candidates:
            raise Broken("no route to it is known")

        async def try_route(route: DialRoute) -> T:
            try:
                return await attempt(route)
            except Broken as error:
                if isinstance(error, Refused) and route in decisive:
                    race.cancel()  # other addresses would take seconds to time out
                if isinstance(route, Dial):
                    self._report(DialFailed(node, route.address, error.outcome))
                elif isinstance(route, ViaRelay):
                    self._report(RelayTried(node, route.relay, has_worked=False))
                raise

        with trio.CancelScope() as race:
            return await racing.first_of([partial(try_route, route) for route in candidates], dispose)
        raise Refused("the connection was refused")

    async def _secured(self, route: DialRoute, node: NodeId, context: ssl.SSLContext) -> Reached:
        stream, certificate = await client_handshake(await self._go(route, node), context)
        try:
            check_peer(certificate, node)
        except Broken:
            stream.close()
            raise
        return Reached(stream, certificate, route)

    async def _plain(self, route: DialRoute, node: NodeId, call: bytes = b"") -> trio.SocketStream:
        """Open a stream to `node`, and present `call` if given. Raises Broken.

        A dialled address is probed first. An unrelated service there must never receive bytes chosen by a
        member, such as a call id.
        """
        stream = await self._go(route, node)
        try:
            if isinstance(route, Dial):
                await show(stream, PROBE + node)
            if call:
                await show(stream, CALL + call)
        except BaseException:
            await trio.aclose_forcefully(stream)
            raise
        return stream

    def _known(self, node: NodeId) -> Directions:
        known = self._directions(node)
        if known is None:
            raise Broken("no address is known")
        return known

    def _routes(self, node: NodeId, hops: int, *, is_answer: bool = False) -> _Routes:
        """Return the routes through at most `hops` relays. Raises Broken if the node is unknown."""
        known = self._known(node)
        # An answer must not ask for another dial-back, or two nodes that cannot dial each other would ask in turn for ever.
        is_connected = not is_answer and self._is_connected(node)
        return routes_to(
            node, self._me, known, hops, has_dialled_us=self._has_dialled_us(node), is_connected=is_connected
        )

    def _bypasses(self, node: NodeId, relay: NodeId) -> _Routes:
        """No refusal is decisive here, because the open connection shows that the node is running."""
        direct, _ = self._routes(node, hops=0)
        return [*direct, *shortcuts_for(relay, self._known(node))], []

    async def _go(self, route: DialRoute, node: NodeId) -> trio.SocketStream:
        match route:
            case Dial():
                return await self._dial(route, node)
            case CallBack():
                return await self._call(node)
            case ViaRelay():
                return await self._through(route.relay, node, route.hops)

    async def _dial(self, route: Dial, node: NodeId) -> trio.SocketStream:
        """An address that has not answered by the time a later route succeeds counts as failed, so it loses its place."""
        overdue_at = trio.current_time() + racing.ATTEMPT_DELAY
        try:
            return await dial(route.address, route.proxy)
        except trio.Cancelled:
            if trio.current_time() >= overdue_at:
                self._report(DialFailed(node, route.address, DialOutcome.NO_ANSWER))
            raise

    async def _call(self, node: NodeId) -> trio.SocketStream:
        """Ask `node` to dial back, and return that stream."""
        call = secrets.token_bytes(CALL_SIZE)
        self._say(node, Called(call))
        return await self._rendezvous.expect(call)

    async def _through(self, relay: NodeId, node: NodeId, hops: int) -> trio.SocketStream:
        call = secrets.token_bytes(CALL_SIZE)
        self._say(relay, CallThrough(call, node, hops))
        return await self.answer(relay, call, hops)

    async def answer(self, relay: NodeId, call: bytes, hops: int = 0) -> trio.SocketStream:
        """Open a stream to `relay` for a call. The relay either forwards it or is itself the caller.
        Raises Broken."""
        attempt = partial(self._plain, node=relay, call=call)
        try:
            stream = await self._race(relay, self._routes(relay, hops, is_answer=True), attempt, _hang_up)
        except Refused as error:  # the relay refused, so the target may well be running
            raise Broken(f"the relay does not answer: {error}") from None
        try:
            await stream.send_all(GO)
        except BaseException as error:
            await trio.aclose_forcefully(stream)
            if isinstance(error, trio.BrokenResourceError):
                raise Broken("the relay closed the connection") from None
            raise
        return stream


def _hang_up(stream: trio.SocketStream) -> None:
    stream.socket.close()
