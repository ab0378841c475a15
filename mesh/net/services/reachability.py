"""The reachability check: a node asks a peer at another site for its public address and for a test
connection.

This module has both sides. The public address is only visible on a direct connection, not through a relay.
"""

from __future__ import annotations

import ssl
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from contextlib import closing, suppress

import trio

from mesh.config.values import Proxy
from mesh.identity.identity import Identity
from mesh.model.ids import NodeId, short
from mesh.net.links.acceptor import REACHABILITY_PATH
from mesh.net.services.admin_requests import Talk
from mesh.net.services.join_endpoint import receive_message, send_message
from mesh.net.transport.tls import check_peer, client_handshake, connected, dial
from mesh.net.transport.websocket import Broken, WebSocket, dialled
from mesh.sites.addresses import Scope, scope_of
from mesh.sites.dial_routes import Directions
from mesh.sites.events import NOWHERE
from mesh.wire.effects import Address
from mesh.wire.fields import MAX_HOST_BYTES
from mesh.wire.relays import LookAtMe, Sight

LOOK_SECONDS = 12.0
DIAL_SECONDS = 4.0
LOOKS_AT_ONCE = 16
LOOKS_EACH = 1
"""Maximum concurrent checks, in total and per member."""


def dialling_context(identity: Identity) -> ssl.SSLContext:
    """Raises Broken if the key files have been damaged or removed since the node started."""
    try:
        return identity.client_context()
    except OSError as error:
        raise Broken(f"this node's key or certificate cannot be read: {error}") from error


def may_dial_back(named: str, source: str) -> bool:
    """Return whether a member that has connected from `source` may have this node dial the host `named`."""
    match scope_of(named):
        case Scope.LOOPBACK:
            return scope_of(source) is Scope.LOOPBACK
        case Scope.LINK:
            return named == source
        case scope:
            return scope is not Scope.FORBIDDEN


class ReachabilityEndpoint:
    """Serves reachability checks by dialling the requester back."""

    def __init__(
        self,
        identity: Callable[[], Identity],
        reached: Callable[[NodeId, Address], None],
        directions: Callable[[NodeId], Directions | None] = lambda _node: None,
    ) -> None:
        """`identity` returns the current identity, which changes on renewal. `reached(node, address)`
        reports the address at which a peer dialled this node. `directions` provides the proxies for
        dialling back."""
        self._identity = identity
        self._reached = reached
        self._directions = directions
        self._looking: Counter[NodeId] = Counter()

    async def __call__(self, host: str, node: NodeId, websocket: WebSocket) -> None:
        """Serve one check for a member that connected from `host`. Raises Broken."""
        if self._looking[node] >= LOOKS_EACH or self._looking.total() >= LOOKS_AT_ONCE:
            raise Broken(f"node {short(node)} requested too many reachability checks")
        self._looking[node] += 1
        try:
            with trio.fail_after(LOOK_SECONDS):
                asked = await receive_message(websocket, LookAtMe)
                if asked.at != NOWHERE:
                    self._reached(node, asked.at)
                seen = host if asked.port else ""
                named = (place for place in asked.places if may_dial_back(place[0], host))
                places = dict.fromkeys((*named, (seen, asked.port)))
                await send_message(websocket, Sight(seen, await self._dial_back(node, places)))
        except trio.TooSlowError:
            raise Broken(f"a reachability check took longer than {LOOK_SECONDS:g} s") from None
        finally:
            self._looking[node] -= 1
            self._looking += Counter()  # drops the zero counts

    async def _dial_back(self, node: NodeId, places: Iterable[Address]) -> Address:
        """Return the first of `places` at which `node` answers. All are dialled at once, because a
        firewall may drop packets silently."""
        answers = {place: False for place in places if place[1]}

        async def attempt(place: Address, proxy: Proxy | None) -> None:
            with suppress(Broken):
                async with connected(place, dialling_context(self._identity()), proxy) as (_, certificate):
                    check_peer(certificate, node)
                    answers[place] = True
            if next(iter(answers.values())):
                nursery.cancel_scope.cancel()

        with trio.move_on_after(DIAL_SECONDS):
            async with trio.open_nursery() as nursery:
                for route in (self._directions(node) or Directions()).dials(answers):
                    nursery.start_soon(attempt, route.address, route.proxy)
        return next((place for place, answered in answers.items() if answered), NOWHERE)


async def look(
    node: NodeId,
    at: Address,
    context: ssl.SSLContext,
    port: int,
    places: Sequence[Address],
    proxy: Proxy | None = None,
) -> tuple[Sight, float]:
    """Ask `node` at address `at` whether it can dial this node, on `port` or at one of `places`.

    Returns its answer and the round-trip time in seconds. Raises Broken.
    """
    reported = at if len(at[0]) <= MAX_HOST_BYTES else NOWHERE  # users may type longer names
    try:
        with trio.fail_after(LOOK_SECONDS):
            started = trio.current_time()
            plain = await dial(at, proxy)
            round_trip = trio.current_time() - started
            stream, certificate = await client_handshake(plain, context)
            with closing(stream):
                check_peer(certificate, node)
                async with dialled(stream, REACHABILITY_PATH) as websocket:
                    await send_message(websocket, LookAtMe(tuple(places), port, reported))
                    return await receive_message(websocket, Sight), round_trip
    except trio.TooSlowError:
        raise Broken(f"no answer for {LOOK_SECONDS:g} s") from None


async def look_from_afar(node: NodeId, talk: Talk, places: Sequence[Address]) -> Sight:
    """Ask `node` through a relay whether it can dial this node at one of `places`. Raises Broken."""
    try:
        with trio.fail_after(LOOK_SECONDS):
            async with talk(node, REACHABILITY_PATH) as websocket:
                await send_message(websocket, LookAtMe(tuple(places), 0, NOWHERE))
                return await receive_message(websocket, Sight)
    except trio.TooSlowError:
        raise Broken(f"no answer for {LOOK_SECONDS:g} s") from None
