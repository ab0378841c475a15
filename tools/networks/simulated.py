"""A farm of simulated nodes on a generated network. It plays the parts of a node that lie around its state machines."""

from __future__ import annotations

import ipaddress
import math
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import combinations, count

from mesh.gossip import events as gossip
from mesh.net.discovery.advertised import best_address, leads_outside
from mesh.net.discovery.beacons import INTERVAL
from mesh.node.status.network_problems import offline_problem, site_problems
from mesh.sched import events as sched
from mesh.sites import events as sites
from mesh.sites.addresses import LocalAddress
from mesh.sites.candidates import AddressSource, SavedAddress
from mesh.sites.diagnosis import diagnose
from mesh.sites.dial_routes import Dial, ViaRelay
from mesh.sites.fitness import OPEN
from mesh.sites.link_choice import MAX_ACTIONS, LinkAction, next_action
from mesh.wire.effects import Address, Effect
from mesh.wire.gossip import handle_of
from mesh.wire.relays import MAX_HOPS
from tools.networks.generator import Join
from tools.networks.model import DOCKER_HOST, INTERNET, PORT, Topology
from tools.networks.sockets import LATENCY, Link, RoutedSimulation, core_of
from tools.networks.trial import Advice, Report
from tools.sim.farm import ENGINE, manifest
from tools.sim.host import Host, Place, place
from tools.sim.log import Log
from tools.sim.whole import whole

_FRAME_SECONDS = 6.0
_FRAMES_EACH = 8
_LINK_TEST_SECONDS = 0.5
_MEET_SECONDS, _ADVICE_SECONDS, _JOB_SECONDS = 180.0, 90.0, 900.0
_SETTLE_SECONDS = 45.0
"""After this long, gossip has noticed a change."""


class _Simulation(RoutedSimulation):
    def _carry_out(self, host: Host, effect: Effect | sites.RunReachabilityCheck) -> None:
        if isinstance(effect, sites.RunReachabilityCheck):
            self._check_reachability(host, self.host_of(effect.node), effect.places)
        else:
            super()._carry_out(host, effect)

    def _check_reachability(self, host: Host, witness: Host, places: tuple[Address, ...]) -> None:
        """As `ReachabilityProber.look` and `ReachabilityEndpoint`."""
        node, known = witness.place.node, self.directions(host, witness.place.node)
        seen, seconds = "", 0.0
        for address in (*known.addresses, *known.fallbacks) if known else ():
            attempt = self.dial_address(host, address, witness)
            seconds = max(seconds, attempt.seconds)
            if attempt.legs:
                seen, seconds = attempt.legs[0].path.source_host, 1.0
                self.deliver(host, sites.PeerDialled(node, address), seconds)
                self.deliver(witness, sites.ReachedAt(host.place.node, address), seconds)
                break
        if not seen and not self.connect(host, witness, MAX_HOPS).legs:
            self.deliver(host, sites.ReachabilityCheckFailed(node), seconds + 10.0)
            return
        named = [address for address in places if leads_outside(address[0]) or address[0] == seen]
        tried = (*named, *([(seen, PORT)] if seen else []))
        dialled = next((address for address in tried if self.dial(witness, address) is host), sites.NOWHERE)
        self.deliver(
            host, sites.ReachabilityResult(node, seen, dialled, LATENCY if seen else math.inf), seconds + 4.0
        )


