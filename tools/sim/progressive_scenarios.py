"""Scenarios of progressive stills. In each of them, `sums.py` asserts that no sample counts twice."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from mesh.model.ids import JobId
from mesh.model.progressive import Progressive, StopReason
from mesh.model.traits import Traits
from mesh.sched.events import EditJobRegister
from mesh.sched.ledger.sessions import continue_words
from mesh.sched.notifications import SpeculativeStart
from mesh.sched.state.sampling import MAX_BACKLOG
from mesh.sched.view_types import StillView
from mesh.wire.jobs import EditName
from tools.sim.farm import IMPATIENT, LIMIT, Farm, begin, farm, manifest
from tools.sim.log import Log

Figures = dict[str, float]

SAMPLE_SECONDS = 0.25
SYNC_SECONDS = 2.0


def submit_still(
    sim_farm: Farm, total: int, time_limit: float = 0.0, noise_limit: float = 0.0, step: int = 1
) -> JobId:
    """Submit a progressive still on the first node."""
    limits = Progressive(time_limit, noise_limit, SYNC_SECONDS, step)
    return sim_farm.submit(0, replace(manifest(frames=1), traits=Traits(samples=total), progressive=limits))


def still_farm(seed: int, nodes: int, log: Log | None = None, check_every: int = 1) -> Farm:
    """Return a running farm whose last node is three times as fast as the others."""
    sim_farm = farm(
        seed,
        nodes,
        config=IMPATIENT,
        bucket_seconds=lambda host, _job, _frame: SAMPLE_SECONDS / (3 if host == nodes - 1 else 1),
        log=log,
        check_every=check_every,
    )
    begin(sim_farm)
    return sim_farm


def finished_still(sim_farm: Farm, job: JobId) -> StillView:
    """Run until the still is done, and check that its figures describe a picture that was post-processed."""
    sim_farm.run_until_done(job, LIMIT)
    index = next(index for index in range(len(sim_farm.hosts)) if sim_farm.knows_finished(index, job))
    view = sim_farm.scheduler(index).views.job(job)
    assert view is not None
    assert view.still is not None
    assert view.still.samples in map(len, sim_farm.world.sums.finished), (
        "the figures describe another picture"
    )
    return view.still


def _speculated(sim_farm: Farm) -> int:
    """Return the samples that an idle node started too, because a slow one was rendering the last of them."""
    return sum(event.unit.size for _, _, event in sim_farm.events if isinstance(event, SpeculativeStart))


def calm(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Each sample is rendered once, the fast node renders the most, and no disk fills up with sums."""
    sim_farm, total = still_farm(seed, nodes, log, check_every), 48 * (nodes + 2)
    job, stored = submit_still(sim_farm, total, step=4), 0
    while not sim_farm.is_done_anywhere(job) and sim_farm.simulation.now < LIMIT:
        sim_farm.simulation.run(sim_farm.simulation.now + 0.25)
        stored = max(stored, *(len(disk.blobs) for disk in sim_farm.world.disks.values()))
    still = finished_still(sim_farm, job)
    assert sim_farm.world.sums.finished == [tuple(range(total))]
    assert sim_farm.world.rendered <= total + 1 + _speculated(sim_farm), "samples were rendered twice"
    assert (still.shares[0][0], len(still.shares)) == (sim_farm.node(nodes - 1), nodes)
    assert sum(samples for _, samples in still.shares) == total
    assert stored <= MAX_BACKLOG * nodes
    seconds = sim_farm.simulation.now - 1.0
    sim_farm.simulation.run(sim_farm.simulation.now + 5.0)
    sums = [
        blob
        for disk in sim_farm.world.disks.values()
        for blob in disk.blobs
        if blob in sim_farm.world.sums.samples
    ]
    assert {sim_farm.world.sums.samples[blob] for blob in sums} == {tuple(range(total))}, (
        "sums were not freed"
    )
    assert len(sums) >= 2, "the sum has no copy"
    return {
        "efficiency": (48 * SAMPLE_SECONDS + sim_farm.world.post_processing_seconds) / seconds,
        "stored": stored,
    }


