"""Relay elections while relays of all levels die and restart faster than the news can spread."""

from __future__ import annotations

from collections.abc import Callable

from mesh.model.sites import groups_of, is_in
from tools.sim.gossip import GossipMesh, gossip_mesh
from tools.sim.gossip_scenarios import Figures
from tools.sim.log import Log
from tools.sim.site_scenarios import fitness_of, keep_presence

SITES = ("europe/paris/floor1", "europe/paris/floor2", "europe/berlin", "asia/tokyo")
GROUPS = tuple(dict.fromkeys(group for site in SITES for group in groups_of(site)))
_CALM = 20.0
"""Seconds between two bursts of faults."""


def _agrees(mesh: GossipMesh, group: str) -> bool:
    """Return whether all running nodes of a group name the same active relays, and those are running."""
    places = [host.place for host in mesh.hosts if host.running and is_in(group, host.place.site)]
    named = {frozenset(mesh.machine(place.index).relays(group).active) for place in places}
    return len(named) == 1 and named.pop() <= {place.node for place in places}


def churn(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Inject three bursts of six faults. Each fault kills a relay of some level, or restarts a dead one.

    The faults of a burst are about a second apart. Within 5 s after the last, every group agrees on its relays, and
    keeps agreeing.
    """
    mesh = gossip_mesh(
        seed,
        nodes,
        sites=lambda index: SITES[index % len(SITES)],
        log=log,
        check_every=check_every,
        fitness=fitness_of,
    )
    simulation, rng = mesh.simulation, mesh.simulation.rng("churn")
    simulation.network.site_delay, simulation.network.datagrams_between_sites = 0.02, False
    mesh.start_warm()
    keep_presence(mesh)
    simulation.run(10.0)
    dead: list[int] = []
    took = [0.0] * 3
    for storm in range(len(took)):
        for _fault in range(6):
            simulation.run(simulation.now + rng.uniform(0.0, 2.0))
            if len(dead) >= rng.randint(1, 3):
                simulation.boot(dead.pop(rng.randrange(len(dead))))
                continue
            # A node that is a relay at more levels is killed more often.
            running = [host.place.index for host in mesh.hosts if host.running]
            dead.append(
                rng.choice([index for index in running for _ in mesh.machine(index).relayed_groups()])
            )
            simulation.kill(dead[-1])
        last = simulation.now
        while simulation.now < last + _CALM:
            simulation.run(simulation.now + 0.25)
            for group in GROUPS:
                if not _agrees(mesh, group):
                    took[storm] = simulation.now - last
    _, usually, worst = sorted(took)
    assert worst <= 5.0, f"the relays took {worst:.1f} s to settle after a burst of faults"
    return {"usually": usually, "settled": worst}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "elections-in-churn": (20, churn)
}
"""By name: the default number of nodes, and the scenario."""
