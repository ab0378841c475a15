"""Scenarios in which a malicious or faulty node publishes incorrect results, or accuses others falsely."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING

from mesh.engines.options import pack
from mesh.engines.rounding.options import Options
from mesh.model.ids import Digest, JobId
from mesh.model.manifest import Manifest
from mesh.model.units import Unit
from mesh.sched.config import SchedConfig
from mesh.sched.events import EditJobRegister
from mesh.sched.notifications import AuditDiffers, NodeConvicted, SelfConvicted
from mesh.wire.gossip import EngineBuild
from mesh.wire.jobs import EditName, Participation
from mesh.wire.ledger import Entry, ResultFact
from tools.sim.farm import LIMIT, Farm, farm, manifest
from tools.sim.farm_scenarios import Figures
from tools.sim.log import Log

if TYPE_CHECKING:
    from tools.sim.inexact import NoisePictures

ENGINE = EngineBuild("builtin", "1")
"""A bit-exact engine. Audits need one if they are to compare digests instead of pixels."""
INEXACT_ENGINE = EngineBuild("rounding", "1")


def _farm(seed: int, nodes: int, log: Log | None, check_every: int, engine: EngineBuild = ENGINE) -> Farm:
    sim_farm = farm(seed, nodes, engines=lambda _: (engine,), log=log, check_every=check_every)
    sim_farm.start_all()
    sim_farm.simulation.run(1.0)
    return sim_farm


def _caught(sim_farm: Farm, liar: int) -> float:
    """Assert that only the liar was banned and that it knows. Return when the ban was first reported."""
    bans = sim_farm.notifications(NodeConvicted)
    assert bans, "the liar was not caught"
    names = {event.node for _, _, event in bans if isinstance(event, NodeConvicted)}
    assert names == {sim_farm.node(liar)}, "an honest node was banned"
    assert {host for _, host, _ in sim_farm.notifications(SelfConvicted)} == {liar}, (
        "the liar, and only the liar, must report that it is banned"
    )
    return min(at for at, _, _ in bans)


def liar(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node whose results are all incorrect is banned, and other nodes render its work again."""
    sim_farm = _farm(seed, nodes, log, check_every)
    bad = nodes - 1
    sim_farm.world.lies = lambda host, _unit: host == bad
    job_manifest = manifest(frames=30 * nodes, buckets=16, engine=ENGINE)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    at = _caught(sim_farm, bad)
    sim_farm.check_results(job, job_manifest)
    started = [when for when, host, _ in sim_farm.world.started if host == bad]
    assert max(started) <= at + 5.0, "the liar still got work after its ban"
    view = sim_farm.scheduler(0).views.job(job)
    assert view is not None
    assert view.distrusted == (sim_farm.node(bad),)
    return {"caught": at - 1.0, "checked": view.checked / view.buckets_total}


