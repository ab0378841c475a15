"""Scenarios with several sites: relay elections, the traffic between sites, and sites that are cut off."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from mesh.config.settings import RelayDuty
from mesh.gossip.config import GossipConfig
from mesh.gossip.events import DownReason, SiteBack, SiteLost, UpdateMeta
from mesh.gossip.routes import Siblings
from mesh.model.sites import site_group
from mesh.sites.fitness import fitness
from tools.sim import gossip_scenarios
from tools.sim.gossip import USUAL_META, GossipMesh, gossip_mesh
from tools.sim.gossip_scenarios import Figures, Watch
from tools.sim.host import Host, spread_over
from tools.sim.log import Log

SITES = (
    "europe/paris/floor1",
    "europe/paris/floor2",
    "europe/paris/floor3",
    "europe/berlin/hall",
    "europe/berlin/attic",
    "america/new-york/north",
    "america/new-york/south",
    "america/lima/house",
    "asia/tokyo/left",
    "asia/tokyo/right",
)


def site_of(index: int) -> str:
    return SITES[index % len(SITES)]


def spread(sites: int) -> Callable[[int], str]:
    """Return a function that assigns nodes round-robin to the first `sites` sites."""
    return lambda index: SITES[index % sites]


def fitness_of(index: int, *, in_office: bool = False) -> int:
    """Return a node's fitness as a relay. Every third node can be dialled from outside, and uptime grows
    with the index."""
    return fitness(
        RelayDuty.AUTO,
        is_open=index % 3 == 0,
        uptime=3600.0 * index,
        rate=1e7,
        round_trip=None,
        load=0.5,
        in_office=in_office,
    )


def keep_presence(mesh: GossipMesh, *, busy: bool = False) -> None:
    """Make every node advertise its relay fitness each second. With `busy`, its load and tags change too."""
    simulation, rng = mesh.simulation, mesh.simulation.rng("presence")

    def advertise() -> None:
        for index, host in enumerate(mesh.hosts):
            if host.running and not host.paused:
                fit = fitness_of(index, in_office=bool(mesh.machine(index).relayed_groups()))
                meta = replace(USUAL_META, site=host.place.site, fitness=fit)
                if busy:
                    tags = tuple(rng.randbytes(16).hex() for _ in range(8))  # as large as claims get
                    meta = replace(meta, load=rng.randrange(256), tags=tags)
                simulation.deliver(host, UpdateMeta(meta))
        simulation.at(simulation.now + 1.0, advertise)

    simulation.at(simulation.now, advertise)


def links(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Every node of ten sites, three levels deep, changes its metadata each second.

    No link carries more than 5 KB/s in both directions together, and the delayed updates get no node
    declared dead.
    """
    mesh = gossip_mesh(
        seed, nodes, sites=site_of, log=log, check_every=check_every, count_traffic=True, fitness=fitness_of
    )
    watch = Watch(mesh)
    simulation = mesh.simulation
    simulation.network.site_delay, simulation.network.datagrams_between_sites = 0.04, False
    mesh.start_warm()
    keep_presence(mesh, busy=True)
    simulation.run(15.0)
    simulation.crossed.clear()
    simulation.run(45.0)
    pairs: Counter[frozenset[str]] = Counter()
    for between, size in simulation.crossed.items():
        pairs[frozenset(between)] += size
    busiest = max(pairs.values()) / 30.0
    assert busiest <= 5000, f"a link carried {busiest:.0f} bytes a second"
    assert not watch.deaths(), "a living node was declared dead"
    assert mesh.agreed(), "views differ"
    return {"busiest link": busiest, "links": len(pairs), "mean": sum(pairs.values()) / len(pairs) / 30.0}


def _settled(mesh: GossipMesh, site: str) -> bool:
    """Return whether all running nodes of a site name the same relays, and all of those are running."""
    there = [host for host in mesh.hosts if host.place.site == site and host.running]
    named = {mesh.machine(host.place.index).relays(site_group(site)) for host in there}
    running = {host.place.node for host in there}
    return len(named) == 1 and all({*relays.active, *relays.reserve} <= running for relays in named)


