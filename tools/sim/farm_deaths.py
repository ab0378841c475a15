"""Scenarios in which two nodes die together, and take all replicas of some results with them.

A result has two holders. If both die, no user has to act: the survivors wait for a while, because the
holders may only be restarting, and then render it again.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import combinations

from mesh.model.ids import JobId
from mesh.sched.config import SchedConfig
from mesh.sched.notifications import JobDurable, JobFinished, ResultKnown, ResultsGivenUp
from tools.sim.farm import LIMIT, Farm, begin, farm, manifest, settle
from tools.sim.log import Log

Figures = dict[str, float]
AWAY_SECONDS = 20.0
_POLL_SECONDS = 0.001
_KNOWN_SECONDS = 6.0
"""After this time, all nodes know of a death and of the results that were lost with it."""


def two_killed(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Two nodes die together and never return. The others finish the job, and can serve every frame.

    Consecutive seeds go through the pairs. The kill comes at one of the critical moments, or at random.
    """
    sim_farm = farm(
        seed, nodes, config=SchedConfig(away_seconds=AWAY_SECONDS), log=log, check_every=check_every
    )
    rng = sim_farm.simulation.rng("story")
    begin(sim_farm)
    job_manifest = manifest(frames=4 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    pairs = list(combinations(range(nodes), 2))
    pair = pairs[seed % len(pairs)]
    gap = rng.choice((0.0, 0.0, 0.01, rng.uniform(0.0, 3.0)))
    moment = rng.choice((_durable, _stored, _published, _at_the_end, _whenever))
    _kill_when(sim_farm, moment(sim_farm, job, pair), pair, gap)
    sim_farm.simulation.run(sim_farm.simulation.now + gap + _KNOWN_SECONDS)
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    settle(sim_farm, job)
    return {
        "seconds": seconds,
        "redone": sim_farm.world.rendered / (64 * nodes) - 1,
        "given up": len(sim_farm.notifications(ResultsGivenUp)),
    }


def two_back(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Two nodes die together after the job is done.

    If one returns in time, nothing is rendered again. If both return too late, their results count
    again.
    """
    sim_farm = farm(
        seed, nodes, config=SchedConfig(away_seconds=AWAY_SECONDS), log=log, check_every=check_every
    )
    rng = sim_farm.simulation.rng("story")
    begin(sim_farm)
    job_manifest = manifest(frames=4 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.simulation.run(sim_farm.simulation.now + 2.0)
    before = sim_farm.world.rendered
    pair = [0, rng.randrange(1, nodes)]  # the submitter, which holds most replicas, and one more
    rng.shuffle(pair)
    for index in pair:
        sim_farm.kill(index)
    in_time = seed % 2 == 0
    pause = rng.uniform(1.0, AWAY_SECONDS - 2.0) if in_time else AWAY_SECONDS + rng.uniform(0.0, 10.0)
    sim_farm.simulation.run(sim_farm.simulation.now + pause)
    for index in pair[: 1 if in_time else 2]:
        sim_farm.boot(index)
    sim_farm.simulation.run(sim_farm.simulation.now + 2 * _KNOWN_SECONDS)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    again = sim_farm.world.rendered - before
    assert not (in_time and again), f"{again} buckets were rendered twice though a holder came back in time"
    settle(sim_farm, job)
    return {"again": again}


# --- moments --------------------------------------------------------------------------------------------

Pair = tuple[int, int]
Moment = Callable[[], bool]


def _durable(sim_farm: Farm, _job: JobId, _pair: Pair) -> Moment:
    """Trigger as soon as the job is reported as durable."""
    return lambda: bool(sim_farm.notifications(JobDurable))


def _stored(sim_farm: Farm, job: JobId, pair: Pair) -> Moment:
    """Trigger when one of the pair has stored a result that is not in a ledger yet, or else at the job's
    end."""
    count = sim_farm.simulation.rng("count").randrange(1, 40)
    seen: set[tuple[int, tuple[str, ...]]] = set()

    def now() -> bool:
        stored = {
            (index, key)
            for index in pair
            for owner, key in sim_farm.world.disk(sim_farm.hosts[index]).records
            if owner == job and key[0] == "stored"
        }
        seen.update(stored)
        return bool(stored) and len(seen) >= count

    return lambda: now() or bool(sim_farm.notifications(JobFinished))


def _published(sim_farm: Farm, _job: JobId, pair: Pair) -> Moment:
    """Trigger when one of the pair has just published a result, or else at the job's end.

    The other node of the pair may hold its only replica.
    """
    count = sim_farm.simulation.rng("count").randrange(1, 12)
    nodes = {sim_farm.node(index) for index in pair}

    def now() -> bool:
        mine = [
            event
            for _, host, event in sim_farm.notifications(ResultKnown)
            if host in pair and isinstance(event, ResultKnown) and event.result.renderer in nodes
        ]
        return len(mine) >= count

    return lambda: now() or bool(sim_farm.notifications(JobFinished))


def _at_the_end(sim_farm: Farm, _job: JobId, _pair: Pair) -> Moment:
    """Trigger as soon as any node reports the job as done."""
    return lambda: bool(sim_farm.notifications(JobFinished))


def _whenever(sim_farm: Farm, _job: JobId, _pair: Pair) -> Moment:
    """Trigger at a random time, but not before the job is durable."""
    at = sim_farm.simulation.rng("moment").uniform(1.5, 12.0)
    return lambda: sim_farm.simulation.now >= at and bool(sim_farm.notifications(JobDurable))


def _kill_when(sim_farm: Farm, moment: Moment, pair: Pair, gap: float) -> None:
    """Run until `moment` triggers, and then kill the two nodes `gap` seconds apart."""
    simulation = sim_farm.simulation
    while not moment():
        assert simulation.now < LIMIT, "the trigger for the kill never fired"
        simulation.run(simulation.now + _POLL_SECONDS)
    sim_farm.kill(pair[0])
    simulation.at(simulation.now + gap, lambda: sim_farm.kill(pair[1]))


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-two-killed": (4, two_killed),
    "farm-two-back": (5, two_back),
}
"""By name: the default number of nodes, and the scenario."""
