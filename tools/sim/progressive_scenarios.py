"""Scenarios of progressive stills. In each of them, `sums.py` asserts that no sample counts twice."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from mesh.model.ids import JobId
from mesh.model.progressive import Progressive, StopReason
from mesh.model.traits import Traits
from mesh.sched.events import ActOnJob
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
    made: Farm, total: int, time_limit: float = 0.0, noise_limit: float = 0.0, step: int = 1
) -> JobId:
    """Submit a progressive still on the first node."""
    limits = Progressive(time_limit, noise_limit, SYNC_SECONDS, step)
    return made.submit(0, replace(manifest(frames=1), traits=Traits(samples=total), progressive=limits))


def still_farm(seed: int, nodes: int, log: Log | None = None, check_every: int = 1) -> Farm:
    """Return a running farm whose last node is three times as fast as the others."""
    made = farm(
        seed,
        nodes,
        config=IMPATIENT,
        bucket_seconds=lambda host, _job, _frame: SAMPLE_SECONDS / (3 if host == nodes - 1 else 1),
        log=log,
        check_every=check_every,
    )
    begin(made)
    return made


def finished_still(made: Farm, job: JobId) -> StillView:
    """Run until the still is done, and check that its figures describe a picture that was post-processed."""
    made.run_until_done(job, LIMIT)
    index = next(index for index in range(len(made.hosts)) if made.knows_finished(index, job))
    view = made.scheduler(index).views.job(job)
    assert view is not None
    assert view.still is not None
    assert view.still.samples in map(len, made.world.sums.finished), "the figures describe another picture"
    return view.still


def _speculated(made: Farm) -> int:
    """Return the samples that an idle node started too, because a slow one was rendering the last of them."""
    return sum(event.unit.size for _, _, event in made.events if isinstance(event, SpeculativeStart))


def calm(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Each sample is rendered once, the fast node renders the most, and no disk fills up with sums."""
    made, total = still_farm(seed, nodes, log, check_every), 48 * (nodes + 2)
    job, stored = submit_still(made, total, step=4), 0
    while not made.everybody_done(job) and made.simulation.now < LIMIT:
        made.simulation.run(made.simulation.now + 0.25)
        stored = max(stored, *(len(disk.blobs) for disk in made.world.disks.values()))
    still = finished_still(made, job)
    assert made.world.sums.finished == [tuple(range(total))]
    assert made.world.rendered <= total + 1 + _speculated(made), "samples were rendered twice"
    assert (still.shares[0][0], len(still.shares)) == (made.node(nodes - 1), nodes)
    assert sum(samples for _, samples in still.shares) == total
    assert stored <= MAX_BACKLOG * nodes
    seconds = made.simulation.now - 1.0
    made.simulation.run(made.simulation.now + 5.0)
    sums = [one for disk in made.world.disks.values() for one in disk.blobs if one in made.world.sums.samples]
    assert {made.world.sums.samples[one] for one in sums} == {tuple(range(total))}, "sums were not freed"
    assert len(sums) >= 2, "the sum has no copy"
    return {"efficiency": (48 * SAMPLE_SECONDS + made.world.last_step_seconds) / seconds, "stored": stored}


def storm(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A node joins late, the submitter and others die and return, and a partition has both sides render the same samples."""
    made, total = still_farm(seed, nodes, log, check_every), 80 * nodes
    rng = made.simulation.rng("story")

    def wait(seconds: float) -> None:
        made.simulation.run(made.simulation.now + rng.uniform(seconds / 2, seconds))

    made.world.torn = 0.5
    made.kill(nodes - 1)
    job = submit_still(made, total, step=rng.choice((1, 16)))
    wait(3.0)
    made.boot(nodes - 1)
    for victim in (0, rng.randrange(1, nodes)):
        wait(2.0)
        made.kill(victim)
        wait(3.0)
        made.boot(victim)
    order = rng.sample(range(nodes), nodes)
    made.partition([order[: nodes // 2], order[nodes // 2 :]])
    wait(12.0)
    made.heal()
    wait(2.0)
    made.kill(rng.randrange(nodes))
    assert finished_still(made, job).samples == total
    assert set(made.world.sums.finished) == {tuple(range(total))}
    return {"redone": made.world.rendered / total - 1}


def limits(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """A still stops at its time limit, at a noise limit and on request, and then runs to its total. No sample is redone."""
    made, total, limit = still_farm(seed, nodes, log, check_every), 56 * (nodes + 2), 3.0
    made.world.opening_seconds = lambda _host: 4.0
    job = submit_still(made, total, time_limit=limit)

    def act(name: EditName, *words: str) -> None:
        made.simulation.deliver(made.hosts[0], ActOnJob(job, name, words=words))
        made.simulation.run(made.simulation.now + 0.5)

    timed = finished_still(made, job)
    assert (timed.stopped_by, timed.samples) == (StopReason.TIME, made.world.rendered - 1)
    # Each node renders its first sample before the clock starts, and completes the one in hand at the end.
    overrun = timed.samples - limit / SAMPLE_SECONDS * (nodes + 2)
    assert -nodes <= overrun <= 2 * (nodes + 2), f"{overrun} samples beyond the limit"
    noise, speculated = 0.9 * (timed.noise or 0.0), _speculated(made)
    act(EditName.CONTINUE, *continue_words(0.0, noise))
    clean = finished_still(made, job)
    assert clean.stopped_by is StopReason.NOISE
    assert 0 < (clean.noise or 0.0) <= noise
    act(EditName.CONTINUE, *continue_words(0.0, 0.0))
    made.simulation.run(made.simulation.now + 1.5)
    act(EditName.FINISH)
    stopped = finished_still(made, job)
    assert stopped.stopped_by is StopReason.USER
    unused = made.world.rendered - stopped.samples - 3
    assert 0 <= unused <= _speculated(made) - speculated, "samples were rendered twice, or left out"
    act(EditName.CONTINUE, *continue_words(0.0, 0.0))
    finished_still(made, job)
    assert list(map(len, made.world.sums.finished)) == [timed.samples, clean.samples, stopped.samples, total]
    assert timed.samples < clean.samples < stopped.samples < total
    assert made.world.rendered <= total + 4 + _speculated(made), "samples were rendered twice"
    return {"overrun": overrun}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "progressive-calm": (8, calm),
    "progressive-storm": (5, storm),
    "progressive-limits": (3, limits),
}
"""By name: the default number of nodes, and the scenario."""
