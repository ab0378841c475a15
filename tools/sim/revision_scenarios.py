"""Scenarios in which users render frames again or delete jobs, while nodes are off, restart or cannot reach each other."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from mesh.model.ids import JobId
from mesh.sched.config import SchedConfig
from mesh.sched.events import DeleteJob, RerenderFrames
from mesh.sched.notifications import AuditDiffers, JobKnown
from mesh.wire.gossip import EngineBuild
from tools.sim.farm import LIMIT, Farm, begin, farm, manifest, settle
from tools.sim.log import Log

Figures = dict[str, float]
_AUDITED = EngineBuild("builtin", "1")


def rerender(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Each side of a partition asks for overlapping frames of a finished job, while one node is off. Exactly those frames are
    rendered again, no audit objects, and a restart of every node changes nothing."""
    config = SchedConfig(audit_share=0.0)  # so that every unit that starts is work on the job
    sim_farm = farm(seed, nodes, config=config, log=log, check_every=check_every)
    rng = sim_farm.simulation.rng("story")
    begin(sim_farm)
    job_manifest = manifest(frames=10, buckets=4, has_last_step=rng.random() < 0.5)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    _run(sim_farm, 2.0)
    off, *on = rng.sample(range(nodes), nodes)
    sim_farm.kill(off)
    sim_farm.partition([[off, *on[:2]], on[2:]])
    sim_farm.world.started.clear()
    sim_farm.simulation.deliver(sim_farm.hosts[on[0]], RerenderFrames(job, "5-7"))
    sim_farm.simulation.deliver(sim_farm.hosts[on[-1]], RerenderFrames(job, "7-8"))
    _run(sim_farm, rng.uniform(0.0, 8.0))
    sim_farm.heal()
    sim_farm.boot(off)
    settle(sim_farm, job, 20.0)
    again = {unit.frame for _, _, unit in sim_farm.world.started}
    assert again == {5, 6, 7, 8}, f"frames {sorted(again)} were rendered again"
    sim_farm.world.started.clear()
    _restart_all(sim_farm)
    assert not sim_farm.world.started, "a restart made frames missing again"
    for index in range(nodes):
        views = sim_farm.scheduler(index).views
        assert len(views.rerenders(job)) == 2, f"node {index} lost a request"
        assert sim_farm.knows_finished(index, job) or not views.is_keeper(job), sim_farm.explain(job)
        replaced = [
            result for result in views.results(job, 0)[1] if result.unit.frame in again and not result.epoch
        ]
        assert not replaced, f"node {index} still offers a replaced result"
    sim_farm.check_results(job, job_manifest)
    return {"frames": len(again)}


