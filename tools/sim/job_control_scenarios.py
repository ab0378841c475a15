"""Job control scenarios: cancelling a job on a lossy network, and excluding nodes from it."""

from __future__ import annotations

import random
from collections.abc import Callable

from mesh.sched.events import EditJobRegister
from mesh.wire.jobs import EditName, Participation
from tools.sim.farm import LIMIT, farm, manifest
from tools.sim.log import Log

Figures = dict[str, float]
FREE_SECONDS = 1.0


def cancelled_in_rain(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A random node cancels the job under up to 20 % packet loss. All nodes stop within a second, and none
    resumes."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    rng = sim_farm.simulation.rng("story")
    sim_farm.simulation.network.loss = rng.uniform(0.0, 0.2)
    sim_farm.start_all()
    sim_farm.simulation.run(1.0)
    job_manifest = manifest(frames=400 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.simulation.run(6.0)
    assert len(sim_farm.world.rendering) >= 0.9 * nodes, "fewer than 90 % of the nodes were rendering"
    at = sim_farm.simulation.now
    sim_farm.simulation.deliver(
        sim_farm.hosts[rng.randrange(nodes)], EditJobRegister(job, EditName.CANCELLED, number=1)
    )
    while sim_farm.world.rendering:
        busy = len(sim_farm.world.rendering)
        assert sim_farm.simulation.now - at <= FREE_SECONDS, f"{busy} of {nodes} nodes are still rendering"
        sim_farm.simulation.run(sim_farm.simulation.now + 0.02)
    seconds = sim_farm.simulation.now - at
    before = sim_farm.world.rendered
    sim_farm.simulation.run(sim_farm.simulation.now + 10.0)
    assert sim_farm.world.rendered == before, "a node resumed rendering the cancelled job"
    return {"free": seconds}


def turned_away(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """All nodes but one are excluded from a job in turn, however little of its work they hold. The last
    one finishes it."""
    rng = random.Random(f"{seed}/short")
    seconds = rng.choice((0.001, 0.004, 0.05))
    sim_farm = farm(seed, nodes, bucket_seconds=lambda *_: seconds, log=log, check_every=check_every)
    sim_farm.start_all()
    sim_farm.simulation.run(1.0)
    job_manifest = manifest(frames=rng.randint(1, 12) * nodes, buckets=rng.choice((1, 2, 8)))
    job = sim_farm.submit(rng.randrange(nodes), job_manifest)
    sim_farm.simulation.run(sim_farm.simulation.now + rng.uniform(0.0, 0.2))
    last, *others = rng.sample(range(nodes), nodes)
    for host in others:
        away = EditJobRegister(job, EditName.EXCLUDED, sim_farm.node(host), Participation.EXCLUDED.value)
        sim_farm.simulation.deliver(sim_farm.hosts[rng.randrange(nodes)], away)
        sim_farm.simulation.run(sim_farm.simulation.now + rng.choice((0.0, 0.02)))
    needed = sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    return {"seconds": needed, "alone": last}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-cancelled-in-rain": (12, cancelled_in_rain),
    "farm-turned-away": (5, turned_away),
}
"""By name: the default number of nodes, and the scenario."""
