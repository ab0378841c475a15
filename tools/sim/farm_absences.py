"""Scenarios in which nodes are off for longer than jobs are retained. Finished jobs stay finished, and
unfinished ones resume."""

from __future__ import annotations

from collections.abc import Callable

from mesh.model.ids import JobId
from mesh.sched.config import SchedConfig
from tools.sim.farm import LIMIT, Farm, begin, farm, manifest
from tools.sim.log import Log

Figures = dict[str, float]
KEPT_SECONDS = 60.0


def late_return(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Two nodes die during a job, and return after the others have finished and forgotten it.

    Nothing is rendered again, although some of the others have restarted in between.
    """
    sim_farm, job = _in_the_middle(seed, nodes, log, check_every)
    rng = sim_farm.simulation.rng("story")
    away = rng.sample(range(nodes), 2)
    for index in away:
        sim_farm.kill(index)
    sim_farm.run_until_done(job, LIMIT)
    stayed = [index for index in range(nodes) if index not in away]
    _run_until(sim_farm, lambda: not any(_knows(sim_farm, index, job) for index in stayed), 4 * KEPT_SECONDS)
    for index in rng.sample(stayed, len(stayed) // 2):
        sim_farm.kill(index)
        sim_farm.boot(index)
    sim_farm.simulation.run(sim_farm.simulation.now + 5.0)
    before = sim_farm.world.rendered
    for index in away:
        sim_farm.boot(index)
    sim_farm.simulation.run(sim_farm.simulation.now + 2 * KEPT_SECONDS)
    again = sim_farm.world.rendered - before
    assert not again, f"{again} buckets of a job that was over were rendered again"
    assert not any(_knows(sim_farm, index, job) for index in range(nodes)), (
        "a node still remembers the finished job"
    )
    return {"away": sim_farm.simulation.now}


def long_holiday(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """All nodes are off for longer than jobs are retained. The unfinished job resumes by itself."""
    sim_farm, job = _in_the_middle(seed, nodes, log, check_every)
    for index in range(nodes):
        sim_farm.kill(index)
    sim_farm.simulation.run(sim_farm.simulation.now + 3 * KEPT_SECONDS)
    before = sim_farm.world.rendered
    for index in sim_farm.simulation.rng("order").sample(range(nodes), nodes):
        sim_farm.boot(index)
        sim_farm.simulation.run(sim_farm.simulation.now + 1.0)
    seconds = sim_farm.run_until_done(job, LIMIT)
    return {"seconds": seconds, "left": sim_farm.world.rendered - before}


def _in_the_middle(seed: int, nodes: int, log: Log | None, check_every: int) -> tuple[Farm, JobId]:
    """Return a farm and a job that it has partly rendered."""
    config = SchedConfig(retain_seconds=KEPT_SECONDS)
    sim_farm = farm(seed, nodes, config=config, log=log, check_every=check_every)
    begin(sim_farm)
    job = sim_farm.submit(0, manifest(frames=10 * nodes, buckets=16))
    sim_farm.simulation.run(sim_farm.simulation.now + sim_farm.simulation.rng("middle").uniform(2.0, 5.0))
    assert not sim_farm.is_done_anywhere(job), "the job is over already: make it longer"
    return sim_farm, job


def _knows(sim_farm: Farm, index: int, job: JobId) -> bool:
    return sim_farm.scheduler(index).views.job(job) is not None


def _run_until(sim_farm: Farm, condition: Callable[[], bool], limit: float) -> None:
    deadline = sim_farm.simulation.now + limit
    while not condition():
        assert sim_farm.simulation.now < deadline, "the condition did not hold in time"
        sim_farm.simulation.run(sim_farm.simulation.now + 1.0)


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-late-return": (6, late_return),
    "farm-long-holiday": (5, long_holiday),
}
"""By name: the default number of nodes, and the scenario."""
