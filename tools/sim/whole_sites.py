"""Scenarios with complete nodes at three sites. A site is cut off, the submitter dies during the scene's
transfer, or a relay between routers dies."""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from functools import partial

from mesh.blocks.recipe import BlockRef
from mesh.gossip.events import MemberDown
from mesh.model.ids import Digest
from mesh.sched.notifications import JobDurable
from tools.sim.farm import manifest
from tools.sim.host import place
from tools.sim.log import Log
from tools.sim.routers import put_routers
from tools.sim.whole import WholeMesh, whole
from tools.sim.whole_scenarios import LIMIT, Figures, start_all

SITES = ("paris", "berlin", "rome")


def _three_sites(
    seed: int, nodes: int, log: Log | None, check_every: int, bucket_seconds: float
) -> WholeMesh:
    cast = [place(index, SITES[index % 3]) for index in range(nodes)]
    mesh = whole(seed, nodes, bucket_seconds=bucket_seconds, log=log, check_every=check_every, cast=cast)
    mesh.simulation.network.site_delay = 0.1
    start_all(mesh, nodes)
    return mesh


def _sites_at_work(mesh: WholeMesh, since: float) -> set[str]:
    return {mesh.hosts[index].place.site for at, index, _ in mesh.world.started if at >= since}


def submitter_dies(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The submitter dies once the job is durable, before the whole scene has left its site.

    The other sites fetch the rest from its neighbours, and render.
    """
    mesh = _three_sites(seed, nodes, log, check_every, 12.0)
    simulation, job_manifest = mesh.simulation, manifest(frames=4 * nodes, buckets=1)
    blocks = [Digest(hashlib.sha256(b"block %d" % number).digest()) for number in range(200)]
    mesh.world.recipes[job_manifest.scene_root] = tuple(BlockRef(block, 0, 1 << 16) for block in blocks)
    mesh.world.disk(mesh.hosts[0]).blobs.update(dict.fromkeys(blocks))
    far = [mesh.world.disk(host) for host in mesh.hosts if host.place.site != SITES[0]]
    notified: set[type] = set()
    simulation.on_notify.append(lambda _host, event, _now: notified.add(type(event)))

    def crossed() -> float:
        return sum(any(block in disk.blobs for disk in far) for block in blocks) / len(blocks)

    job, began = mesh.submit(0, job_manifest), simulation.now
    while JobDurable not in notified or not crossed():
        assert simulation.now < began + 30.0, "the job is not durable, or no block has reached another site"
        simulation.run(simulation.now + 0.01)
    share = crossed()
    assert share < 0.9, f"{share:.0%} of the scene has crossed already: make it larger"
    simulation.kill(0)
    mesh.run_until(
        lambda: all(block in disk.blobs for disk in far for block in blocks),
        45.0,
        "a site is cut off from the scene",
    )
    stalled = simulation.now - began
    mesh.run_until(lambda: bool(mesh.done_on(job)), LIMIT, "the job is not done")
    mesh.check_results(job, job_manifest)
    assert _sites_at_work(mesh, began) == set(SITES), "a site has not rendered"
    return {"crossed": share, "scene": stalled}


def cut_off(
    seed: int, nodes: int, log: Log | None, check_every: int, *, seconds: float, returns: bool = True
) -> Figures:
    """A site is cut off for `seconds`, during a job that takes 1.5 times as long.

    All sites keep working, and no node is declared dead. The job finishes whether or not the site
    returns.
    """
    mesh = _three_sites(seed, nodes, log, check_every, seconds / 20)
    simulation, job_manifest = mesh.simulation, manifest(frames=15 * nodes, buckets=2)
    job = mesh.submit(0, job_manifest)
    mesh.run_until(lambda: _sites_at_work(mesh, 0.0) == set(SITES), 30.0, "a site does not render")
    inside = range(1, nodes, 3)
    simulation.network.partition([[], inside])
    simulation.run(simulation.now + seconds)
    assert _sites_at_work(mesh, simulation.now - seconds / 4) == set(SITES), "a site has stopped rendering"
    assert not mesh.done_on(job), "the job is over already: make it longer"
    if returns:
        simulation.network.heal()
    mesh.run_until(lambda: 0 in mesh.done_on(job), 3 * seconds, "the job is not done")
    mesh.check_results(job, job_manifest)
    assert not mesh.downs, "a node was reported as down while its site was unreachable"
    return {"redone": mesh.world.rendered / (30 * nodes) - 1}


def behind_routers(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Only Paris can be dialled, and only one node in Berlin can dial out. All nodes render a job from
    Rome.

    They continue when the relay between Rome and Berlin dies.
    """
    cast = [place(index, SITES[index % 3]) for index in range(nodes)]
    mesh = whole(seed, nodes, bucket_seconds=4.0, log=log, check_every=check_every, cast=cast)
    simulation, paris = mesh.simulation, range(0, nodes, 3)
    simulation.network.site_delay = 0.1
    put_routers(mesh, closed=set(range(nodes)).difference(paris), walled_in=set(range(4, nodes, 3)))
    start_all(mesh, nodes)
    rome, far_end = mesh.hosts[2], mesh.hosts[4]
    mesh.run_until(
        lambda: simulation.find_route(rome, far_end) is not None,
        60.0,
        "no route reaches the node that cannot dial out",
    )

    def at_work(since: float) -> set[int]:
        return {index for at, index, _ in mesh.world.started if at >= since}

    job_manifest = manifest(frames=20 * nodes, buckets=1)
    job = mesh.submit(2, job_manifest)
    mesh.run_until(lambda: len(at_work(0.0)) == nodes, 30.0, "a node does not render")
    relay = next(index for index in simulation.find_route(rome, far_end) or () if index in paris)
    simulation.kill(relay)
    killed = simulation.now
    mesh.run_until(lambda: 2 in mesh.done_on(job), LIMIT, "the job is not done")
    mesh.check_results(job, job_manifest)
    assert at_work(killed + 30.0) == set(mesh.running()), "a node has stopped rendering"
    dead = {news.node for _, _, news in mesh.downs if isinstance(news, MemberDown)}
    assert dead == {cast[relay].node}, "the nodes that were declared dead are not exactly the killed relay"
    return {"seconds": simulation.now - killed}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "mesh-submitter-dies": (7, submitter_dies),
    "mesh-behind-routers": (9, behind_routers),
    "mesh-cut-for-a-minute": (6, partial(cut_off, seconds=60.0)),
    "mesh-cut-for-an-hour": (6, partial(cut_off, seconds=3900.0)),
    "mesh-cut-for-good": (6, partial(cut_off, seconds=60.0, returns=False)),
}
"""By name: the default number of nodes, and the scenario."""
