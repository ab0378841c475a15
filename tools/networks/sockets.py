"""Plays `mesh/net` for simulated nodes on a generated network: datagrams, dialling, dial-backs and relays.

Which addresses and relays a node tries, and in which order, is decided by the code of real nodes.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace

from mesh.config.settings import SiteConfig
from mesh.model.ids import NodeId
from mesh.net.relaying.rendezvous import MEET_SECONDS
from mesh.net.transport.racing import ATTEMPT_DELAY
from mesh.net.transport.tls import CONNECT_SECONDS
from mesh.node.machines.core import NodeCore
from mesh.node.network.routing import Routing
from mesh.sites.candidates import DialOutcome
from mesh.sites.dial_routes import CallBack, Dial, DialRoute, Directions, ViaRelay, routes_to
from mesh.sites.events import DialFailed, PeerDialled, RelayTried
from mesh.wire.base import Message
from mesh.wire.effects import Address, DatagramReceived, MessageReceived, SendDatagram, SendFailed
from mesh.wire.relays import MAX_HOPS
from tools.networks.model import PORT, Failure, Path, Topology
from tools.sim.host import Host
from tools.sim.simulation import Simulation
from tools.sim.whole import WholeNode

LATENCY = 0.01
_IDLE_SECONDS = 120.0
_FLOW_SECONDS = 30.0
"""How long a firewall or a router lets answers to a datagram pass."""
_TRANSLATED_PORT = 40_000
_OUTCOMES = {Failure.NO_ROUTE: DialOutcome.NO_ROUTE, Failure.NO_ANSWER: DialOutcome.NO_ANSWER}


@dataclass(frozen=True)
class Leg:
    """One TCP connection."""

    dialler: str
    address: Address
    path: Path


@dataclass
class Attempt:
    seconds: float
    legs: tuple[Leg, ...] = ()
    """Empty if it failed."""
    outcome: DialOutcome = DialOutcome.NO_ANSWER
    way: DialRoute | None = None


@dataclass
class Link:
    """The connection between two nodes, or the attempt to open it."""

    dialler: Host
    ready_at: float
    legs: tuple[Leg, ...] = ()
    way: DialRoute | None = None
    used_at: float = 0.0
    free_at: dict[str, float] = field(default_factory=dict)


def core_of(host: Host) -> NodeCore:
    assert isinstance(host.machine, WholeNode)
    return host.machine.core


class RoutedSimulation(Simulation):
    topology: Topology
    links: dict[frozenset[str], Link]

    def use(self, topology: Topology) -> None:
        self.topology, self.links = topology, {}
        self._dialling: set[tuple[str, str]] = set()
        self._flows: dict[tuple[str, Address], tuple[float, str, Address]] = {}
        """By the receiver and the source that it saw: the time, the sender, and the address that the sender used."""

    def named(self, name: str) -> Host:
        return next(host for host in self.hosts if host.place.name == name)

    def directions(self, host: Host, node: NodeId) -> Directions | None:
        core = core_of(host)
        return Routing(SiteConfig(), core.membership, core.addresses, core.reach, lambda: self.now).to(node)

    def close_links(self, is_broken: Callable[[frozenset[str], Link], bool]) -> None:
        self.links = {pair: link for pair, link in self.links.items() if not is_broken(pair, link)}

    def has_lost_a_leg(self, link: Link) -> bool:
        def is_whole(leg: Leg) -> bool:
            path = self.topology.trace(leg.dialler, leg.address)  # a firewall keeps established connections
            is_running = self.named(leg.dialler).running and self.named(leg.path.to).running
            return is_running and isinstance(path, Path) and replace(path, is_blocked=False) == leg.path

        return not all(map(is_whole, link.legs))

    # --- datagrams ------------------------------------------------------------------------------------

    def _send_datagram(self, host: Host, effect: SendDatagram) -> None:
        name = host.place.name
        sent_at, target, source = self._flows.get((name, effect.to), (-_FLOW_SECONDS, "", effect.to))
        if self.now - sent_at >= _FLOW_SECONDS:
            path = self.topology.connect(name, effect.to)
            if isinstance(path, Failure) or path.is_forwarded:
                return
            target = path.to
            source = path.source_host, _TRANSLATED_PORT + host.place.index if path.is_translated else PORT
        self._flows[target, source] = self.now, name, effect.to
        self.deliver(self.named(target), DatagramReceived(source, effect.messages), LATENCY)

    def forget_flows(self) -> None:
        self._flows.clear()

    # --- connections ----------------------------------------------------------------------------------

    def dial(self, source: Host, address: Address) -> Host | None:
        attempt = self.dial_address(source, address)
        return self.named(attempt.legs[0].path.to) if attempt.legs else None

    def dial_address(self, source: Host, address: Address, wanted: Host | None = None) -> Attempt:
        path = self.topology.connect(source.place.name, address)
        if isinstance(path, Failure):
            return Attempt(CONNECT_SECONDS if path is Failure.NO_ANSWER else 0.0, outcome=_OUTCOMES[path])
        found = self.named(path.to)
        if not found.running:
            return Attempt(LATENCY, outcome=DialOutcome.REFUSED)
        if found is source or wanted not in (None, found):
            return Attempt(4 * LATENCY, outcome=DialOutcome.WRONG_NODE)
        return Attempt(4 * LATENCY, (Leg(source.place.name, address, path),), DialOutcome.CONNECTED)

    def _send(self, host: Host, to_node: NodeId, message: Message) -> None:
        target = self.host_of(to_node)
        link = self.link(host, target)
        if not link.legs:
            self.deliver(host, SendFailed(to_node, message), link.ready_at - self.now)
            return
        arrival = max(
            self.now + LATENCY * len(link.legs), link.ready_at, link.free_at.get(host.place.name, 0.0)
        )
        link.free_at[host.place.name] = link.used_at = arrival
        self.deliver(target, MessageReceived(host.place.node, message), arrival - self.now)

    def open_link(self, one: Host, other: Host) -> Link | None:
        link = self.links.get(frozenset((one.place.name, other.place.name)))
        return link if link and link.legs and self.now - link.used_at < _IDLE_SECONDS else None

    def link(self, source: Host, target: Host) -> Link:
        """Return the connection between two nodes, which `source` dials if necessary. A failed one has no legs."""
        if link := self.open_link(source, target):
            return link
        names = source.place.name, target.place.name
        failing = self.links.get(frozenset((f"{names[0]} dials", names[1])))
        if failing and failing.ready_at > self.now:
            return failing
        if names in self._dialling:  # the dial needs a relay that can be reached only through its target
            return Link(source, self.now + MEET_SECONDS)
        self._dialling.add(names)
        attempt = self.connect(source, target, MAX_HOPS)
        self._dialling.remove(names)
        link = Link(source, self.now + max(attempt.seconds, 0.1), attempt.legs, attempt.way, self.now)
        self.links[frozenset(names if link.legs else (f"{names[0]} dials", names[1]))] = link
        return link

    def connect(self, source: Host, target: Host, hops: int) -> Attempt:
        """As `Dialer.connected`."""
        attempt, node = self._race(source, target, hops), target.place.node
        if isinstance(attempt.way, Dial):
            self.deliver(source, PeerDialled(node, attempt.way.address), attempt.seconds)
        elif isinstance(attempt.way, ViaRelay):
            self.deliver(source, RelayTried(node, attempt.way.relay, has_worked=True), attempt.seconds)
        return attempt

    def _has_dialled(self, dialler: Host, target: Host) -> bool:
        link = self.open_link(dialler, target)
        return link is not None and link.dialler is dialler

    def _race(self, source: Host, target: Host, hops: int, *, is_answer: bool = False) -> Attempt:
        node, known = target.place.node, self.directions(source, target.place.node)
        if known is None:
            return Attempt(0.0)
        is_connected = not is_answer and self.open_link(source, target) is not None
        has_dialled_us = self._has_dialled(target, source)
        ways, decisive = routes_to(
            node, source.place.node, known, hops, has_dialled_us=has_dialled_us, is_connected=is_connected
        )
        starts_at = 0.0
        failures: list[tuple[float, DialRoute, DialOutcome]] = []
        result = Attempt(0.0)
        for way in ways:
            attempt = self._go(way, source, target)
            ends_at = starts_at + attempt.seconds
            if attempt.legs:
                result = Attempt(ends_at, attempt.legs, DialOutcome.CONNECTED, way)
                break
            failures.append((ends_at, way, attempt.outcome))
            if attempt.outcome is DialOutcome.REFUSED and way in decisive:
                result.seconds = ends_at
                break
            result.seconds = max(result.seconds, ends_at)
            starts_at += min(attempt.seconds, ATTEMPT_DELAY)
        for ends_at, way, outcome in failures:
            if isinstance(way, Dial):
                self.deliver(source, DialFailed(node, way.address, outcome), min(ends_at, result.seconds))
            elif isinstance(way, ViaRelay) and ends_at <= result.seconds:
                self.deliver(source, RelayTried(node, way.relay, has_worked=False), ends_at)
        return result

    def _go(self, way: DialRoute, source: Host, target: Host) -> Attempt:
        match way:
            case Dial():
                return self.dial_address(source, way.address, target)
            case CallBack():
                return _in_time(self._race(target, source, 0, is_answer=True))
            case ViaRelay():
                return self._through(self.host_of(way.relay), source, target, way.hops)

    def _through(self, relay: Host, source: Host, target: Host, hops: int) -> Attempt:
        control = self.link(source, relay)
        if not control.legs:
            return Attempt(MEET_SECONDS)
        near = self._race(source, relay, hops, is_answer=True)
        if self._has_dialled(target, relay):
            far = self._race(target, relay, 0, is_answer=True)
        else:
            far = self._race(relay, target, hops)
        if not (near.legs and far.legs):
            return Attempt(MEET_SECONDS)
        asked = max(control.ready_at - self.now, LATENCY)
        return _in_time(Attempt(max(near.seconds, asked + far.seconds), near.legs + far.legs))


def _in_time(attempt: Attempt) -> Attempt:
    return attempt if attempt.legs and attempt.seconds < MEET_SECONDS else Attempt(MEET_SECONDS)
