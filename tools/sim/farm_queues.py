"""Stories of queues, and of scenes that take long to load."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import pairwise

from mesh.model.features import SUPPORTED, Feature
from mesh.model.ids import JobId
from mesh.model.manifest import Manifest
from mesh.sched.events import ActOnJob
from mesh.sched.fairness.needed_scenes import Need
from mesh.wire.jobs import EditName
from tools.sim.farm import Farm, begin, farm, manifest
from tools.sim.farm_shares import Figures, measured_shares
from tools.sim.log import Log

FRAME_SECONDS = 2.0


def night_farm(seed: int, nodes: int, log: Log | None, check_every: int, load: float) -> Farm:
    """Frames vary, so that a node cannot foresee when it will need the next one."""
    made = farm(seed, nodes, log=log, check_every=check_every)
    made.world.bucket_seconds = lambda *_: FRAME_SECONDS * made.rng.uniform(0.8, 1.2)
    made.world.opening_seconds, made.world.steps = lambda _host: load, 0
    return made


def shots(count: int, frames: int) -> list[Manifest]:
    return [manifest(f"shot{number}", frames, 1, submitted_ms=number) for number in range(count)]


def submit_queue(made: Farm, manifests: Sequence[Manifest]) -> list[JobId]:
    jobs = []
    for of in manifests:
        jobs.append(made.submit(0, of))
        made.simulation.deliver(made.hosts[0], ActOnJob(jobs[-1], EditName.QUEUE, words=("night",)))
        made.simulation.run(made.simulation.now + 0.05)
    return jobs


def ends(made: Farm, jobs: Sequence[JobId]) -> list[float]:
    for job in jobs:
        made.run_until_done(job, 3000.0)
    return [min(at for (_, one), at in made.finished.items() if one == job) for job in jobs]


def _ignore_queues(made: Farm, index: int) -> None:
    """Release 0.3.0 passes a queue's edits on, and ranks its jobs as if there were none."""
    ranking = made.scheduler(index)._components.ranking
    ranking._queue_up = lambda jobs: None  # type: ignore[method-assign]  # noqa: ARG005


def queue(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Three shots of one request end in their order, and together keep three quarters of the farm beside another job.

    A tenth of the nodes know no queues. The submitter and other nodes die.
    """
    made, older = night_farm(seed, nodes, log, check_every, load=0.4), range(4, nodes, 10)
    for index in older:
        made.infos[index] = replace(made.infos[index], features=SUPPORTED & ~Feature.QUEUES)
    begin(made)
    for index in older:
        _ignore_queues(made, index)
    manifests = shots(3, 12 * nodes)
    jobs = submit_queue(made, manifests)
    rival = made.submit(1, replace(manifest("rival", 30 * nodes, 1), submitter="other@elsewhere"))
    first, *_, others = measured_shares(made, [*jobs, rival], 8.0, 26.0)
    slack = 3.0 + 100.0 / nodes
    assert abs(others - 25.0) <= slack, f"the job beside the queue has {others:.0f} %"
    assert first >= 75.0 - 100.0 * len(older) / nodes - slack, f"the first shot has {first:.0f} %"
    for index in (0, *made.rng.sample(range(2, nodes), nodes // 25)):
        made.kill(index)
        made.simulation.run(made.simulation.now + 16.0)  # results get their second copy again
    times = ends(made, jobs)
    assert all(later > earlier + 2 * FRAME_SECONDS for earlier, later in pairwise(times)), (
        f"they end at {times}"
    )
    return {"first_share": first, "rival_share": others, "first_end": times[0] / times[-1]}


def turns(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """More heavy jobs than nodes: each gets its share, and loading takes about a twentieth of the time."""
    made = night_farm(seed, nodes, log, check_every, load=1.5)
    made.world.open_scenes = 1
    begin(made)
    jobs = [made.submit(0, of) for of in shots(2 * nodes + 1, 1000)]
    made.simulation.run(30.0)
    before = made.world.loading
    got = measured_shares(made, jobs, 30.0, 630.0)
    loading = (made.world.loading - before) / (600.0 * nodes)
    assert loading <= 0.055, f"loading takes {loading:.1%}"
    assert all(abs(one - 100 / len(jobs)) <= 10 for one in got), f"the shares are {got}"
    return {"loading": loading}


def crowded(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Workers without room to fetch ahead still share a queue, and no scenes pile up, while shots are moved and workers restart."""
    made, manifests = night_farm(seed, nodes, log, check_every, load=0.4), shots(8, 3 * nodes)
    scenes = [of.scene_root for of in manifests]
    made.world.postpones = lambda host, root: (
        root in scenes and made.scheduler(host).views.need_for(root) is not Need.NOW
    )
    begin(made)
    jobs, most = submit_queue(made, manifests), 0
    while unfinished := {
        scene for job, scene in zip(jobs, scenes, strict=True) if (0, job) not in made.finished
    }:
        assert made.simulation.now < 300.0, f"{len(unfinished)} shots have not ended"
        most = max(most, *(len(unfinished & made.world.disk(host).blobs.keys()) for host in made.hosts[1:]))
        if (chance := made.rng.random()) < 0.03:
            made.simulation.deliver(made.hosts[0], ActOnJob(made.rng.choice(jobs), EditName.FIRST))
        elif chance < 0.05:
            made.kill(worker := made.rng.randrange(1, nodes))
            made.boot(worker)
        made.simulation.run(made.simulation.now + 1.0)
    share = sum(host > 0 for _, host, _ in made.world.started) / len(made.world.started)
    assert most <= 2, f"a worker had the scenes of {most} unfinished shots"
    assert share >= 0.45, f"the workers started {share:.0%} of the frames"
    return {"seconds": made.simulation.now, "scenes": most, "workers_share": share}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-queue": (5, queue),
    "farm-crowded": (3, crowded),
    "farm-turns": (2, turns),
}
"""By name: the number of nodes by default, and the story."""
