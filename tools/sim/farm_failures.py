"""Scenarios in which units fail because of a bad node, a bad frame, a full disk or too little memory."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable

from mesh.model.ids import JobId
from mesh.sched.events import RetryJob
from mesh.sched.view_types import FailureView
from tools.sim.farm import LIMIT, Farm, begin, farm, finish_and_check, manifest, settle
from tools.sim.log import Log

Figures = dict[str, float]
_GB = 10**9


def disk_full(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """One node's disk fills up, so it starts no more units and accepts no new replicas.

    The other nodes finish the job, and no failure is recorded.
    """
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=4 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.simulation.run(1.5)
    sim_farm.fill_disk(1)
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    assert not _failures(sim_farm, job)
    return {"seconds": seconds}


def all_disks_full(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """All disks are full for a while. The job waits and then resumes, and no failure is recorded."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=4 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.simulation.run(1.5)
    for index in range(nodes):
        sim_farm.fill_disk(index)
    sim_farm.simulation.run(10.0)
    before = sim_farm.world.rendered
    sim_farm.simulation.run(700.0)
    assert sim_farm.world.rendered == before, "a node rendered although its disk is full"
    for index in range(nodes):
        sim_farm.fill_disk(index, full=False)
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    settle(sim_farm, job)
    assert not _failures(sim_farm, job)
    return {"seconds": seconds}


def _failures(sim_farm: Farm, job: JobId) -> tuple[FailureView, ...]:
    view = sim_farm.scheduler(0).views.job(job)
    assert view is not None
    return view.failures


def bad_node(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Every unit fails on one node. The node is blocked for the job, and no frame fails because of it."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    sim_farm.world.fails = lambda host, _unit: "out of memory" if host == 1 else None
    begin(sim_farm)
    job_manifest = manifest(frames=4 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    view = sim_farm.scheduler(0).views.job(job)
    assert view is not None
    assert view.buckets_failed == 0, "a frame failed for one bad node"
    assert sim_farm.node(1) in view.blocked, "the bad node was never blocked"
    return {"seconds": seconds}


def bad_frame(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """One frame fails on every node. It is given up after three attempts, and the other frames finish.

    Once the cause is fixed, a retry renders it too.
    """
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    sim_farm.world.fails = lambda _host, unit: "a texture is broken" if unit.frame == 3 else None
    begin(sim_farm)
    job_manifest = manifest(frames=2 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.simulation.run(40.0)
    view = sim_farm.scheduler(0).views.job(job)
    assert view is not None
    assert (view.frames_done, view.frames_failed) == (2 * nodes - 1, 1), sim_farm.explain(job)
    tried = sum(failure.unit.size for failure in view.failures)
    assert tried <= 3 * 16, "a bucket was tried more than three times"
    sim_farm.world.fails = lambda _host, _unit: None
    sim_farm.simulation.deliver(sim_farm.hosts[nodes - 1], RetryJob(job))
    return finish_and_check(sim_farm, job, job_manifest)


def too_large(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The scene fits into the memory of only one node, which may join late.

    That node renders everything. No other node tries more than once, and no frame fails.
    """
    rng = random.Random(f"{seed}/memory")
    large = rng.randrange(nodes)
    late = rng.random() < 0.5
    sizes = [rng.choice((8, 16, 24)) * _GB for _ in range(nodes)]
    sizes[large] = 64 * _GB
    sim_farm = farm(seed, nodes, log=log, check_every=check_every, memory=sizes.__getitem__)
    sim_farm.world.scene_too_large = lambda host: 0 if host == large else sizes[host] + 1
    for index in range(nodes):
        if not (late and index == large):
            sim_farm.boot(index)
    sim_farm.simulation.run(1.0)
    job_manifest = manifest(frames=2 * nodes, buckets=16)
    job = sim_farm.submit((large + 1) % nodes, job_manifest)
    if late:
        sim_farm.simulation.run(60.0)
        sim_farm.boot(large)
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    tries = Counter(host for _, host, _ in sim_farm.world.started if host != large)
    assert set(tries.values()) <= {1}, f"nodes without the memory tried again: {tries}"
    settle(sim_farm, job)
    return {"seconds": seconds, "tries": sum(tries.values())}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-disk-full": (4, disk_full),
    "farm-all-disks-full": (4, all_disks_full),
    "farm-bad-node": (5, bad_node),
    "farm-bad-frame": (5, bad_frame),
    "farm-too-large": (5, too_large),
}
"""By name: the default number of nodes, and the scenario."""
