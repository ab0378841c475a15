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
    made = farm(seed, nodes, config=config, log=log, check_every=check_every)
    rng = made.simulation.rng("story")
    begin(made)
    of = manifest(frames=10, buckets=4, has_last_step=rng.random() < 0.5)
    job = made.submit(0, of)
    made.run_until_done(job, LIMIT)
    _run(made, 2.0)
    off, *on = rng.sample(range(nodes), nodes)
    made.kill(off)
    made.partition([[off, *on[:2]], on[2:]])
    made.world.started.clear()
    made.simulation.deliver(made.hosts[on[0]], RerenderFrames(job, "5-7"))
    made.simulation.deliver(made.hosts[on[-1]], RerenderFrames(job, "7-8"))
    _run(made, rng.uniform(0.0, 8.0))
    made.heal()
    made.boot(off)
    settle(made, job, 20.0)
    again = {unit.frame for _, _, unit in made.world.started}
    assert again == {5, 6, 7, 8}, f"frames {sorted(again)} were rendered again"
    made.world.started.clear()
    _restart_all(made)
    assert not made.world.started, "a restart made frames missing again"
    for index in range(nodes):
        views = made.scheduler(index).views
        assert len(views.rerenders(job)) == 2, f"node {index} lost a request"
        assert made.knows_finished(index, job) or not views.keeps(job), made.explain(job)
        replaced = [one for one in views.results(job, 0)[1] if one.unit.frame in again and not one.epoch]
        assert not replaced, f"node {index} still offers a replaced result"
    made.check_results(job, of)
    return {"frames": len(again)}


def rerender_running(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """All frames are asked for again while the job is rendered and audited. Each is started after the request, and no node is
    suspected of an incorrect result."""
    made = farm(seed, nodes, engines=lambda _: (_AUDITED,), log=log, check_every=check_every)
    rng = made.simulation.rng("story")
    begin(made)
    of = manifest(frames=2 * nodes, buckets=16, engine=_AUDITED, has_last_step=rng.random() < 0.5)
    job = made.submit(0, of)
    _run(made, rng.uniform(0.3, 1.5))
    made.world.started.clear()
    made.simulation.deliver(made.hosts[rng.randrange(nodes)], RerenderFrames(job, f"1-{2 * nodes}"))
    _run(made, 1.0)
    seconds = made.run_until_done(job, LIMIT)
    made.check_results(job, of)
    stale = set(of.frames) - {unit.frame for _, _, unit in made.world.started}
    assert not stale, f"frames {sorted(stale)} were started before the request, and kept"
    assert not made.told(AuditDiffers), "a rerender looked like an incorrect result"
    return {"seconds": seconds}


def rerender_mixed(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The submitter and all keepers of a finished job run 0.1.0, and are never sent the request. Newer nodes render the frame
    again without them, and the list of keepers comes to rest."""
    config = SchedConfig(keepers=3, audit_share=0.0)
    made = farm(seed, nodes, config=config, log=log, check_every=check_every)
    old = range(nodes - 2)
    for index in old:
        made.infos[index] = replace(made.infos[index], features=0)
        made.boot(index)
    _run(made, 1.0)
    job = made.submit(0, manifest(frames=6, buckets=32, has_last_step=seed % 2 == 1))
    made.run_until_done(job, LIMIT)
    for index in (nodes - 2, nodes - 1):
        made.boot(index)
    _run(made, 2.0)
    made.world.started.clear()
    made.simulation.deliver(made.hosts[-1], RerenderFrames(job, "3"))
    _run(made, 15.0)
    assert any(made.knows_finished(index, job) for index in (nodes - 2, nodes - 1)), made.explain(job)
    assert {unit.frame for _, _, unit in made.world.started} == {3}
    assert not any(index in old for _, index, _ in made.world.started), "a node of 0.1.0 took part"
    edits = made.scheduler(nodes - 1).views.edits(job)
    _run(made, 10.0)
    assert made.scheduler(nodes - 1).views.edits(job) == edits, "the keepers keep changing"
    return {"units": len(made.world.started)}


def delete(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A running job is deleted while two nodes are off. They return after all others have restarted. The job leaves every
    node and every disk, and never returns to a node that had dropped it."""
    made = farm(seed, nodes, log=log, check_every=check_every)
    rng = made.simulation.rng("story")
    begin(made)
    job = made.submit(0, manifest(frames=40 * nodes, buckets=16, has_last_step=rng.random() < 0.5))
    other = made.submit(1, manifest("other", frames=nodes, buckets=4))
    _run(made, rng.uniform(0.5, 3.0))
    order = rng.sample(range(nodes), nodes)
    off, on = order[:2], order[2:]
    for index in off:
        made.kill(index)
    made.simulation.deliver(made.hosts[on[0]], DeleteJob(job))
    _run(made, 2.0)
    assert not _holders(made, job), f"nodes {_holders(made, job)} still have the job"
    _restart_all(made)
    made.events.clear()
    for index in off:
        made.boot(index)
    _run(made, 10.0)
    assert not _holders(made, job), f"nodes {_holders(made, job)} have the deleted job"
    back = [
        who for _, who, told in made.events if isinstance(told, JobKnown) and told.job == job and who in on
    ]
    assert not back, f"the deleted job came back to nodes {back}"
    for host in made.hosts:
        kept = [key for of, key in made.world.disk(host).records if of == job]
        assert kept == [("ended",)], f"{host.place.name} keeps {kept}"
    return {"seconds": made.run_until_done(other, LIMIT)}


def _run(made: Farm, seconds: float) -> None:
    made.simulation.run(made.simulation.now + seconds)


def _restart_all(made: Farm) -> None:
    for index in [host.place.index for host in made.hosts if host.running]:
        made.kill(index)
        made.boot(index)
    _run(made, 6.0)


def _holders(made: Farm, job: JobId) -> list[int]:
    running = (host.place.index for host in made.hosts if host.running)
    return [index for index in running if job in made.scheduler(index).views.jobs()]


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-rerender": (5, rerender),
    "farm-rerender-running": (4, rerender_running),
    "farm-rerender-mixed": (5, rerender_mixed),
    "farm-delete": (5, delete),
}
"""By name: the default number of nodes, and the scenario."""