def fickle(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node with faulty memory corrupts only every third frame. It is still banned."""
    sim_farm = _farm(seed, nodes, log, check_every)
    bad = nodes - 1
    sim_farm.world.lies = lambda host, unit: host == bad and unit.frame % 3 == 0
    job_manifest = manifest(frames=60 * nodes, buckets=16, engine=ENGINE)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    at = _caught(sim_farm, bad)
    sim_farm.check_results(job, job_manifest)
    return {"caught": at - 1.0}


def honest(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """If all nodes are honest, none is accused, and audits stay within their budget."""
    sim_farm = _farm(seed, nodes, log, check_every)
    job_manifest = manifest(frames=40 * nodes, buckets=16, engine=ENGINE)
    return {"checked": _nobody_accused(sim_farm, job_manifest)}


def _nobody_accused(sim_farm: Farm, job_manifest: Manifest) -> float:
    """Run a job, assert that no audit found a difference, and return the share of it that was audited."""
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    sim_farm.simulation.run(sim_farm.simulation.now + 10.0)
    view = sim_farm.scheduler(0).views.job(job)
    assert view is not None
    assert not sim_farm.notifications(AuditDiffers)
    share = view.checked / view.buckets_total
    assert 0.005 < share < 0.022, f"{share:.1%} of the work was done twice"
    return share


def _inexact_farm(seed: int, nodes: int, log: Log | None, check_every: int) -> tuple[Farm, NoisePictures]:
    import numpy as np  # only scenarios with real pixels pay these 10 MB

    from tools.sim.inexact import NoisePictures

    sim_farm = _farm(seed, nodes, log, check_every, INEXACT_ENGINE)
    sim_farm.world.pictures = pictures = NoisePictures(np.random.default_rng(seed))
    return sim_farm, pictures


def _inexact_job(frames: int) -> Manifest:
    job_manifest = manifest(frames=frames, buckets=16, engine=INEXACT_ENGINE)
    small = replace(job_manifest.picture, width=16 * 8, height=8, bucket=8)
    return replace(job_manifest, picture=small, options=pack(Options(samples=8)))


def inexact_honest(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The engine is not bit-exact. Audits accuse no node for that, and stay within their budget."""
    sim_farm, pictures = _inexact_farm(seed, nodes, log, check_every)
    share = _nobody_accused(sim_farm, _inexact_job(40 * nodes))
    assert pictures.forgiven, "no audit found a difference within the tolerance"
    return {"checked": share, "forgiven": pictures.forgiven}


def inexact_lazy(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node renders half the samples with an engine that is not bit-exact. Only that node is banned."""
    sim_farm, pictures = _inexact_farm(seed, nodes, log, check_every)
    bad = nodes - 1
    sim_farm.world.lies = lambda host, _unit: host == bad
    job_manifest = _inexact_job(30 * nodes)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    at = _caught(sim_farm, bad)
    sim_farm.check_results(job, job_manifest)
    return {"caught": at - 1.0, "forgiven": pictures.forgiven}


def false_witness(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node with incorrect audits accuses the others. They outvote it, and no honest node is banned."""
    sim_farm = _farm(seed, nodes, log, check_every)
    bad = nodes - 1
    # Its whole frames are correct. Only single buckets, which it renders for audits, are incorrect.
    sim_farm.world.lies = lambda host, unit: (
        host == bad and unit == Unit(unit.frame, unit.start, unit.start + 1)
    )
    job_manifest = manifest(frames=40 * nodes, buckets=16, engine=ENGINE)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.simulation.run(sim_farm.simulation.now + 10.0)
    accused = {
        event.renderer
        for _, _, event in sim_farm.notifications(AuditDiffers)
        if isinstance(event, AuditDiffers)
    }
    assert accused, "the false witness accused no node"
    convicted = {
        event.node
        for _, _, event in sim_farm.notifications(NodeConvicted)
        if isinstance(event, NodeConvicted)
    }
    assert convicted <= {sim_farm.node(bad)}, "an honest node was banned"
    return {"accused": len(accused)}


def outcast(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A ban from one job applies to all jobs, although only a few nodes keep that job's ledger.

    The ban survives a restart of every node. When the first job's submitter lifts it, all nodes do.
    """
    sim_farm = farm(
        seed,
        nodes,
        config=SchedConfig(keepers=4),
        engines=lambda _: (ENGINE,),
        log=log,
        check_every=check_every,
    )
    sim_farm.start_all()
    sim_farm.simulation.run(1.0)
    bad = nodes - 1
    sim_farm.world.lies = lambda host, _unit: host == bad

    def renders(name: str, submitter: int) -> JobId | None:
        """Run a job. Return its id if the liar got any of its work, and None otherwise."""
        began = sim_farm.simulation.now
        job_manifest = manifest(name, frames=30 * nodes, buckets=16, engine=ENGINE, submitted_ms=len(name))
        job = sim_farm.submit(submitter, job_manifest)
        sim_farm.run_until_done(job, LIMIT)
        sim_farm.check_results(job, job_manifest)
        return job if any(host == bad and at > began for at, host, _ in sim_farm.world.started) else None

    first = renders("first", 0)
    _caught(sim_farm, bad)
    assert first is not None, "the liar got no work of the first job"
    assert not renders("second", 1), "the liar got work of another job"
    sim_farm.simulation.run(sim_farm.simulation.now + 6.0)
    for host in range(nodes):
        sim_farm.kill(host)
    for host in range(nodes):
        sim_farm.boot(host)
    sim_farm.simulation.run(sim_farm.simulation.now + 0.01)  # too short for peers to send them the ban
    for host in range(nodes):
        assert sim_farm.scheduler(host).bans.bans_in_force(sim_farm.node(bad)), (
            "the ban did not survive a restart"
        )
    sim_farm.simulation.run(sim_farm.simulation.now + 2.0)
    assert not renders("third", 2), "the liar got work after the restart"
    sim_farm.world.lies = lambda _host, _unit: False
    lift_ban = EditJobRegister(first, EditName.EXCLUDED, sim_farm.node(bad), Participation.INCLUDED.value)
    sim_farm.simulation.deliver(sim_farm.hosts[0], lift_ban)
    sim_farm.simulation.run(sim_farm.simulation.now + 2.0)
    assert renders("fourth", 3), "the node gets no work although its ban was lifted"
    for host in range(nodes):
        assert not sim_farm.scheduler(host).bans.bans_in_force(sim_farm.node(bad))
    assert len({sim_farm.scheduler(host).bans.checksum() for host in range(nodes)}) == 1
    return {"nodes": nodes}


def usurper(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """After the job is done, a node publishes incorrect results for three frames that others rendered.

    It is banned, and the job still has the correct results.
    """
    sim_farm = _farm(seed, nodes, log, check_every)
    bad = nodes - 1
    job_manifest = manifest(frames=40 * nodes, buckets=1, engine=ENGINE)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.simulation.run(sim_farm.simulation.now + 5.0)
    began = sim_farm.simulation.now
    machine = sim_farm.scheduler(bad)
    _, results = machine.views.results(job, 0, 10**9)
    for result in [result for result in results if result.renderer != sim_farm.node(bad)][:3]:
        incorrect = Digest(bytes(reversed(result.pixels)))
        sim_farm.world.disk(sim_farm.hosts[bad]).blobs[incorrect] = None
        fact = ResultFact(result.unit, incorrect, result.size, result.seconds)
        machine._components.recorder.append(machine._core.jobs[job], Entry(result=fact))
    machine._core.touch(machine._core.jobs[job])
    sim_farm.simulation.deliver(sim_farm.hosts[bad], sim_farm.capacity(bad))
    sim_farm.simulation.run(began + 20.0)
    at = _caught(sim_farm, bad)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    return {"caught": at - began}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "audit-liar": (5, liar),
    "audit-fickle": (6, fickle),
    "audit-honest": (5, honest),
    "audit-inexact-honest": (5, inexact_honest),
    "audit-inexact-lazy": (5, inexact_lazy),
    "audit-false-witness": (5, false_witness),
    "audit-outcast": (10, outcast),
    "audit-usurper": (5, usurper),
}
"""By name: the default number of nodes, and the scenario."""
