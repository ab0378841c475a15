"""Scenarios with a hostile member. Its messages may waste the others' time while it is present, but no
more."""

from __future__ import annotations

import random
from collections.abc import Callable
from functools import partial

from mesh.model.ids import JobId, NodeId
from mesh.model.policy import JobPolicy
from mesh.node.machines.core import NodeCore
from mesh.sched.events import EditJobRegister, RetryJob, SubmitJob
from mesh.sched.notifications import EntryRefused, FrameGivenUp, LogContradicted, PixelsLost, UnitFailed
from mesh.sched.rights import AllowAll
from mesh.wire.codec import job_id
from mesh.wire.jobs import EditName
from tools.sim.disks import Disk
from tools.sim.farm import manifest
from tools.sim.forging import ForgingNode
from tools.sim.host import Host, Place
from tools.sim.hostile import FuzzCoverage, HostileNode, StartFuzzing, Witness
from tools.sim.log import Log
from tools.sim.members import SimMember
from tools.sim.whole import WholeMesh, WholeNode, whole
from tools.sim.whole_scenarios import LIMIT, start_all

Figures = dict[str, float]
SECONDS = 10.0
"""How long the hostile node sends fuzzed messages, at a hundred a second."""
PRIORITY = 7
TIMES = 3


def hostile(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The last node sends fuzzed messages while the others render a job.

    After it is killed, the job finishes, and the admin's edits win on every job.
    """
    reached = FuzzCoverage()
    members = [SimMember(index) for index in range(nodes)]
    enemy = members[-1]

    def wrap_core(at: Place, core: NodeCore, disk: Disk) -> WholeNode:
        if at.index != enemy.index:
            return Witness(core, disk, enemy, reached)
        return HostileNode(core, disk, enemy, members[:-1], random.Random(f"{seed}/mischief"))

    mesh = whole(
        seed,
        nodes,
        log=log,
        check_every=check_every,
        cast=[member.place for member in members],
        rights=lambda at: members[at.index].rights,
        node=wrap_core,
    )
    start_all(mesh, nodes)
    job = _submit(mesh, members[1])
    mesh.simulation.run(mesh.simulation.now + 1.0)
    mesh.simulation.deliver(mesh.hosts[enemy.index], StartFuzzing())
    mesh.simulation.run(mesh.simulation.now + SECONDS)
    mesh.simulation.kill(enemy.index)
    _override_as_admin(mesh, job)
    mesh.run_until(lambda: bool(mesh.done_on(job)), LIMIT, "the job is not done")
    figures = {f"message {name}": float(count) for name, count in sorted(reached.messages.items())}
    figures |= {f"register {name}": float(count) for name, count in sorted(reached.registers.items())}
    return {"seconds": mesh.simulation.now, **figures}


def forger(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The last node forges entries in the others' names, which state that frames failed and results were
    lost.

    None is accepted, only the forger is blamed, and the jobs finish normally.
    """

    def wrap_core(at: Place, core: NodeCore, disk: Disk) -> WholeNode:
        if at.index != nodes - 1:
            return WholeNode(core, disk)
        others = [host.place.node for host in mesh.hosts if host.place is not at]
        return ForgingNode(core, disk, at.node, others, AllowAll(at.node), random.Random(f"{seed}/forger"))

    mesh = whole(seed, nodes, log=log, check_every=check_every, node=wrap_core)
    named: list[NodeId] = []

    def watch(_host: Host, event: object, _now: float) -> None:
        assert not isinstance(event, FrameGivenUp | UnitFailed | PixelsLost | LogContradicted), event
        if isinstance(event, EntryRefused):
            named.append(event.sender)

    mesh.simulation.on_notify.append(watch)
    start_all(mesh, nodes)
    manifests = [manifest(name, frames=20, buckets=8) for name in ("one", "other")]
    jobs = [mesh.submit(index, job_manifest) for index, job_manifest in enumerate(manifests)]
    for job, job_manifest in zip(jobs, manifests, strict=True):
        mesh.run_until(partial(_done, mesh, job), LIMIT, "a job is not done")
        mesh.check_results(job, job_manifest)
    mesh.simulation.run(mesh.simulation.now + 5.0)
    assert set(named) <= {mesh.hosts[-1].place.node}, "an honest node was blamed for a forged entry"
    return {"seconds": mesh.simulation.now, "refused": len(named)}


def _done(mesh: WholeMesh, job: JobId) -> bool:
    return bool(mesh.done_on(job))


def _submit(mesh: WholeMesh, by: SimMember) -> JobId:
    job_manifest = manifest(frames=24, buckets=8)
    job, policy = job_id(job_manifest), JobPolicy()
    host = mesh.hosts[by.index]
    mesh.world.disk(host).blobs[job_manifest.scene_root] = None
    signature = by.rights.sign_job(job, policy)
    mesh.simulation.deliver(host, SubmitJob(job, job_manifest, by.node_id, signature, policy))
    return job


def _override_as_admin(mesh: WholeMesh, job: JobId) -> None:
    """Have the admin, node 0, edit every job, and assert that all nodes converge on those edits.

    A hostile edit with a later timestamp may have reached only one node, and spread after the admin's.
    The admin then repeats its edits, for at most `TIMES` rounds in all.
    """
    others = [other for other in mesh.core(0).scheduler.views.jobs() if other != job]

    def agreed() -> bool:
        for index in mesh.running():
            views = mesh.core(index).scheduler.views
            for edited in (job, *others):
                if edited != job and edited in views.tombstones():
                    continue  # the enemy may delete its own jobs
                view = views.job(edited)
                if view is None or view.priority != PRIORITY or views.cancelled(edited) == (edited == job):
                    return False
        return True

    for _ in range(TIMES):
        for edited in (job, *others):
            cancelled = int(edited != job)
            for name, number in (
                (EditName.PRIORITY, PRIORITY),
                (EditName.PAUSED, 0),
                (EditName.CANCELLED, cancelled),
            ):
                mesh.simulation.deliver(mesh.hosts[0], EditJobRegister(edited, name, number=number))
        mesh.simulation.run(mesh.simulation.now + 15.0)
        if agreed():
            break
    assert agreed(), "the admin's edits did not win on every node"
    mesh.simulation.deliver(mesh.hosts[0], RetryJob(job))


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "mesh-forger": (6, forger),
    "mesh-hostile": (4, hostile),
}
