"""Scenarios with stragglers. If an idle node would finish an indivisible unit sooner, it renders it
speculatively.

Frames of one bucket stand for renderers that can only render whole frames.
"""

from __future__ import annotations

import math
import random
from collections.abc import Callable

from mesh.model.ids import JobId
from mesh.sched.config import SchedConfig
from mesh.sched.notifications import SpeculativeStart, UnitFailed
from tools.sim.farm import LIMIT, Farm, farm, manifest, settle
from tools.sim.log import Log

Figures = dict[str, float]
FRAME_SECONDS = 1.0
SLOWNESS = 4
PATIENCE = 20.0
"""Seconds that a unit may go without progress."""


def straggler(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """One node is four times slower, and frames cannot be split. The slow node's last frame is also rendered elsewhere.

    The job ends at most two frame times after the ideal, and few frames are started twice.
    """
    sim_farm = farm(seed, nodes, log=log, check_every=check_every, bucket_seconds=_slow(1))
    return _with_a_slow_node(sim_farm)


def slow_keeper(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Like `straggler`, but the slow node is the ledger's only keeper, on which all others depend.

    Its renderer reports no progress.
    """
    config = SchedConfig(keepers=1)
    sim_farm = farm(seed, nodes, config=config, log=log, check_every=check_every, bucket_seconds=_slow(0))
    sim_farm.world.steps = 0
    return _with_a_slow_node(sim_farm)


def _slow(slow: int) -> Callable[[int, JobId, int], float]:
    return lambda host, _job, _frame: FRAME_SECONDS * (SLOWNESS if host == slow else 1)


def _with_a_slow_node(sim_farm: Farm) -> Figures:
    nodes = len(sim_farm.hosts)
    sim_farm.start_all()
    sim_farm.simulation.run(1.0)
    frames = 7 * nodes + 1 + sim_farm.simulation.rng("story").randrange(nodes - 1)
    job_manifest = manifest(frames=frames, buckets=1)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    settle(sim_farm, job)
    seconds = min(sim_farm.finished[key] for key in sim_farm.finished if key[1] == job) - 1.0
    ideal = frames * FRAME_SECONDS / (nodes - 1 + 1 / SLOWNESS)
    assert seconds <= ideal + 2 * FRAME_SECONDS, f"{seconds:.1f} s instead of {ideal:.1f} s"
    _few_started_twice(sim_farm, frames)
    return {"seconds": seconds, "ideal": ideal, "speculated": len(sim_farm.notifications(SpeculativeStart))}


def stalled(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node's renderer hangs while the node stays responsive. Others finish its work long before that
    counts as a failure."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    rng = sim_farm.simulation.rng("story")
    slow, since, buckets = rng.randrange(nodes), rng.uniform(1.5, 3.0), rng.choice((1, 8))

    def seconds_of(host: int, _job: object, _frame: int) -> float:
        return 1e6 if host == slow and sim_farm.simulation.now >= since else 0.4 / buckets

    sim_farm.world.bucket_seconds = seconds_of
    sim_farm.world.steps = rng.choice((0, 4))
    sim_farm.start_all()
    sim_farm.simulation.run(1.0)
    job_manifest = manifest(frames=8 * nodes, buckets=buckets)
    job = sim_farm.submit(rng.randrange(nodes), job_manifest)
    seconds = sim_farm.run_until_done(job, 60.0)
    sim_farm.simulation.run(sim_farm.simulation.now + 1.0)
    sim_farm.check_results(job, job_manifest)
    assert sim_farm.notifications(SpeculativeStart), "no node started the stalled unit speculatively"
    _few_started_twice(sim_farm, 8 * nodes * buckets)
    settle(sim_farm, job)
    return {"seconds": seconds}


def long_opening(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Loading the scene takes longer than the progress timeout on every node, and hangs on one. Only that
    node fails."""
    rng = random.Random(f"{seed}/opening")
    hung = rng.randrange(1, nodes)
    config = SchedConfig(progress_seconds=PATIENCE)
    sim_farm = farm(seed, nodes, config=config, log=log, check_every=check_every)
    seconds = {host: rng.uniform(1.5, 4.0) * PATIENCE for host in range(nodes)} | {hung: math.inf}
    sim_farm.world.opening_seconds = lambda host: seconds[host]
    sim_farm.start_all()
    sim_farm.simulation.run(1.0)
    job_manifest = manifest(frames=8 * nodes, buckets=8)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    failed = [event for _, _, event in sim_farm.notifications(UnitFailed) if isinstance(event, UnitFailed)]
    assert failed, "the hung renderer was not reported"
    assert {(event.node, event.reason.partition(".")[0]) for event in failed} == {
        (sim_farm.node(hung), f"no progress for {PATIENCE:.0f} s")
    }
    settle(sim_farm, job)
    return {"failures": len(failed)}


def _few_started_twice(sim_farm: Farm, buckets: int) -> None:
    starts = [event for _, _, event in sim_farm.notifications(SpeculativeStart)]
    again = sum(event.unit.size for event in starts if isinstance(event, SpeculativeStart))
    assert again <= 0.05 * buckets or len(starts) <= 4, f"{again} of {buckets} buckets were started twice"


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-straggler": (4, straggler),
    "farm-slow-keeper": (8, slow_keeper),
    "farm-stalled": (4, stalled),
    "farm-long-opening": (4, long_opening),
}
"""By name: the default number of nodes, and the scenario."""
