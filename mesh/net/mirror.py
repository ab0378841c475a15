"""How other sites see a node: it asks one of their nodes where it seems to come from, and whether it can be dialled there.

Both ends of that conversation. It needs a connection that goes through no relay, since it is the way that is looked at.
"""

from __future__ import annotations

import ssl
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from contextlib import closing, suppress
from itertools import product

import trio

from mesh.config.values import Proxy
from mesh.identity.identity import Identity
from mesh.model.ids import NodeId, short
from mesh.net.desk import Talk
from mesh.net.door import hear, say
from mesh.net.reception import MIRROR_PATH
from mesh.net.tls import check_peer, connected, dial, shaken
from mesh.net.websocket import Broken, WebSocket, dialled
from mesh.sites.events import NOWHERE
from mesh.sites.ways import Directions
from mesh.wire.effects import Address
from mesh.wire.relays import LookAtMe, Sight

LOOK_SECONDS = 12.0
DIAL_SECONDS = 4.0
LOOKS_AT_ONCE = 16
LOOKS_EACH = 1
"""Members that are dialled back at the same time, in all and for one of them."""


class Mirror:
    """The end that looks."""

    def __init__(
        self,
        identity: Callable[[], Identity],
        reached: Callable[[NodeId, Address], None],
        directions: Callable[[NodeId], Directions | None] = lambda _node: None,
    ) -> None:
        """`identity` is asked at each use, for it is renewed; `reached(node, address)` hears where others have dialled this node;
        `directions` knows through which proxies they are dialled."""
        self._identity = identity
        self._reached = reached
        self._directions = directions
        self._looking: Counter[NodeId] = Counter()

    async def __call__(self, host: str, node: NodeId, websocket: WebSocket) -> None:
        """One member that came from `host`. Raises Broken."""
        if self._looking[node] >= LOOKS_EACH or self._looking.total() >= LOOKS_AT_ONCE:
            raise Broken(f"node {short(node)} is to be looked at too often")
        self._looking[node] += 1
        try:
            with trio.fail_after(LOOK_SECONDS):
                asked = await hear(websocket, LookAtMe)
                if asked.at != NOWHERE:
                    self._reached(node, asked.at)
                seen = host if asked.port else ""
                places = dict.fromkeys((*asked.places, (seen, asked.port)))
                await say(websocket, Sight(seen, await self._dial_back(node, places)))
        except trio.TooSlowError:
            raise Broken(f"a look took longer than {LOOK_SECONDS:g} s") from None
        finally:
            self._looking[node] -= 1
            self._looking += Counter()  # forgets who has none

    async def _dial_back(self, node: NodeId, places: Iterable[Address]) -> Address:
        """The first of `places` at which it answers. All are tried at once, since a closed port may be silent."""
        answers = {place: False for place in places if place[1]}

        async def attempt(place: Address, proxy: Proxy | None) -> None:
            with suppress(Broken):
                async with connected(place, self._identity().client_context(), proxy) as (_, certificate):
                    check_peer(certificate, node)
                    answers[place] = True
            if next(iter(answers.values())):
                nursery.cancel_scope.cancel()

        with trio.move_on_after(DIAL_SECONDS):
            async with trio.open_nursery() as nursery:
                for place, proxy in product(answers, (self._directions(node) or Directions()).proxies):
                    nursery.start_soon(attempt, place, proxy)
        return next((place for place, answered in answers.items() if answered), NOWHERE)


async def look(
    node: NodeId,
    at: Address,
    context: ssl.SSLContext,
    port: int,
    places: Sequence[Address],
    proxy: Proxy | None = None,
) -> tuple[Sight, float]:
    """How `node`, which can be dialled `at` that address, sees this one, which listens on `port` and may be reached at one of
    `places`; and the seconds of a round trip to it. Raises Broken."""
    try:
        with trio.fail_after(LOOK_SECONDS):
            started = trio.current_time()
            plain = await dial(at, proxy)
            round_trip = trio.current_time() - started
            stream, certificate = await shaken(plain, context)
            with closing(stream):
                check_peer(certificate, node)
                async with dialled(stream, MIRROR_PATH) as websocket:
                    await say(websocket, LookAtMe(tuple(places), port, at))
                    return await hear(websocket, Sight), round_trip
    except trio.TooSlowError:
        raise Broken(f"no answer for {LOOK_SECONDS:g} s") from None


async def look_from_afar(node: NodeId, talk: Talk, places: Sequence[Address]) -> Sight:
    """Where `node`, which we reach only through relays, can dial this one. Raises Broken."""
    try:
        with trio.fail_after(LOOK_SECONDS):
            async with talk(node, MIRROR_PATH) as websocket:
                await say(websocket, LookAtMe(tuple(places), 0, NOWHERE))
                return await hear(websocket, Sight)
    except trio.TooSlowError:
        raise Broken(f"no answer for {LOOK_SECONDS:g} s") from None
