"""Scenarios with a site behind a slow link.

The site joins a job only if the scene can arrive in time to help. Otherwise the transfer stops, to spare the link.
"""

from __future__ import annotations

from collections.abc import Callable

from mesh.model.ids import JobId
from mesh.model.manifest import Manifest
from mesh.model.policy import JobPolicy
from tools.sim.farm import LIMIT, Farm, begin, farm, finish_and_check, manifest
from tools.sim.log import Log

Figures = dict[str, float]
NEAR = 4
"""The number of nodes at the submitter's site. Alone, they would render the job in `JOB_SECONDS`."""
JOB_SECONDS = 40


def too_slow(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The transfer would take five times as long as the job. It stops within seconds, and the submitter
    reports why."""
    sim_farm, job, job_manifest = _submitted(seed, nodes, log, check_every, 5 * JOB_SECONDS)
    figures = finish_and_check(sim_farm, job, job_manifest)
    spent = max(sim_farm.world.transfers.spent.values())
    assert spent <= 12.0, f"the link carried the scene for {spent:.0f} s in vain"
    assert _left_out(sim_farm, job) == ["far"]
    return figures | {"link": spent}


def in_time(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The transfer takes half as long as the job, so the far site helps with the rest."""
    sim_farm, job, job_manifest = _submitted(seed, nodes, log, check_every, JOB_SECONDS / 2)
    figures = finish_and_check(sim_farm, job, job_manifest)
    assert figures["seconds"] < 0.85 * JOB_SECONDS, "the far site was of no use"
    assert not _left_out(sim_farm, job)
    return figures


def needed_after_all(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A site is left out, and then all near nodes but one die. The transfer is now worthwhile, and
    resumes."""
    sim_farm, job, job_manifest = _submitted(seed, nodes, log, check_every, 1.5 * JOB_SECONDS)
    sim_farm.simulation.run(sim_farm.simulation.now + 12.0)
    assert _left_out(sim_farm, job) == ["far"]
    for index in range(1, NEAR):
        sim_farm.kill(index)
    sim_farm.simulation.run(sim_farm.simulation.now + 2 * JOB_SECONDS)
    assert any(index >= NEAR for _, index, _ in sim_farm.world.started), "the far site still renders nothing"
    assert not _left_out(sim_farm, job)
    seconds = sim_farm.run_until_done(job, LIMIT)
    sim_farm.check_results(job, job_manifest)
    return {"seconds": seconds}


def crumbs(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A job that must run at another site is too short to be worth a steal from there. It is still stolen and rendered."""
    sim_farm = farm(
        seed,
        nodes,
        bucket_seconds=lambda _host, _job, _frame: 0.004,
        sites=lambda index: f"home{index}",
        log=log,
        check_every=check_every,
    )
    sim_farm.simulation.network.site_delay = 0.045
    begin(sim_farm)
    job_manifest = manifest(frames=3, buckets=16)
    job = sim_farm.submit(0, job_manifest, JobPolicy(site=f"home{1 + seed % (nodes - 1)}"))
    seconds = sim_farm.run_until_done(job, 10.0)
    sim_farm.check_results(job, job_manifest)
    return {"seconds": seconds}


def _submitted(
    seed: int, nodes: int, log: Log | None, check_every: int, transfer: float
) -> tuple[Farm, JobId, Manifest]:
    """Start a farm and submit a job whose scene needs `transfer` seconds to reach the far site."""
    sim_farm = farm(
        seed,
        nodes,
        bucket_seconds=lambda _host, _job, _frame: 2.0,
        sites=lambda index: "near" if index < NEAR else "far",
        log=log,
        check_every=check_every,
    )
    sim_farm.world.steps = 1
    begin(sim_farm)
    job_manifest = manifest(frames=NEAR * JOB_SECONDS // 2, buckets=1)
    sim_farm.world.transfers.slow = {
        (index, job_manifest.scene_root): transfer for index in range(NEAR, nodes)
    }
    return sim_farm, sim_farm.submit(0, job_manifest), job_manifest


def _left_out(sim_farm: Farm, job: JobId) -> list[str]:
    view = sim_farm.scheduler(0).views.job(job)
    assert view is not None
    return [site for site, _ in view.too_far]


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-link-too-slow": (10, too_slow),
    "farm-link-in-time": (10, in_time),
    "farm-link-crumbs": (5, crumbs),
    "farm-link-needed": (10, needed_after_all),
}
"""By name: the default number of nodes, and the scenario."""