def rerender_running(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """All frames are asked for again while the job is rendered and audited. Each is started after the request, and no node is
    suspected of an incorrect result."""
    sim_farm = farm(seed, nodes, engines=lambda _: (_AUDITED,), log=log, check_every=check_every)
    rng = sim_farm.simulation.rng("story")
    begin(sim_farm)
    job_manifest = manifest(frames=2 * nodes, buckets=16, engine=_AUDITED, has_last_step=rng.random() < 0.5)
    job = sim_farm.submit(0, job_manifest)
    _run(sim_farm, rng.uniform(0.3, 1.5))
    sim_farm.world.started.clear()
    sim_farm.simulation.deliver(sim_farm.hosts[rng.randrange(nodes)], RerenderFrames(job, f"1-{2 * nodes}"))
    _run(sim_farm, 1.0)
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    stale = set(job_manifest.frames) - {unit.frame for _, _, unit in sim_farm.world.started}
    assert not stale, f"frames {sorted(stale)} were started before the request, and kept"
    assert not sim_farm.notifications(AuditDiffers), "a rerender looked like an incorrect result"
    return {"seconds": seconds}


def rerender_mixed(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The submitter and all keepers of a finished job run 0.1.0, and are never sent the request. Newer nodes render the frame
    again without them, and the list of keepers comes to rest."""
    config = SchedConfig(keepers=3, audit_share=0.0)
    sim_farm = farm(seed, nodes, config=config, log=log, check_every=check_every)
    old = range(nodes - 2)
    for index in old:
        sim_farm.infos[index] = replace(sim_farm.infos[index], features=0)
        sim_farm.boot(index)
    _run(sim_farm, 1.0)
    job = sim_farm.submit(0, manifest(frames=6, buckets=32, has_last_step=seed % 2 == 1))
    sim_farm.run_until_done(job, LIMIT)
    for index in (nodes - 2, nodes - 1):
        sim_farm.boot(index)
    _run(sim_farm, 2.0)
    sim_farm.world.started.clear()
    sim_farm.simulation.deliver(sim_farm.hosts[-1], RerenderFrames(job, "3"))
    _run(sim_farm, 15.0)
    assert any(sim_farm.knows_finished(index, job) for index in (nodes - 2, nodes - 1)), sim_farm.explain(job)
    assert {unit.frame for _, _, unit in sim_farm.world.started} == {3}
    assert not any(index in old for _, index, _ in sim_farm.world.started), "a node of 0.1.0 took part"
    edits = sim_farm.scheduler(nodes - 1).views.edits(job)
    _run(sim_farm, 10.0)
    assert sim_farm.scheduler(nodes - 1).views.edits(job) == edits, "the keepers keep changing"
    return {"units": len(sim_farm.world.started)}


def delete(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A running job is deleted while two nodes are off. They return after all others have restarted. The job leaves every
    node and every disk, and never returns to a node that had dropped it."""
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    rng = sim_farm.simulation.rng("story")
    begin(sim_farm)
    job = sim_farm.submit(0, manifest(frames=40 * nodes, buckets=16, has_last_step=rng.random() < 0.5))
    other = sim_farm.submit(1, manifest("other", frames=nodes, buckets=4))
    _run(sim_farm, rng.uniform(0.5, 3.0))
    order = rng.sample(range(nodes), nodes)
    off, on = order[:2], order[2:]
    for index in off:
        sim_farm.kill(index)
    sim_farm.simulation.deliver(sim_farm.hosts[on[0]], DeleteJob(job))
    _run(sim_farm, 2.0)
    assert not _holders(sim_farm, job), f"nodes {_holders(sim_farm, job)} still have the job"
    _restart_all(sim_farm)
    sim_farm.events.clear()
    for index in off:
        sim_farm.boot(index)
    _run(sim_farm, 10.0)
    assert not _holders(sim_farm, job), f"nodes {_holders(sim_farm, job)} have the deleted job"
    back = [
        observer
        for _, observer, event in sim_farm.events
        if isinstance(event, JobKnown) and event.job == job and observer in on
    ]
    assert not back, f"the deleted job came back to nodes {back}"
    for host in sim_farm.hosts:
        kept = [key for owner, key in sim_farm.world.disk(host).records if owner == job]
        assert kept == [("ended",)], f"{host.place.name} keeps {kept}"
    return {"seconds": sim_farm.run_until_done(other, LIMIT)}


def _run(sim_farm: Farm, seconds: float) -> None:
    sim_farm.simulation.run(sim_farm.simulation.now + seconds)


def _restart_all(sim_farm: Farm) -> None:
    for index in [host.place.index for host in sim_farm.hosts if host.running]:
        sim_farm.kill(index)
        sim_farm.boot(index)
    _run(sim_farm, 6.0)


def _holders(sim_farm: Farm, job: JobId) -> list[int]:
    running = (host.place.index for host in sim_farm.hosts if host.running)
    return [index for index in running if job in sim_farm.scheduler(index).views.jobs()]


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-rerender": (5, rerender),
    "farm-rerender-running": (4, rerender_running),
    "farm-rerender-mixed": (5, rerender_mixed),
    "farm-delete": (5, delete),
}
"""By name: the default number of nodes, and the scenario."""
