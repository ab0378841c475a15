"""Scenarios with split frames that need post-processing. It must run once, after all pieces have results.

If its node dies, or a piece later proves incorrect, the frame is post-processed again.
"""

from __future__ import annotations

from collections.abc import Callable

from mesh.model.ids import JobId
from mesh.model.manifest import Manifest
from mesh.sched.notifications import NodeConvicted, ResultKnown
from mesh.wire.gossip import EngineBuild
from tools.sim.farm import ENGINE, LIMIT, Farm, begin, farm, manifest, settle
from tools.sim.log import Log

Figures = dict[str, float]
BUCKETS = 16
EXACT = EngineBuild("builtin", "1")
"""An engine whose results are audited."""


def still(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """All nodes render pieces of one frame, one of them post-processes it, and nothing is done twice."""
    sim_farm, job, job_manifest = _still(seed, nodes, log, check_every)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    (finished,) = _post_processing_starts(sim_farm, job_manifest)
    assert finished >= _pieces_known(sim_farm, job, job_manifest), (
        "post-processing began before all pieces had results"
    )
    assert sim_farm.world.rendered == job_manifest.picture.positions, "something was rendered twice"
    view = sim_farm.scheduler(0).views.job(job)
    assert view is not None
    assert len(view.shares) == nodes, "a node rendered nothing"
    settle(sim_farm, job)
    ideal = BUCKETS * 0.05 + sim_farm.world.post_processing_seconds
    return {"efficiency": ideal / (sim_farm.finished[0, job] - 1.0)}


def whole(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """With more frames than nodes, most frames are not split, and each is post-processed once."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=8 * nodes, buckets=BUCKETS, has_last_step=True)
    job = sim_farm.submit(0, job_manifest)
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    assert sim_farm.world.rendered == job_manifest.picture.positions * len(job_manifest.frames), (
        "something was rendered twice"
    )
    split_frames = len(_post_processing_starts(sim_farm, job_manifest))
    assert split_frames <= nodes, f"{split_frames} frames were split although there were enough for all nodes"
    settle(sim_farm, job)
    return {
        "efficiency": 8 * (BUCKETS * 0.05 + sim_farm.world.post_processing_seconds) / seconds,
        "cut": split_frames,
    }


def finisher_killed(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node dies during post-processing. Another node repeats it at once, from the same pieces."""
    sim_farm, job, job_manifest = _still(seed, nodes, log, check_every)
    while not _post_processing_starts(sim_farm, job_manifest):
        sim_farm.simulation.run(sim_farm.simulation.now + 0.01)
        assert sim_farm.simulation.now < LIMIT, sim_farm.explain(job)
    sim_farm.simulation.run(sim_farm.simulation.now + sim_farm.simulation.rng("story").uniform(0.0, 0.4))
    _, finisher, _ = sim_farm.world.started[-1]
    sim_farm.kill(finisher)
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    assert seconds <= sim_farm.world.post_processing_seconds + 1.5, (
        "post-processing was not repeated promptly"
    )
    assert sim_farm.world.rendered == job_manifest.picture.positions, "pieces were rendered again"
    settle(sim_farm, job)
    return {"seconds": seconds}


def piece_false(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A frame includes incorrect pieces, whose renderer is banned in another job. It is redone from
    correct ones."""
    sim_farm, job, job_manifest = _still(seed, nodes, log, check_every, EXACT)
    bad = nodes - 1
    sim_farm.world.lies = lambda host, _unit: host == bad
    sim_farm.run_until_done(job, LIMIT)
    before = len(_post_processing_starts(sim_farm, job_manifest))
    other = sim_farm.submit(0, manifest("other", frames=20 * nodes, buckets=BUCKETS, engine=EXACT))
    sim_farm.run_until_done(other, LIMIT)
    sim_farm.simulation.run(sim_farm.simulation.now + 10.0)
    sim_farm.run_until_done(job, LIMIT)
    assert sim_farm.notifications(NodeConvicted), "the liar was not caught"
    sim_farm.check_results(job, job_manifest)
    settle(sim_farm, job)
    return {"before": before, "after": len(_post_processing_starts(sim_farm, job_manifest)) - before}


def _still(
    seed: int, nodes: int, log: Log | None, check_every: int, engine: EngineBuild = ENGINE
) -> tuple[Farm, JobId, Manifest]:
    """Start a farm and submit a job of one frame."""
    sim_farm = farm(seed, nodes, engines=lambda _: (engine,), log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=1, buckets=BUCKETS * nodes, engine=engine, has_last_step=True)
    return sim_farm, sim_farm.submit(0, job_manifest), job_manifest


def _post_processing_starts(sim_farm: Farm, job_manifest: Manifest) -> list[float]:
    """Return the times at which the post-processing of split frames started."""
    return [at for at, _, unit in sim_farm.world.started if unit.start == job_manifest.grid.count]


def _pieces_known(sim_farm: Farm, job: JobId, job_manifest: Manifest) -> float:
    """Return the time by which each piece of the frame had a result on some node."""
    known = [
        (at, event.result.unit)
        for at, _, event in sim_farm.notifications(ResultKnown)
        if isinstance(event, ResultKnown) and event.job == job
    ]
    first: dict[int, float] = {}
    for at, unit in known:
        if unit.stop <= job_manifest.grid.count:
            first.setdefault(unit.start, at)
    return max(first.values())


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "finish-still": (5, still),
    "finish-whole": (5, whole),
    "finish-killed": (6, finisher_killed),
    "finish-false": (6, piece_false),
}
"""By name: the default number of nodes, and the scenario."""