class SimulatedFarm:
    def __init__(self, seed: int, topology: Topology, log: Log | None = None) -> None:
        self._topology = topology
        cast = [
            replace(place(index, computer.site), name=name)
            for index, (name, computer) in enumerate(topology.computers.items())
        ]
        self._mesh = whole(
            seed,
            len(cast),
            bucket_seconds=_FRAME_SECONDS,
            log=log,
            check_every=20,
            cast=cast,
            simulation_class=_Simulation,
            introduce=self._first_events,
        )
        assert isinstance(self._mesh.simulation, _Simulation)
        self._simulation = self._mesh.simulation
        self._simulation.use(topology)
        self._simulation.on_notify.insert(0, self._notice)
        self._saved: dict[str, list[SavedAddress]] = {name: [] for name in topology.computers}
        self._interfaces: dict[str, sites.InterfacesChanged] = {}
        self._jobs = count(1)
        self._tick()

    # --- the trial's steps ----------------------------------------------------------------------------

    def found(self, name: str) -> None:
        self.start(name)

    def join(self, join: Join) -> None:
        simulation = self._simulation
        member, founder = simulation.named(join.through), simulation.hosts[0]
        self._mesh.run_until(
            lambda: member is founder or bool(simulation.link(member, founder).legs),
            _MEET_SECONDS,
            f"{join.through} cannot reach the admin to admit {join.computer}",
        )
        self._saved[join.computer] = [
            SavedAddress(join.address, AddressSource.OBSERVED, member.place.node, True)
        ]
        self.start(join.computer, join.address if join.is_typed else None)
        simulation.run(simulation.now + simulation.rng(f"join {join.computer}").uniform(1.0, 30.0))

    def start(self, name: str, typed: Address | None = None) -> None:
        if typed is not None:
            self._saved[name].insert(0, SavedAddress(typed, AddressSource.TYPED))
        host = self._simulation.named(name)
        host.place = replace(
            host.place, address=self._best_address(name, None, [entry.address for entry in self._saved[name]])
        )
        self._simulation.boot(host.place.index)

    def stop(self, name: str) -> None:
        simulation, host = self._simulation, self._simulation.named(name)
        self._saved[name] = core_of(host).addresses.book.best()
        simulation.kill(host.place.index)
        simulation.close_links(lambda _pair, link: simulation.has_lost_a_leg(link))

    def rewire(self) -> None:
        self._simulation.close_links(lambda _pair, link: self._simulation.has_lost_a_leg(link))
        self._simulation.forget_flows()

    def meets(self, *, is_expected: bool) -> bool:
        simulation = self._simulation
        deadline = simulation.now + (_MEET_SECONDS if is_expected else _ADVICE_SECONDS)
        simulation.run(simulation.now + _SETTLE_SECONDS)
        while any(self._missing()) and simulation.now < deadline:
            simulation.run(simulation.now + 1.0)
        return not any(self._missing())

    def idle_machines(self, submitter: str) -> set[str]:
        mesh, began, index = self._mesh, self._simulation.now, self._simulation.named(submitter).place.index
        job_manifest = manifest(frames=_FRAMES_EACH * len(mesh.hosts) + next(self._jobs), buckets=1)
        job = mesh.submit(index, job_manifest)
        mesh.run_until(
            lambda: index in mesh.done_on(job), _JOB_SECONDS, f"the job of {submitter} does not end"
        )
        mesh.check_results(job, job_manifest)
        assert not (slow := self._slow_links()), slow
        busy = {mesh.hosts[worker].place.name for at, worker, _ in mesh.world.started if at >= began}
        return set(self._topology.computers) - busy

    def _slow_links(self) -> list[str]:
        """Describe the connections that take a slower link than they could."""
        found = []
        for one, other in combinations(self._simulation.hosts, 2):
            link = self._simulation.open_link(one, other)
            if link is not None and isinstance(link.way, Dial):
                leg = link.legs[0]
                attempts = (
                    self._simulation.dial_address(link.dialler, address)
                    for address in self._knowable(leg.dialler, leg.path.to)
                )
                if any(
                    attempt.legs and attempt.legs[0].path.rate > leg.path.rate > 0 for attempt in attempts
                ):
                    found.append(f"{leg.dialler} uses a slow link to {leg.path.to}")
        return found

    def _knowable(self, source: str, target: str) -> list[Address]:
        """A link-local address has to come in a beacon."""
        heard = [address for name, address in self._topology.beacons(source) if name == target]
        return [
            address
            for address in self._topology.addresses_of(target)
            if address in heard or leads_outside(address[0])
        ]

    def advice(self) -> Iterator[Advice]:
        for host, peer in self._missing():
            candidates = core_of(host).addresses.book.candidates(peer.place.node)
            if diagnosis := diagnose(candidates, self._simulation.now):
                yield Advice(host.place.name, peer.place.name, diagnosis)

    def reports(self) -> Iterator[Report]:
        for host in self._simulation.hosts:
            if not host.running:
                continue
            core = core_of(host)
            members = core.membership.members()
            problems = list(site_problems(members))
            for member in members:
                diagnosis = diagnose(core.addresses.book.candidates(member.node), self._simulation.now)
                if problem := offline_problem(member, diagnosis, admins=""):
                    problems.append(problem)
            known = frozenset(member.name for member in members if member.is_expected)
            online = frozenset(member.name for member in members if member.is_online)
            yield Report(host.place.name, tuple(problems), known, online)

    def _missing(self) -> Iterator[tuple[Host, Host]]:
        for host in self._simulation.hosts:
            for peer in self._simulation.hosts:
                member = core_of(host).membership.view(peer.place.node)
                if member is None or not member.is_online or member.boot != peer.process_run:
                    yield host, peer

    # --- the node around the state machines -----------------------------------------------------------

    def _first_events(self, at: Place) -> tuple[object, ...]:
        self._interfaces[at.name] = self._describe_interfaces(at.name)
        return (
            sites.Start(at.address, at.site, f"{at.address[0]}/24" if self._has_lan(at.name) else ""),
            gossip.Start(),
            sched.Start(others=bool(self._saved[at.name])),
            self._interfaces[at.name],
            sites.AddressesKnown(tuple(self._saved[at.name])),
        )

    def _has_lan(self, name: str) -> bool:
        return self._topology.computers[name].subnet != INTERNET

    def _describe_interfaces(self, name: str) -> sites.InterfacesChanged:
        computer = self._topology.computers[name]
        hosts = {**computer.hosts, **({"docker0": DOCKER_HOST} if computer.has_docker else {})}
        local = tuple(
            LocalAddress(
                f"eth{number}",
                host,
                ipaddress.ip_network((host, 32 if subnet == INTERNET else 24), strict=False),
            )
            for number, (subnet, host) in enumerate(hosts.items())
        )
        own = tuple((host, PORT) for host in (*hosts.values(), "127.0.0.1"))
        return sites.InterfacesChanged(local, listening=own, offered=own)

    def _best_address(self, name: str, current: str | None, others: list[Address]) -> Address:
        """As `AdvertisedAddress.look`."""
        computer, local = self._topology.computers[name], self._describe_interfaces(name).local
        default = [computer.host] if self._topology.router_of(name) or computer.subnet == INTERNET else []
        sources = [([own.host for own in local if own.is_next_to(host)] or default)[:1] for host, _ in others]
        usable = [source for found in sources for source in found if leads_outside(source)]
        return best_address(("0.0.0.0",), [own.host for own in local], usable or default, current), PORT

    def _tick(self) -> None:
        simulation = self._simulation
        simulation.at(simulation.now + INTERVAL, self._tick)
        for host in simulation.hosts:
            if host.running:
                self._watch_network(host)
                for name, address in self._topology.beacons(host.place.name):
                    if (sender := simulation.named(name)).running:
                        simulation.deliver(host, gossip.AddressesFound((address,), sender.place.node))
                for relay in core_of(host).reach.via:
                    simulation.link(host, simulation.host_of(relay)).used_at = simulation.now
        for pair, link in simulation.links.items():
            simulation.at(simulation.now, partial(self._improve, pair, link, MAX_ACTIONS))

    def _watch_network(self, host: Host) -> None:
        """As `NetworkMonitor.look`."""
        simulation, name = self._simulation, host.place.name
        if (interfaces := self._describe_interfaces(name)) != self._interfaces[name]:
            self._interfaces[name] = interfaces
            simulation.deliver(host, interfaces)
        others = [
            member.address for member in core_of(host).membership.members() if member.node != host.place.node
        ]
        address = self._best_address(
            name, host.place.address[0], others or [entry.address for entry in self._saved[name]]
        )
        if address != host.place.address:
            host.place = replace(host.place, address=address)
            simulation.close_links(lambda pair, _link: name in pair)
            simulation.deliver(host, gossip.Moved(address))
            simulation.deliver(host, sites.Moved(address, f"{address[0]}/24" if self._has_lan(name) else ""))

    def _improve(self, pair: frozenset[str], link: Link, actions_left: int) -> None:
        """As `LinkChecker`, and as `Links` replaces a relayed connection with a direct one."""
        simulation = self._simulation
        if not (actions_left and link.legs and simulation.links.get(pair) is link):
            return
        host, peer = link.dialler, simulation.named(*(pair - {link.dialler.place.name}))
        if isinstance(link.way, ViaRelay):
            if (direct := simulation.connect(host, peer, 0)).legs:
                link.legs, link.way = direct.legs, direct.way
            return
        in_use = [link.way.address] if isinstance(link.way, Dial) else []
        match next_action(core_of(host).addresses.book, peer.place.node, in_use, simulation.now):
            case LinkAction.LEAVE, _:
                del simulation.links[pair]
            case action, address:
                simulation.at(
                    simulation.now + _LINK_TEST_SECONDS, partial(self._improve, pair, link, actions_left - 1)
                )
                attempt = simulation.dial_address(host, address, peer)
                if not attempt.legs:
                    simulation.deliver(host, sites.DialFailed(peer.place.node, address, attempt.outcome))
                    return
                simulation.deliver(host, sites.PeerDialled(peer.place.node, address))
                if action is LinkAction.MEASURE:
                    simulation.deliver(
                        host, sites.LinkMeasured(peer.place.node, address, attempt.legs[0].path.rate)
                    )

    def _notice(self, host: Host, news: object, _now: float) -> None:
        simulation = self._simulation
        match news:
            case gossip.DialAddress(address=address) | sites.DialNeighbour(address=address):
                attempt = simulation.dial_address(host, address)
                if attempt.legs:
                    simulation.deliver(
                        host, sites.PeerDialled(simulation.named(attempt.legs[0].path.to).place.node, address)
                    )
                else:
                    simulation.deliver(
                        host, sites.DialFailed(None, address, attempt.outcome), attempt.seconds
                    )
            case sites.ReachChanged():
                me = core_of(host).membership.view(host.place.node)
                assert me is not None
                meta = replace(
                    me.meta,
                    site=news.site,
                    outside=news.outside,
                    via=tuple(map(handle_of, news.via)),
                    gets_out=news.gets_out,
                    fitness=1 + OPEN * (news.outside != sites.NOWHERE),
                )
                simulation.deliver(host, gossip.UpdateMeta(meta))
                simulation.deliver(host, sched.SetCapacity(1, (ENGINE,), site=news.site))
