"""Runs the reachability checks that `mesh/sites` requests, and logs their results."""

from __future__ import annotations

import logging
import math
from collections.abc import Callable
from contextlib import AbstractContextManager
from functools import partial

import trio

from mesh.config.values import Proxies, write_endpoint
from mesh.gossip import events as gossip
from mesh.identity.identity import Identity
from mesh.model.ids import NodeId, short
from mesh.net.services import reachability
from mesh.net.services.admin_requests import Talk
from mesh.net.transport.racing import first_of
from mesh.net.transport.tls import check_peer, connected
from mesh.net.transport.websocket import Broken
from mesh.node.monitoring.event_log import EventLog
from mesh.sites.dial_routes import Dial, Directions
from mesh.sites.events import (
    NOWHERE,
    DialFailed,
    PeerDialled,
    ReachabilityCheckFailed,
    ReachabilityResult,
    ReachChanged,
    ReachedAt,
    RunReachabilityCheck,
)
from mesh.wire.effects import Address

logger = logging.getLogger(__name__)

_MAX_WAITING = 8
_MAX_GREETINGS = 256
_GREETINGS_AT_ONCE = 16
"""An address on another network takes ten seconds to fail, and must not hold up the one that works."""


class ReachabilityProber:
    def __init__(
        self,
        identity: Callable[[], Identity],
        port: int,
        advertised: Address | None,
        directions: Callable[[NodeId], Directions | None],
        talk: Talk,
        proxies: Callable[[Address], Proxies],
        feed: Callable[[object], None],
        event_log: EventLog,
        name: Callable[[NodeId], str],
        survived: Callable[[object], AbstractContextManager[None]],
    ) -> None:
        """`port` is this node's port, and `advertised` is the configured public address, if any.

        `directions` returns the routes to a node, `talk` connects by any route, and `proxies` returns the
        proxies for an address. Results are passed to the state machines through `feed`. `survived` reports
        a bug in one check, so that the node continues.
        """
        self._identity = identity
        self._port = port
        self._advertised = advertised
        self._directions = directions
        self._talk = talk
        self._proxies = proxies
        self._feed = feed
        self._event_log = event_log
        self._name = name
        self._survived = survived
        self._wanted, self._asked = trio.open_memory_channel[RunReachabilityCheck](_MAX_WAITING)
        self._greetings, self._greeted = trio.open_memory_channel[Address](_MAX_GREETINGS)
        self._pending: set[Address] = set()
        """The addresses that are waiting to be greeted, or are being dialled."""

    def ask(self, effect: RunReachabilityCheck) -> None:
        self._wanted.send_nowait(effect)

    def greet(self, address: Address) -> None:
        """Dial an address that does not answer datagrams, to find out which node is there."""
        if address not in self._pending and len(self._pending) < _MAX_GREETINGS:
            self._pending.add(address)
            self._greetings.send_nowait(address)

    def reached(self, by: NodeId, address: Address) -> None:
        """Record that the node `by` dialled this node at `address`."""
        self._feed(ReachedAt(by, address))

    def tell(self, reach: ReachChanged) -> None:
        """Log how other sites reach this node."""
        if reach.outside != NOWHERE:
            text = f"other sites reach this node at {write_endpoint(reach.outside)}"
        elif reach.via:
            text = f"others reach this node through {' and '.join(map(self._name, reach.via))}"
        else:
            return
        self._event_log.say("reach", text)

    async def run(self) -> None:
        """Process the queued checks and dials until cancelled."""
        async with trio.open_nursery() as nursery:
            for _ in range(_GREETINGS_AT_ONCE):
                nursery.start_soon(self._greet_waiting)
            async for wanted in self._asked:
                result: ReachabilityResult | ReachabilityCheckFailed = ReachabilityCheckFailed(wanted.node)
                with self._survived(wanted):
                    result = await self.look(wanted)
                self._feed(result)

    async def _greet_waiting(self) -> None:
        async for address in self._greeted:
            with self._survived(self):
                await self._greet(address)
            self._pending.remove(address)

    async def _greet(self, address: Address) -> None:
        failures: list[Broken] = []
        for proxy in self._proxies(address):
            try:
                context = reachability.dialling_context(self._identity())
                async with connected(address, context, proxy) as (_, shown):
                    node = check_peer(shown)
            except Broken as error:
                logger.debug("No node answers at %s: %s.", write_endpoint(address), error)
                failures.append(error)
                continue
            self._feed(PeerDialled(node, address))
            self._feed(gossip.MemberAnswered(node, address))
            return
        self._feed(DialFailed(None, address, failures[0].outcome))

    async def look(self, wanted: RunReachabilityCheck) -> ReachabilityResult | ReachabilityCheckFailed:
        node, directions = wanted.node, self._directions(wanted.node)
        if directions is None:
            return ReachabilityCheckFailed(node)
        places = (*([] if self._advertised is None else [self._advertised]), *wanted.places)

        async def straight(route: Dial) -> ReachabilityResult:
            context = reachability.dialling_context(self._identity())
            sight, round_trip = await reachability.look(
                node, route.address, context, self._port, places, route.proxy
            )
            self._feed(PeerDialled(node, route.address))
            return ReachabilityResult(node, sight.host, sight.dialled, round_trip)

        routes = directions.dials((*directions.addresses, *directions.fallbacks))
        if ways := [partial(straight, route) for route in routes]:
            try:
                return await first_of(ways, lambda _seen: None)
            except Broken as error:
                logger.debug("Node %s did not answer a direct reachability check: %s.", short(node), error)
        try:
            sight = await reachability.look_from_afar(node, self._talk, places)
        except Broken as error:
            logger.debug("Node %s did not answer a relayed reachability check: %s.", short(node), error)
            return ReachabilityCheckFailed(node)
        return ReachabilityResult(node, "", sight.dialled, math.inf)
