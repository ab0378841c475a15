"""Scenarios with machines that sleep during a job, and with clocks that jump."""

from __future__ import annotations

from collections.abc import Callable

from mesh.sched.events import PeerDown, Woke
from mesh.sched.notifications import UnitFailed
from tools.sim.farm import LIMIT, Farm, farm, manifest, settle
from tools.sim.log import Log

Figures = dict[str, float]
KNOWN_DEAD = 4.0
"""Seconds after which the other nodes declare a sleeping node dead."""


def lid(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Random nodes, which may include the submitter, sleep for a second or for minutes.

    Some of their clocks count the sleep, and some do not. Nothing is lost, and no unit fails because of
    it.
    """
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    rng = sim_farm.simulation.rng("story")
    sim_farm.start_all()
    sim_farm.simulation.run(1.0)
    job_manifest = manifest(frames=12 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    for index in rng.sample(range(nodes), nodes // 2):
        seconds = rng.choice((rng.uniform(0.5, 3.0), rng.uniform(6.0, 60.0), 120.0))
        _suspend(sim_farm, index, at=rng.uniform(2.0, 8.0), seconds=seconds, counted=rng.random() < 0.5)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.simulation.run(max(sim_farm.simulation.now, 140.0))
    sim_farm.heal()
    settle(sim_farm, job)
    sim_farm.check_results(job, job_manifest)
    assert not sim_farm.notifications(UnitFailed), "a unit failed because its node slept"
    for host in sim_farm.hosts:
        sim_farm.scheduler(host.place.index).check_quiet()
    return {"redone": sim_farm.world.rendered / (192 * nodes) - 1}


def leaping_clocks(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Monotonic clocks jump by up to a day during rendering, as if they counted a sleep that no peer
    noticed.

    No unit fails, and the job finishes normally.
    """
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    rng = sim_farm.simulation.rng("story")
    sim_farm.start_all()
    sim_farm.simulation.run(1.0)
    job_manifest = manifest(frames=8 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    for index in rng.sample(range(nodes), nodes // 2):
        leap = rng.choice((20.0, 3600.0, 86_400.0))
        sim_farm.simulation.at(
            rng.uniform(2.0, 6.0),
            lambda index=index, leap=leap: sim_farm.simulation.jump(index, leap),  # type: ignore[misc]
        )
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.simulation.run(sim_farm.simulation.now + 5.0)
    settle(sim_farm, job)
    sim_farm.check_results(job, job_manifest)
    assert not sim_farm.notifications(UnitFailed), "a unit failed because a clock jumped"
    return {"seconds": seconds, "redone": sim_farm.world.rendered / (128 * nodes) - 1}


def _suspend(sim_farm: Farm, index: int, at: float, seconds: float, counted: bool) -> None:
    """Suspend a node at time `at` for `seconds`. `counted` is whether its clock includes the sleep."""
    simulation = sim_farm.simulation

    def shut() -> None:
        simulation.pause(index)
        if seconds > KNOWN_DEAD:
            simulation.at(at + KNOWN_DEAD, believe_dead)
        simulation.at(at + seconds, open_again)

    def believe_dead() -> None:
        for other in sim_farm.hosts:
            if other.place.index != index and other.running:
                sim_farm._seen.pop((other.place.index, index), None)
                simulation.deliver(other, PeerDown(sim_farm.node(index)))

    def open_again() -> None:
        if not counted:
            sim_farm.hosts[index].offset -= seconds
        simulation.resume(index)
        if not counted:
            simulation.deliver(sim_farm.hosts[index], Woke(seconds))
        sim_farm.heal()

    simulation.at(at, shut)


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-lid": (6, lid),
    "farm-leaping-clocks": (6, leaping_clocks),
}
"""By name: the default number of nodes, and the scenario."""
