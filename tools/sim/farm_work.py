"""Scenarios without faults. They check how quickly and evenly work spreads, and that job control works."""

from __future__ import annotations

from collections.abc import Callable

from mesh.model.policy import JobPolicy
from mesh.sched.events import EditJobRegister
from mesh.wire.jobs import EditName
from tools.sim.farm import LIMIT, begin, farm, manifest, settle
from tools.sim.log import Log

Figures = dict[str, float]


def calm(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Without faults, nothing is rendered twice. The figure is the efficiency against an ideal schedule."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=4 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.simulation.run(sim_farm.simulation.now + 1.0)  # until the submitter knows too
    seconds = sim_farm.finished[0, job] - 1.0
    sim_farm.check_results(job, job_manifest)
    assert sim_farm.world.rendered == 64 * nodes, "something was rendered twice"
    settle(sim_farm, job)
    return {"efficiency": 64 * 0.05 / seconds}


def few(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A single frame is split until all nodes take part."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=1, buckets=16 * nodes)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    view = sim_farm.scheduler(0).views.job(job)
    assert view is not None
    assert len(view.shares) == nodes, "a node rendered nothing"
    return {"efficiency": 16 * 0.05 / (sim_farm.finished[0, job] - 1.0)}


def mixed_speeds(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """One node is four times slower. It hardly delays the job, and almost nothing is rendered twice."""
    sim_farm = farm(
        seed,
        nodes,
        log=log,
        check_every=check_every,
        bucket_seconds=lambda host, _job, _frame: 0.2 if host == 1 else 0.05,
    )
    begin(sim_farm)
    job_manifest = manifest(frames=10 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    ideal = 160 * nodes * 0.05 / (nodes - 1 + 0.25)
    seconds = sim_farm.finished[0, job] - 1.0
    assert seconds <= 1.05 * ideal, f"{seconds:.2f} s instead of {ideal:.2f} s"
    assert sim_farm.world.rendered <= 1.01 * 160 * nodes, "too much was rendered twice"
    return {"efficiency": ideal / seconds}


def late(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """All nodes but the submitter join after the submission, one by one, and each gets work."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    sim_farm.boot(0)
    sim_farm.simulation.run(1.0)
    job_manifest = manifest(frames=10 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    for index in range(1, nodes):
        sim_farm.simulation.at(1.0 + index * 0.5, lambda index=index: sim_farm.boot(index))  # type: ignore[misc]
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    view = sim_farm.scheduler(0).views.job(job)
    assert view is not None
    assert len(view.shares) == nodes, "a newcomer did nothing"
    settle(sim_farm, job)
    return {"seconds": seconds}


def tagged(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """One job requires a tag, and another a specific node. Both finish, and only on the allowed nodes."""
    sim_farm = farm(
        seed, nodes, log=log, check_every=check_every, tags=lambda index: ("gpu",) if index % 2 else ()
    )
    begin(sim_farm)
    gpu, named = manifest("gpu", frames=4 * nodes), manifest("named", frames=nodes)
    jobs = {
        sim_farm.submit(0, gpu, JobPolicy(tags=("gpu",))): gpu,
        sim_farm.submit(0, named, JobPolicy(on=(sim_farm.node(2),))): named,
    }
    for job, job_manifest in jobs.items():
        sim_farm.run_until_done(job, LIMIT)
        sim_farm.check_results(job, job_manifest)
    for (job, job_manifest), allowed in zip(jobs.items(), (range(1, nodes, 2), [2]), strict=True):
        view = sim_farm.scheduler(0).views.job(job)
        assert view is not None
        workers = {share.node for share in view.shares if share.buckets}
        assert workers <= {sim_farm.node(index) for index in allowed}, (
            f"{job_manifest.name} ran on a node that its policy excludes"
        )
    return {}


def cancelled(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node other than the submitter cancels the job. All rendering stops within a second."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=40 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.simulation.run(4.0)
    sim_farm.simulation.deliver(sim_farm.hosts[nodes - 1], EditJobRegister(job, EditName.CANCELLED, number=1))
    sim_farm.simulation.run(5.0)
    before = sim_farm.world.rendered
    sim_farm.simulation.run(15.0)
    assert sim_farm.world.rendered == before, "a node continued to render"
    return {"rendered": before}


def paused(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A job is paused from one node and resumed from another. Nothing is rendered twice."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    begin(sim_farm)
    job_manifest = manifest(frames=6 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.simulation.run(3.0)
    sim_farm.simulation.deliver(sim_farm.hosts[1], EditJobRegister(job, EditName.PAUSED, number=1))
    sim_farm.simulation.run(6.0)
    before = sim_farm.world.rendered
    sim_farm.simulation.run(16.0)
    assert sim_farm.world.rendered == before, "a node continued to render"
    sim_farm.simulation.deliver(sim_farm.hosts[nodes - 1], EditJobRegister(job, EditName.PAUSED, number=0))
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    assert sim_farm.world.rendered == 96 * nodes, "something was rendered twice"
    return {"seconds": seconds}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-calm": (8, calm),
    "farm-few": (4, few),
    "farm-mixed-speeds": (4, mixed_speeds),
    "farm-late": (5, late),
    "farm-tagged": (5, tagged),
    "farm-cancelled": (8, cancelled),
    "farm-paused": (5, paused),
}
"""By name: the default number of nodes, and the scenario."""
