"""Routers between the sites of complete nodes. Nodes advertise how they can be reached, and connections
use those routes.

The real code chooses the routes and relays (`mesh/node/network/routing.py`, `mesh/sites/dial_routes.py`). This
module simulates the connection attempts that `mesh/net` makes with sockets.
"""

from __future__ import annotations

from dataclasses import replace

from mesh.config.settings import SiteConfig
from mesh.gossip.events import DialAddress, UpdateMeta
from mesh.node.network.routing import Routing
from mesh.sites.dial_routes import CallBack, Dial, ViaRelay, routes_to
from mesh.sites.events import NOWHERE, PeerDialled, ReachChanged
from mesh.sites.fitness import OPEN
from mesh.wire.gossip import handle_of
from mesh.wire.relays import MAX_HOPS
from tools.sim.host import Host
from tools.sim.whole import WholeMesh


def put_routers(mesh: WholeMesh, closed: set[int], walled_in: set[int]) -> None:
    """Block connections from other sites to the `closed` nodes, and from the `walled_in` nodes to other
    sites."""
    simulation, network = mesh.simulation, mesh.simulation.network
    network.closed, network.walled_in, network.datagrams_between_sites = closed, walled_in, False
    simulation.find_route = lambda source, to: _find_route(mesh, source, to, MAX_HOPS)

    def announce(host: Host, news: object, _now: float) -> None:
        me = mesh.core(host.place.index).membership.view(host.place.node)
        if isinstance(news, ReachChanged) and me is not None:
            via, fitness = tuple(map(handle_of, news.via)), 1 + OPEN * (news.outside != NOWHERE)
            meta = replace(me.meta, outside=news.outside, via=via, gets_out=news.gets_out, fitness=fitness)
            simulation.deliver(host, UpdateMeta(meta))

    def remember(host: Host, news: object, _now: float) -> None:
        if isinstance(news, DialAddress) and (there := simulation.dial(host, news.address)):
            simulation.deliver(host, PeerDialled(there.place.node, news.address))

    simulation.on_notify += (announce, remember)


def _find_route(mesh: WholeMesh, source: Host, to: Host, hops: int) -> tuple[int, ...] | None:
    """Return the relays of the first working route with at most `hops` relays, or None if no route works."""
    simulation, core = mesh.simulation, mesh.core(source.place.index)
    routing = Routing(SiteConfig(), core.membership, core.addresses, core.reach, lambda: source.clock)
    directions = routing.to(to.place.node)
    if directions is None or not to.running:
        return None
    calls = source.place.node in mesh.core(to.place.index).reach.via
    routes, _ = routes_to(to.place.node, source.place.node, directions, hops, has_dialled_us=calls)
    for route in routes:
        match route:
            case Dial() if simulation.dial(source, route.address) is to:
                return ()
            case CallBack() if simulation.dial(to, source.place.address):
                return ()
            case ViaRelay():
                relay = simulation.host_of(route.relay)
                to_relay = _find_route(mesh, source, relay, route.hops)
                from_relay = None if to_relay is None else _find_route(mesh, relay, to, route.hops)
                if to_relay is not None and from_relay is not None:
                    return *to_relay, relay.place.index, *from_relay
    return None
