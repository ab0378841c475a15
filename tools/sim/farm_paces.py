"""Generated farms with slow processors and slow uplinks. The reference is the same job on the fast machines alone."""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import dataclass, field, replace

from mesh.model.ids import JobId
from mesh.model.manifest import Manifest
from mesh.model.needs import GPU
from mesh.model.units import Unit
from tools.sim.farm import ENGINE, Farm, begin, farm, manifest
from tools.sim.log import Log
from tools.sim.uplinks import MEGABIT, Line

Figures = dict[str, float]
STUDIO = "studio"
_MAX_SECONDS = 600.0
_ENGINE_WITH_CARD = replace(ENGINE, offers=(GPU,))


@dataclass(frozen=True, slots=True)
class Machine:
    site: str = STUDIO
    slowness: float = 1.0
    has_card: bool = True
    """Whether it has a GPU. This matters only to a job with `uses_any_device`."""


@dataclass(frozen=True, slots=True)
class Plan:
    """A job and a farm. The first machine submits the job."""

    machines: tuple[Machine, ...]
    frames: int
    frame_seconds: float
    frame_bytes: int = 100_000
    buckets: int = 1
    has_last_step: bool = False
    reports_progress: bool = True
    uses_any_device: bool = False
    lines: dict[str, Line] = field(default_factory=dict)

    def without_helpers(self) -> Plan:
        return replace(self, machines=tuple(machine for machine in self.machines if machine == Machine()))

    def blind_seconds(self) -> float:
        """How long fast machines may idle before they can tell that a helper is slow (see the limits in the scheduler's design)."""
        fast = len(self.without_helpers().machines)
        is_short = self.frames < len(self.machines) + 2 * fast
        reports_early = self.reports_progress and self.buckets == 1
        return 2 * self.frame_seconds if is_short and not (reports_early or self.uses_any_device) else 0.0

    def manifest(self) -> Manifest:
        job = manifest(frames=self.frames, buckets=self.buckets, has_last_step=self.has_last_step)
        return replace(job, traits=replace(job.traits, prefers_gpu=self.uses_any_device))


def start(plan: Plan, seed: int, log: Log | None = None, check_every: int = 50) -> tuple[Farm, JobId]:
    """Start the farm, and submit the job."""

    def bucket_seconds(host: int, _job: JobId, _frame: int) -> float:
        return plan.machines[host].slowness * plan.frame_seconds / plan.buckets

    def result_bytes(_job: JobId, unit: Unit) -> int:
        is_finished = unit.stop > plan.buckets
        return plan.frame_bytes if is_finished else plan.frame_bytes * unit.size // plan.buckets

    sim_farm = farm(
        seed,
        len(plan.machines),
        bucket_seconds=bucket_seconds,
        engines=lambda host: (_ENGINE_WITH_CARD if plan.machines[host].has_card else ENGINE,),
        sites=lambda host: plan.machines[host].site,
        log=log,
        check_every=check_every,
    )
    sim_farm.simulation.network.site_delay = 0.02
    world = sim_farm.world
    world.result_bytes = result_bytes
    world.uplinks.lines = plan.lines
    world.post_processing_slowness = lambda host: plan.machines[host].slowness
    world.measures = True
    world.reports_samples = plan.reports_progress
    world.steps = plan.buckets if plan.reports_progress else 0
    begin(sim_farm)
    return sim_farm, sim_farm.submit(0, plan.manifest())


def finish(plan: Plan, sim_farm: Farm, job: JobId) -> float:
    """Run until the job is done, and return the seconds since it was submitted. The submitter must have every frame by then."""
    while (0, job) not in sim_farm.finished:
        assert sim_farm.simulation.now < _MAX_SECONDS, sim_farm.explain(job)
        sim_farm.simulation.run(sim_farm.simulation.now + 0.25)
    sim_farm.check_results(job, plan.manifest())
    _, results = sim_farm.scheduler(0).views.results(job, 0, 10**9)
    disk = sim_farm.world.disk(sim_farm.hosts[0])
    finished = [result for result in results if not plan.has_last_step or result.unit.stop > plan.buckets]
    assert all(result.pixels in disk.blobs for result in finished), "a result has not reached the submitter"
    departures = sim_farm.world.uplinks.departures
    from_helpers = [departure for departure in departures if departure[0] != STUDIO]
    assert len(from_helpers) == len(set(from_helpers)), "a result has crossed an uplink twice"
    return sim_farm.finished[0, job] - 1.0


