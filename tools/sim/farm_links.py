"""Stories of a site behind a slow link: it takes part in a job where the scene gets there in time, and else the link is spared."""

from __future__ import annotations

from collections.abc import Callable

from mesh.model.ids import JobId
from mesh.model.manifest import Manifest
from mesh.model.policy import JobPolicy
from tools.sim.farm import LIMIT, Farm, begin, farm, manifest, see_through
from tools.sim.log import Log

Figures = dict[str, float]
NEAR = 4
"""Nodes at the submitter's site, which would render the job in `JOB_SECONDS`."""
JOB_SECONDS = 40


def too_slow(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The scene would take five times as long as the job: its transfer ends within seconds, and the submitter can tell why."""
    made, job, of = _submitted(seed, nodes, log, check_every, 5 * JOB_SECONDS)
    figures = see_through(made, job, of)
    spent = max(made.world.transfers.spent.values())
    assert spent <= 12.0, f"the link carried the scene for {spent:.0f} s in vain"
    assert _left_out(made, job) == ["far"]
    return figures | {"link": spent}


def in_time(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """It takes half as long as the job: the far site helps with the rest."""
    made, job, of = _submitted(seed, nodes, log, check_every, JOB_SECONDS / 2)
    figures = see_through(made, job, of)
    assert figures["seconds"] < 0.85 * JOB_SECONDS, "the far site was of no use"
    assert not _left_out(made, job)
    return figures


def needed_after_all(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A site was left out, and then all near nodes but one die: now its transfer pays, and goes on."""
    made, job, of = _submitted(seed, nodes, log, check_every, 1.5 * JOB_SECONDS)
    made.simulation.run(made.simulation.now + 12.0)
    assert _left_out(made, job) == ["far"]
    for index in range(1, NEAR):
        made.kill(index)
    made.simulation.run(made.simulation.now + 2 * JOB_SECONDS)
    assert any(index >= NEAR for _, index, _ in made.world.started), "the far site stays out"
    assert not _left_out(made, job)
    seconds = made.run_until_done(job, LIMIT)
    made.check_results(job, of)
    return {"seconds": seconds}


def crumbs(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A job for another site is shorter than a steal from there: what the submitter holds is fetched all the same."""
    made = farm(
        seed,
        nodes,
        bucket_seconds=lambda _host, _job, _frame: 0.004,
        sites=lambda index: f"home{index}",
        log=log,
        check_every=check_every,
    )
    made.simulation.network.site_delay = 0.045
    begin(made)
    of = manifest(frames=3, buckets=16)
    job = made.submit(0, of, JobPolicy(site=f"home{1 + seed % (nodes - 1)}"))
    seconds = made.run_until_done(job, 10.0)
    made.check_results(job, of)
    return {"seconds": seconds}


def _submitted(
    seed: int, nodes: int, log: Log | None, check_every: int, transfer: float
) -> tuple[Farm, JobId, Manifest]:
    made = farm(
        seed,
        nodes,
        bucket_seconds=lambda _host, _job, _frame: 2.0,
        sites=lambda index: "near" if index < NEAR else "far",
        log=log,
        check_every=check_every,
    )
    made.world.steps = 1
    begin(made)
    of = manifest(frames=NEAR * JOB_SECONDS // 2, buckets=1)
    made.world.transfers.slow = {(index, of.scene_root): transfer for index in range(NEAR, nodes)}
    return made, made.submit(0, of), of


def _left_out(made: Farm, job: JobId) -> list[str]:
    view = made.scheduler(0).views.job(job)
    assert view is not None
    return [site for site, _ in view.too_far]


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-link-too-slow": (10, too_slow),
    "farm-link-in-time": (10, in_time),
    "farm-link-crumbs": (5, crumbs),
    "farm-link-needed": (10, needed_after_all),
}
"""By name: the number of nodes by default, and the story."""