def storm(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node joins late, the submitter and others die and return, and a partition has both sides render the same samples."""
    sim_farm, total = still_farm(seed, nodes, log, check_every), 80 * nodes
    rng = sim_farm.simulation.rng("story")

    def wait(seconds: float) -> None:
        sim_farm.simulation.run(sim_farm.simulation.now + rng.uniform(seconds / 2, seconds))

    sim_farm.world.torn = 0.5
    sim_farm.kill(nodes - 1)
    job = submit_still(sim_farm, total, step=rng.choice((1, 16)))
    wait(3.0)
    sim_farm.boot(nodes - 1)
    for victim in (0, rng.randrange(1, nodes)):
        wait(2.0)
        sim_farm.kill(victim)
        wait(3.0)
        sim_farm.boot(victim)
    order = rng.sample(range(nodes), nodes)
    sim_farm.partition([order[: nodes // 2], order[nodes // 2 :]])
    wait(12.0)
    sim_farm.heal()
    wait(2.0)
    sim_farm.kill(rng.randrange(nodes))
    assert finished_still(sim_farm, job).samples == total
    assert set(sim_farm.world.sums.finished) == {tuple(range(total))}
    return {"redone": sim_farm.world.rendered / total - 1}


def limits(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A still stops at its time limit, at a noise limit and on request, and then runs to its total. No sample is redone."""
    sim_farm, total, limit = still_farm(seed, nodes, log, check_every), 56 * (nodes + 2), 3.0
    sim_farm.world.opening_seconds = lambda _host: 4.0
    job = submit_still(sim_farm, total, time_limit=limit)

    def act(name: EditName, *words: str) -> None:
        sim_farm.simulation.deliver(sim_farm.hosts[0], EditJobRegister(job, name, words=words))
        sim_farm.simulation.run(sim_farm.simulation.now + 0.5)

    timed = finished_still(sim_farm, job)
    assert (timed.stopped_by, timed.samples) == (StopReason.TIME, sim_farm.world.rendered - 1)
    # Each node renders its first sample before the clock starts, and completes the one in hand at the end.
    overrun = timed.samples - limit / SAMPLE_SECONDS * (nodes + 2)
    assert -nodes <= overrun <= 2 * (nodes + 2), f"{overrun} samples beyond the limit"
    noise, speculated = 0.9 * (timed.noise or 0.0), _speculated(sim_farm)
    act(EditName.CONTINUE, *continue_words(0.0, noise))
    clean = finished_still(sim_farm, job)
    assert clean.stopped_by is StopReason.NOISE
    assert 0 < (clean.noise or 0.0) <= noise
    act(EditName.CONTINUE, *continue_words(0.0, 0.0))
    sim_farm.simulation.run(sim_farm.simulation.now + 1.5)
    act(EditName.FINISH)
    stopped = finished_still(sim_farm, job)
    assert stopped.stopped_by is StopReason.USER
    unused = sim_farm.world.rendered - stopped.samples - 3
    assert 0 <= unused <= _speculated(sim_farm) - speculated, "samples were rendered twice, or left out"
    act(EditName.CONTINUE, *continue_words(0.0, 0.0))
    finished_still(sim_farm, job)
    assert list(map(len, sim_farm.world.sums.finished)) == [
        timed.samples,
        clean.samples,
        stopped.samples,
        total,
    ]
    assert timed.samples < clean.samples < stopped.samples < total
    assert sim_farm.world.rendered <= total + 4 + _speculated(sim_farm), "samples were rendered twice"
    return {"overrun": overrun}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "progressive-calm": (8, calm),
    "progressive-storm": (5, storm),
    "progressive-limits": (3, limits),
}
"""By name: the default number of nodes, and the scenario."""