def elections(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Relays are killed and restarted. Their site agrees on new ones within 5 s, and the surviving relay
    keeps its role."""
    mesh = gossip_mesh(seed, nodes, sites=spread(3), log=log, check_every=check_every, fitness=fitness_of)
    simulation, rng = mesh.simulation, mesh.simulation.rng("elections")
    mesh.start_warm()
    keep_presence(mesh)
    simulation.run(20.0)
    took: list[float] = []
    for _ in range(6):
        site = rng.choice(SITES[:3])
        witness = next(host for host in mesh.hosts if host.place.site == site and host.running)
        before = mesh.machine(witness.place.index).relays(site_group(site))
        victim = simulation.host_of(rng.choice(before.active))
        killed_at = simulation.now
        simulation.kill(victim.place.index)
        while not _settled(mesh, site):
            simulation.run(simulation.now + 0.1)
            assert simulation.now < killed_at + 30.0, f"{site} does not settle on its relays"
        took.append(simulation.now - killed_at)
        witness = next(host for host in mesh.hosts if host.place.site == site and host.running)
        after = mesh.machine(witness.place.index).relays(site_group(site))
        stayed = set(before.active) - {victim.place.node}
        assert set(after.active) == stayed | set(before.reserve), (
            "the active relays are not the survivor and the reserve"
        )
        simulation.run(simulation.now + rng.uniform(5, 20))
        simulation.boot(victim.place.index)
        simulation.run(simulation.now + 20.0)
        held = mesh.machine(witness.place.index).relays(site_group(site))
        assert set(held.active) == set(after.active), "the active relays changed without need"
    worst = max(took)
    assert worst <= 5.0, f"an election took {worst:.1f} s"
    return {"settled": worst, "usually": sorted(took)[len(took) // 2]}


class _LostSites:
    """Tracks which sites each node currently considers unreachable."""

    def __init__(self, mesh: GossipMesh) -> None:
        self.lost: set[tuple[int, str]] = set()
        mesh.simulation.on_notify.append(self._on_notify)

    def _on_notify(self, host: Host, event: object, _now: float) -> None:
        if isinstance(event, SiteLost):
            self.lost.add((host.place.index, event.site))
        elif isinstance(event, SiteBack):
            self.lost.discard((host.place.index, event.site))


def _cut_off(
    seed: int,
    nodes: int,
    log: Log | None,
    check_every: int,
    *,
    seconds: float,
    config: GossipConfig | None = None,
) -> tuple[GossipMesh, Watch, _LostSites]:
    """Cut off the second of three sites for `seconds`, and kill one of its nodes during that time."""
    mesh = gossip_mesh(
        seed, nodes, config, sites=spread(3), log=log, check_every=check_every, fitness=fitness_of
    )
    watch, lost_sites = Watch(mesh), _LostSites(mesh)
    mesh.start_warm()
    mesh.simulation.run(10.0)
    inside = range(1, nodes, 3)
    mesh.simulation.network.partition([[other for other in range(nodes) if other not in inside], inside])
    mesh.simulation.run(35.0)
    cut, others = SITES[1], {SITES[0], SITES[2]}
    expected = {(index, site) for index in range(nodes) for site in (others if index in inside else {cut})}
    assert lost_sites.lost == expected, "the nodes do not report exactly the unreachable sites as lost"
    mesh.simulation.kill(inside[-1])
    mesh.simulation.run(10.0 + seconds)
    return mesh, watch, lost_sites


def _heal_and_check(mesh: GossipMesh, watch: Watch, lost_sites: _LostSites) -> Figures:
    """Heal the network. Assert that views converge, and that only the killed node was ever declared dead."""
    mesh.simulation.network.heal()
    healed = mesh.simulation.now
    while any(mesh.hosts[index].running for index, _ in lost_sites.lost) or not mesh.agreed():
        assert mesh.simulation.now < healed + 90.0, "the sites do not reconnect"
        mesh.simulation.run(mesh.simulation.now + 0.25)
    crashed = {host.place.node for host in mesh.hosts if not host.running}
    assert set(watch.deaths()) == crashed, (
        "the nodes that were declared dead are not exactly those that crashed"
    )
    assert len({(by, node) for _, by, node, _ in watch.downs}) == len(mesh.hosts) - 1, (
        "not every node learned of the death"
    )
    return {"healed": mesh.simulation.now - healed}


def cut_for_a_minute(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A site is cut off for a minute."""
    return _heal_and_check(*_cut_off(seed, nodes, log, check_every, seconds=60.0))


def cut_for_an_hour(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A site is cut off for over an hour. By then it has forgotten its dead node, which the others
    consider alive."""
    return _heal_and_check(*_cut_off(seed, nodes, log, check_every, seconds=3900.0))


def cut_for_good(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A site stays cut off. After a long timeout, each node forgets the members on the other side, exactly once."""
    config = GossipConfig(reap_site=300.0)
    mesh, watch, _ = _cut_off(seed, nodes, log, check_every, seconds=250.0, config=config)
    assert all(machine.live >= nodes - 1 for machine in mesh.running()), (
        "the members of the unreachable site were forgotten too early"
    )
    mesh.simulation.run(700.0)
    for host in mesh.hosts:
        if host.running:
            known = {member.node for member in mesh.machine(host.place.index).members()}
            here = {
                other.place.node
                for other in mesh.hosts
                if (other.place.index % 3 == 1) == (host.place.index % 3 == 1)
            }
            assert known <= here, "a member of a site that never returned is still remembered"
    forgotten = [(by, node) for _, by, node, reason in watch.downs if reason is DownReason.LOST]
    assert len(forgotten) == len(set(forgotten)), "a forgotten member reappeared"
    return {}


def home_alone(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A laptop that is the only node of its site crashes. It counts as unreachable, and is forgotten like
    a dead node."""
    config = GossipConfig(reap_dead=120.0)
    last = nodes - 1
    mesh = gossip_mesh(
        seed,
        nodes,
        config,
        sites=lambda index: "behind-192.0.2.7" if index == last else "office",
        log=log,
        check_every=check_every,
    )
    watch, lost_sites = Watch(mesh), _LostSites(mesh)
    mesh.start_warm()
    mesh.simulation.run(10.0)
    mesh.simulation.kill(last)
    mesh.simulation.run(40.0)
    assert lost_sites.lost == {(index, "behind-192.0.2.7") for index in range(last)}
    assert not watch.downs, "a member of an unreachable site was reported as down"
    mesh.simulation.run(400.0)
    assert all(machine.live == last for machine in mesh.running()), "the lost node is never forgotten"
    assert len(watch.downs) == last, "the lost node was not forgotten exactly once by each peer"
    return {}


def wardens_off(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Every node is its own site, and both hubs of the last one are switched off. It switches to other
    hubs."""
    sites = tuple(f"home{index:04}" for index in range(nodes))
    mesh = gossip_mesh(seed, nodes, sites=sites.__getitem__, log=log, check_every=check_every)
    lost_sites = _LostSites(mesh)
    mesh.start_warm()
    mesh.simulation.run(10.0)
    off = Siblings(sites).hubs_of(sites[-1])
    for site in off:
        mesh.simulation.kill(sites.index(site))
    mesh.simulation.run(70.0)
    expected = {(index, site) for index in range(nodes) if sites[index] not in off for site in off}
    assert lost_sites.lost == expected, "the lost sites are not exactly those that were switched off"
    for site in off:
        mesh.simulation.boot(sites.index(site))
    mesh.simulation.run(160.0)
    assert not lost_sites.lost, "the sites do not reconnect"
    return {}


def relieved_while_cut(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A site is cut off, and a relay of the other site dies. The change of relay must not make the lost
    site seem back."""
    mesh = gossip_mesh(
        seed, nodes, sites=lambda index: "office" if index else "home", log=log, check_every=check_every
    )
    simulation, lost_sites = mesh.simulation, _LostSites(mesh)
    mesh.start_warm()
    simulation.run(10.0)
    simulation.network.partition([[0], range(1, nodes)])
    simulation.run(40.0)
    simulation.kill(simulation.host_of(mesh.machine(1).relays("office").active[0]).place.index)
    while simulation.now < 70.0:
        simulation.run(simulation.now + 0.1)
        assert len(lost_sites.lost) == nodes, "a site counts as reachable again while it is still cut off"
    return {}


def _in_three_sites(
    story: Callable[[int, int, Log | None, int], Figures],
    seed: int,
    nodes: int,
    log: Log | None,
    check_every: int,
) -> Figures:
    with spread_over(spread(3)):
        return story(seed, nodes, log, check_every)


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "links": (30, links),
    "elections": (18, elections),
    "cut-for-a-minute": (12, cut_for_a_minute),
    "cut-for-an-hour": (9, cut_for_an_hour),
    "cut-for-good": (9, cut_for_good),
    "home-alone": (6, home_alone),
    "wardens-off": (11, wardens_off),
    "relieved-while-cut": (7, relieved_while_cut),
    **{
        f"{name}-in-sites": (nodes, partial(_in_three_sites, story))
        for name, (nodes, story) in gossip_scenarios.STORIES.items()
        if name != "wan"
    },
}
"""By name: the default number of nodes, and the scenario. The single-site scenarios also run across
three sites."""
