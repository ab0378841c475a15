"""Scenarios with small disks, and with disks that lose their blobs while the node's records survive."""

from __future__ import annotations

from collections.abc import Callable

from mesh.sched.notifications import PixelsLost
from tools.sim.farm import LIMIT, farm, manifest, settle
from tools.sim.farm_scenarios import Figures
from tools.sim.log import Log
from tools.sim.small_disks import small


def lost(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The submitter, which holds most replicas, and other nodes restart without their blobs.

    Results are replicated again, and those that both holders have lost are rendered again.
    """
    sim_farm = farm(seed, nodes, log=log, check_every=check_every)
    sim_farm.start_all()
    sim_farm.simulation.run(1.0)
    job_manifest = manifest(frames=12 * nodes, buckets=16)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.simulation.run(5.0)
    for index in range(nodes // 2):
        sim_farm.kill(index)
        sim_farm.world.disk(sim_farm.hosts[index]).blobs.clear()
        sim_farm.simulation.at(6.0, lambda index=index: sim_farm.boot(index))  # type: ignore[misc]
    sim_farm.simulation.run(7.0)
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.simulation.run(sim_farm.simulation.now + 15.0)
    assert sim_farm.notifications(PixelsLost), "no node reported the lost results"
    # Some losses may be discovered only after the last frame was rendered, which reopens the job.
    sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    settle(sim_farm, job)
    return {"redone": sim_farm.world.rendered / (192 * nodes) - 1}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "disk-lost": (6, lost),
    "disk-small": (4, small),
}
"""By name: the default number of nodes, and the scenario."""