def compare(
    plan: Plan, seed: int, allowed: float, log: Log | None = None, check_every: int = 50, slack: float = 0.0
) -> Figures:
    """Check that the job takes at most `allowed` times as long as without the helpers, or `slack` seconds longer."""
    reference = plan.without_helpers()
    alone = finish(reference, *start(reference, seed))
    seconds = finish(plan, *start(plan, seed, log, check_every))
    assert seconds <= max(allowed * alone, alone + slack) + plan.blind_seconds(), (
        f"{seconds:.1f} s with the helpers, and {alone:.1f} s without: {plan}"
    )
    return {"seconds": seconds, "alone": alone}


def _job(rng: random.Random, fast: int, helpers: list[Machine]) -> Plan:
    """Generate a job with at least four frames for each fast machine."""
    buckets = rng.choice((1, 1, 8))
    return Plan(
        machines=(*[Machine()] * fast, *helpers),
        frames=rng.randint(4 * fast, rng.choice((6, 6, 12, 24)) * fast),
        frame_seconds=rng.choice((3.0, 6.0)),
        buckets=buckets,
        has_last_step=buckets > 1 and rng.random() < 0.5,
        reports_progress=buckets > 1 or rng.random() < 0.5,
    )


def processors_plan(seed: int, nodes: int) -> Plan:
    rng = random.Random(f"{seed}/processors")
    fast = rng.randint(1, nodes // 2)
    slowness = rng.choice(((20,), (20,), (3, 7, 20, 100)))
    helpers = [Machine(slowness=rng.choice(slowness)) for _ in range(rng.randint(1, nodes - fast))]
    plan = _job(rng, fast, helpers)
    machines = plan.machines[: plan.frames]  # a fast machine that gets no frame cannot show that it is fast
    return replace(plan, machines=tuple(rng.sample(machines, len(machines))))


def cards_plan(seed: int, nodes: int) -> Plan:
    """Generate an animation with `--device any`. It may have fewer frames than there are cards."""
    rng = random.Random(f"{seed}/cards")
    cards = rng.randint(1, nodes // 2)
    processors = [Machine(slowness=20, has_card=False)] * rng.randint(1, nodes - cards)
    machines = [*[Machine()] * cards, *processors]
    return Plan(
        machines=tuple(rng.sample(machines, len(machines))),
        frames=rng.randint(1, rng.choice((1, 2, 4, 8, 24)) * cards),
        frame_seconds=rng.choice((6.0, 15.0)),
        reports_progress=rng.random() < 0.5,
        uses_any_device=True,
    )


def uplinks_plan(seed: int, nodes: int) -> Plan:
    rng = random.Random(f"{seed}/uplinks")
    fast = rng.randint(1, nodes // 2)
    lines = {
        site: Line(rng.choice((1, 2, 10)) * MEGABIT, rng.choice((2, 50)) * MEGABIT)
        for site in ("home", "cabin")
    }
    helpers = [
        Machine(rng.choice(list(lines)), slowness=rng.choice((0.5, 1, 1, 4)))
        for _ in range(rng.randint(1, nodes - fast))
    ]
    frame_bytes = rng.choice((500_000, 3_000_000, 10_000_000, 50_000_000))
    return replace(_job(rng, fast, helpers), frame_bytes=frame_bytes, lines=lines)


def slow_processors(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Machines that are up to 100 times slower lengthen a job by at most 5 %. One of them may be the submitter."""
    return compare(processors_plan(seed, nodes), seed, 1.05, log, check_every)


def cards_and_processors(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Processors that are 20 times slower than the cards lengthen a job by at most 5 %, or by the time of a few steals."""
    return compare(cards_plan(seed, nodes), seed, 1.05, log, check_every, slack=0.5)


def slow_uplinks(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Machines behind lines of a few Mbit/s lengthen a job by at most 10 %, or by the time of one frame."""
    plan = uplinks_plan(seed, nodes)
    return compare(plan, seed, 1.1, log, check_every, slack=plan.frame_seconds)


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-slow-processors": (10, slow_processors),
    "farm-cards-and-processors": (10, cards_and_processors),
    "farm-slow-uplinks": (8, slow_uplinks),
}
"""By name: the default maximum number of nodes, and the scenario."""
