"""Scenarios in which nodes die, restart, freeze or are partitioned.

The invariants are that the job finishes, that every accepted result is correct and retrievable, and
that all keepers of the ledger agree once the network has healed.
"""

from __future__ import annotations

from collections.abc import Callable

from mesh.sched.events import PeerAway, PeerDown, RetryJob
from mesh.sched.notifications import WorkReassigned
from tools.sim.farm import IMPATIENT, LIMIT, begin, farm, finish_and_check, manifest, settle
from tools.sim.log import Log

Figures = dict[str, float]


def thief_killed(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A worker is killed during the job. Its work is reassigned within the detection time plus a second."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=20 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.simulation.at(6.0, lambda: sim_farm.kill(nodes - 1))
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    reassigned_at = [at for at, _, event in sim_farm.notifications(WorkReassigned)]
    assert reassigned_at, "no node reported that work was reassigned"
    max_detection = sim_farm.detect[1]
    assert min(reassigned_at) <= 6.0 + max_detection + 1.0, "the lost work was reassigned too late"
    settle(sim_farm, job)
    return {"reassigned": min(reassigned_at) - 6.0}


def submitter_killed(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The submitter is killed once its job is durable. The others finish it, and hold all results."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=6 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.simulation.at(2.0, lambda: sim_farm.kill(0))
    return finish_and_check(sim_farm, job, job_manifest)


def blackout(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Every node is killed and restarted. The job resumes from the stored records, some of which are lost."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    sim_farm.world.torn = 0.5
    rng = sim_farm.simulation.rng("story")
    begin(sim_farm)
    job_manifest = manifest(frames=6 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.simulation.run(rng.uniform(2.5, 4.5))
    for index in range(nodes):
        sim_farm.kill(index)
    sim_farm.simulation.run(sim_farm.simulation.now + 1.0)
    order = list(range(nodes))
    rng.shuffle(order)
    for index in order:
        sim_farm.simulation.at(
            sim_farm.simulation.now + rng.uniform(0, 5),
            lambda index=index: sim_farm.boot(index),  # type: ignore[misc]
        )
    return finish_and_check(sim_farm, job, job_manifest)


def reborn(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Nodes are killed repeatedly, and restart before their death is detected."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    rng = sim_farm.simulation.rng("story")
    begin(sim_farm)
    job_manifest = manifest(frames=8 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    for number in range(6):
        index = rng.randrange(nodes)
        at = 2.0 + number + rng.random()

        def again(index: int = index) -> None:
            if sim_farm.hosts[index].running:
                sim_farm.kill(index)
                sim_farm.simulation.at(
                    sim_farm.simulation.now + rng.uniform(0.05, 1.5), lambda: sim_farm.boot(index)
                )

        sim_farm.simulation.at(at, again)
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.simulation.run(sim_farm.simulation.now + 5.0)
    sim_farm.check_results(job, job_manifest)
    settle(sim_farm, job)
    return {"seconds": seconds}


def partition(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The farm is partitioned for a while. Both sides keep working, and agree after it heals."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    rng = sim_farm.simulation.rng("story")
    begin(sim_farm)
    job_manifest = manifest(frames=10 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    half = rng.randrange(1, nodes)
    order = list(range(nodes))
    rng.shuffle(order)
    sim_farm.simulation.at(3.0, lambda: sim_farm.partition([order[:half], order[half:]]))
    sim_farm.simulation.at(3.0 + rng.uniform(1, 25), sim_farm.heal)
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.simulation.run(max(sim_farm.simulation.now, 30.0) + 10.0)
    sim_farm.check_results(job, job_manifest)
    settle(sim_farm, job)
    return {"seconds": seconds, "redone": sim_farm.world.rendered / (160 * nodes) - 1}


def site_away(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Half of the nodes form a site that is unreachable for a while.

    Both sides continue with their own work, and neither takes over the other's.
    """
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=40 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    here, there = range(nodes // 2), range(nodes // 2, nodes)
    sim_farm.simulation.at(3.0, lambda: sim_farm.partition([here, there], PeerAway))
    sim_farm.simulation.at(3.0 + sim_farm.rng.uniform(8.0, 16.0), sim_farm.heal)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.simulation.run(sim_farm.simulation.now + 10.0)
    sim_farm.check_results(job, job_manifest)
    redone = sim_farm.world.rendered / (640 * nodes) - 1
    assert redone <= 0.02, f"{redone:.0%} was rendered twice"
    assert not sim_farm.notifications(WorkReassigned), (
        "work was reassigned from nodes that were still rendering it"
    )
    settle(sim_farm, job)
    return {"redone": redone}


def site_lost(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A site never becomes reachable again. The other nodes render its work once they have run out of
    their own."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=10 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    here, there = range(nodes // 2), range(nodes // 2, nodes)
    sim_farm.simulation.at(3.0, lambda: sim_farm.partition([here, there], PeerAway))
    while not sim_farm.knows_finished(0, job):
        sim_farm.simulation.run(sim_farm.simulation.now + 0.25)
        assert sim_farm.simulation.now < 25.0, sim_farm.explain(job)
    sim_farm.check_results(job, job_manifest)
    return {"seconds": sim_farm.simulation.now - 1.0}


def swizzle(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Half of all one-way links fail, then all come back."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=10 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.simulation.run(2.5)
    sim_farm.simulation.network.swizzle(range(nodes))
    sim_farm.partition([range(nodes)])
    sim_farm.simulation.run(25.0)
    sim_farm.heal()
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.simulation.run(sim_farm.simulation.now + 10.0)
    sim_farm.check_results(job, job_manifest)
    settle(sim_farm, job)
    return {"seconds": seconds}


def frozen(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node freezes for 30 s, as with SIGSTOP or a closed laptop. The others take its work, and it
    rejoins."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=20 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.simulation.run(3.0)
    sim_farm.simulation.pause(1)
    sim_farm.simulation.run(6.0)
    for index in range(nodes):
        if index != 1:
            sim_farm.simulation.deliver(sim_farm.hosts[index], PeerDown(sim_farm.node(1)))
            sim_farm._seen.pop((index, 1), None)
    sim_farm.simulation.run(33.0)
    sim_farm.simulation.resume(1)
    sim_farm.heal()
    return finish_and_check(sim_farm, job, job_manifest)


def churn(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The seed mixes kills, restarts, partitions, pauses, torn writes and failing units."""
    sim_farm = farm(seed, nodes, config=IMPATIENT, log=log, check_every=check_every)
    simulation, rng = sim_farm.simulation, sim_farm.simulation.rng("story")
    sim_farm.world.torn = 0.3
    bad_luck = sim_farm.simulation.rng("luck")
    sim_farm.world.fails = lambda _host, _unit: "bad luck" if bad_luck.random() < 0.01 else None
    begin(sim_farm)
    job_manifest = manifest(frames=12 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    simulation.run(2.0)

    def toggle(index: int) -> None:
        if sim_farm.hosts[index].running:
            sim_farm.kill(index)
        else:
            sim_farm.boot(index)

    def stop(index: int) -> None:
        simulation.pause(index)
        simulation.at(simulation.now + 1.5, lambda: simulation.resume(index))

    def cut(index: int) -> None:
        sim_farm.partition([[index], [other for other in range(nodes) if other != index]])

    faults: list[Callable[[int], None]] = [toggle, toggle, stop, cut, lambda _: sim_farm.heal()]
    for _ in range(5 * nodes):
        fault, index = rng.choice(faults), rng.randrange(nodes)
        simulation.at(rng.uniform(2, 40), lambda fault=fault, index=index: fault(index))  # type: ignore[misc]
    simulation.run(42.0)
    sim_farm.world.fails = lambda _host, _unit: None
    sim_farm.heal()
    for index in range(nodes):
        if not sim_farm.hosts[index].running:
            sim_farm.boot(index)
    simulation.run(simulation.now + 5.0)
    simulation.deliver(sim_farm.hosts[0], RetryJob(job))
    sim_farm.run_until_done(job, LIMIT)
    simulation.run(simulation.now + 10.0)
    sim_farm.check_results(job, job_manifest)
    settle(sim_farm, job)
    return {"redone": sim_farm.world.rendered / (192 * nodes) - 1}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-thief-killed": (4, thief_killed),
    "farm-submitter-killed": (5, submitter_killed),
    "farm-blackout": (5, blackout),
    "farm-reborn": (5, reborn),
    "farm-partition": (6, partition),
    "farm-site-away": (6, site_away),
    "farm-site-lost": (6, site_lost),
    "farm-swizzle": (6, swizzle),
    "farm-frozen": (5, frozen),
    "farm-churn": (7, churn),
}
"""By name: the default number of nodes, and the scenario."""
