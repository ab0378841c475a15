"""Generated long frames: one frame of a job computes quietly, counts several passes, sleeps or loops for ever.

The times of the stall rule are shortened, but keep their order. The expectations are worked out here, without the rule's code.
"""

from __future__ import annotations

import math
import random
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from enum import Enum

from mesh.model.controls import JobControls
from mesh.model.ids import JobId
from mesh.model.policy import JobPolicy
from mesh.model.units import Unit
from mesh.sched.config import SchedConfig
from mesh.sched.notifications import UnitFailed
from mesh.wire.effects import Render
from tools.sim.farm import LIMIT, Farm, farm, manifest, settle
from tools.sim.log import Log
from tools.sim.rendering import Stuck

Figures = dict[str, float]
ASLEEP, NOTICE, COMPUTING = 15.0, 30.0, 120.0
_CONFIG = SchedConfig(progress_seconds=ASLEEP, notice_seconds=NOTICE, computing_seconds=COMPUTING)
_FRAME_SECONDS = 1.0
_SLACK = 25.0
"""For claims to be renewed, and for idle nodes to ask again."""


class Kind(Enum):
    QUIET = "computes without progress on every node, and then finishes"
    PASSES = "counts to 100 % several times without using the processor"
    ASLEEP = "sleeps for ever on the first node that tries it"
    LOOPS_ONCE = "computes for ever on the first node that tries it"
    LOOPS = "computes for ever on every node"


@dataclass
class LongFrame:
    """A farm with a job that has one long frame."""

    made: Farm
    kind: Kind
    frame: int
    seconds: float
    """How long the frame takes, if it finishes."""
    job: JobId = field(init=False)
    tries: list[tuple[float, int]] = field(default_factory=list)
    """When and on which host the frame began."""

    def stuck(self, host: int, effect: Render) -> Stuck | None:
        if (effect.job, effect.unit.frame) != (self.job, self.frame):
            return None
        self.tries.append((self.made.simulation.now, host))
        is_first = host == self.tries[0][1] and len(self.tries) == 1
        return {
            Kind.QUIET: Stuck(self.seconds),
            Kind.PASSES: Stuck(self.seconds, computes=False, pass_seconds=ASLEEP + 2),
            Kind.ASLEEP: Stuck(math.inf, computes=False) if is_first else None,
            Kind.LOOPS_ONCE: Stuck(math.inf) if is_first else None,
            Kind.LOOPS: Stuck(math.inf),
        }[self.kind]

    def run_until(self, seconds: float) -> None:
        """Run until the frame's first try is this old."""
        simulation = self.made.simulation
        while not self.tries:
            assert simulation.now < LIMIT, "the frame was never begun"
            simulation.run(simulation.now + 0.5)
        simulation.run(max(simulation.now, self.tries[0][0] + seconds))

    def failures(self) -> list[float]:
        """Return the age of the first try at each report of a failure."""
        return [at - self.tries[0][0] for at, _, _ in self.made.notifications(UnitFailed)]

    def is_reported(self) -> bool:
        """Return whether the submitter's view shows a stalled frame."""
        return any(activity.stalled_for for activity in self.made.scheduler(0).views.activities())


def long_frame(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Consecutive seeds go through the kinds. The farm, the job and its frame timeout are drawn by chance."""
    rng = random.Random(f"{seed}/long frame")
    kind, has_timeout = list(Kind)[seed % len(Kind)], rng.random() < 0.3
    nodes = rng.randint(1, nodes)
    config = replace(_CONFIG, keepers=rng.choice((1, 2, 6)))
    sim_farm = farm(
        seed, nodes, config=config, log=log, check_every=check_every, bucket_seconds=lambda *_: _FRAME_SECONDS
    )
    frames = rng.choice((1, 1, nodes, 4 * nodes))
    is_unlimited = has_timeout or kind is Kind.PASSES
    seconds = rng.uniform(1.1, 1.5) * COMPUTING if is_unlimited else rng.uniform(0.7, 0.9) * COMPUTING
    long_job = LongFrame(sim_farm, kind, rng.choice((1, frames)), seconds)
    sim_farm.world.stuck = long_job.stuck
    sim_farm.start_all()
    sim_farm.simulation.run(1.0)
    job_manifest = manifest(frames=frames, buckets=1)
    long_job.job = sim_farm.submit(
        0, job_manifest, JobPolicy(controls=JobControls(frame_timeout=3600 * has_timeout))
    )

    if kind in (Kind.QUIET, Kind.LOOPS):
        _check_while_it_computes(long_job, frames, has_timeout=has_timeout)
    is_endless = kind is Kind.LOOPS or (kind is Kind.LOOPS_ONCE and nodes == 1)
    if is_endless:
        _check_the_end(long_job, has_timeout=has_timeout)
        return {"tries": len(long_job.tries)}
    sim_farm.run_until_done(long_job.job, LIMIT)
    took = sim_farm.simulation.now - long_job.tries[0][0]
    sim_farm.check_results(long_job.job, job_manifest)
    if kind is Kind.ASLEEP:
        assert all(abs(age - ASLEEP) < 2 for age in long_job.failures()), long_job.failures()
    else:
        assert not long_job.failures(), "a healthy frame was ended"
    if kind in (Kind.ASLEEP, Kind.LOOPS_ONCE):
        assert took < ASLEEP + _SLACK, f"the job waited {took:.0f} s for a stuck renderer"
    settle(sim_farm, long_job.job)
    assert not long_job.is_reported(), "a finished frame is still reported as stalled"
    return {"tries": len(long_job.tries), "seconds": took}


def failing_helper(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """The first helper of a long frame fails, or all do, as if only the first node had enough memory for it."""
    rng = random.Random(f"{seed}/failing helper")
    config = replace(_CONFIG, keepers=rng.choice((1, 2, 6)), attempts=rng.choice((1, 3)))
    sim_farm = farm(
        seed, nodes, config=config, log=log, check_every=check_every, bucket_seconds=lambda *_: _FRAME_SECONDS
    )
    long_job = LongFrame(sim_farm, Kind.QUIET, 1, 0.8 * COMPUTING)
    do_all_fail, doubt = rng.random() < 0.6, rng.choice((0.0, 0.05))
    helpers: list[int] = []

    def fails(host: int, unit: Unit) -> str | None:
        if unit.frame != 1 or not long_job.tries or host == long_job.tries[0][1]:
            return None
        helpers.append(host)
        return "the renderer was killed" if do_all_fail or len(helpers) == 1 else None

    sim_farm.world.stuck, sim_farm.world.fails = long_job.stuck, fails
    sim_farm.start_all()
    sim_farm.simulation.run(1.0)
    # Other frames give the job a pace, so the long one gets a helper before it is overdue.
    job_manifest = manifest(frames=(1, 4, 12)[seed % 3], buckets=1)
    long_job.job = sim_farm.submit(0, job_manifest)
    long_job.run_until(0.5)
    sim_farm.simulation.network.false_failure_rate = doubt
    sim_farm.run_until_done(long_job.job, LIMIT)
    assert not long_job.failures(), "a second try used up an attempt of a healthy frame"
    sim_farm.check_results(long_job.job, job_manifest)
    fewest = min(3 if do_all_fail else 2, nodes - 1)
    if doubt:  # the report of a failure may be lost with its connection
        fewest = 1
    # A helper of another helper, or one that gives way to a stale claim, can be asked again.
    assert fewest <= len(helpers) <= 2 * nodes, f"hosts {helpers} tried the frame too"
    settle(sim_farm, long_job.job)
    return {"helpers": len(helpers)}


def slow_with_failing_helpers(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """One machine is very slow, and the first one or two nodes that repeat its frame fail."""
    rng = random.Random(f"{seed}/slow with failing helpers")
    slow, slow_seconds, failures = 1, 300.0, rng.randint(1, 2)
    sim_farm = farm(
        seed,
        nodes,
        config=SchedConfig(keepers=rng.choice((1, 2, 6))),
        log=log,
        check_every=check_every,
        bucket_seconds=lambda host, *_: slow_seconds if host == slow else _FRAME_SECONDS,
    )
    first_hosts: dict[int, int] = {}
    helpers: list[int] = []

    def fails(host: int, unit: Unit) -> str | None:
        if first_hosts.setdefault(unit.frame, host) != slow or host == slow:
            return None
        helpers.append(host)
        return "the renderer was killed" if len(helpers) <= failures else None

    sim_farm.world.fails = fails
    sim_farm.start_all()
    sim_farm.simulation.run(1.0)
    job_manifest = manifest(frames=6 * nodes, buckets=1)
    job = sim_farm.submit(0, job_manifest)
    sim_farm.run_until_done(job, LIMIT)
    took = sim_farm.simulation.now
    assert len(helpers) > failures, "no healthy helper was asked"
    assert took < _SLACK, f"the job took {took:.0f} s beside idle nodes"
    sim_farm.check_results(job, job_manifest)
    settle(sim_farm, job)
    return {"tries": len(helpers), "seconds": took}


def _check_while_it_computes(long_job: LongFrame, frames: int, *, has_timeout: bool) -> None:
    """Assert that the long frame is tried on exactly one other node if there is one, and blocks no other work.

    It must be reported as stalled after `NOTICE` seconds, unless the job has a frame timeout.
    """
    sim_farm, nodes = long_job.made, len(long_job.made.hosts)
    long_job.run_until(NOTICE - 2)
    assert not long_job.is_reported(), "the frame was reported too early"
    long_job.run_until(NOTICE + _SLACK)
    assert long_job.is_reported() != has_timeout, "only a job without a frame timeout is reported"
    assert len(sim_farm.world.rendering) == min(2, nodes), (
        f"hosts {sim_farm.world.rendering} render the late frame"
    )
    view = sim_farm.scheduler(0).views.job(long_job.job)
    assert view is not None
    assert nodes == 1 or view.frames_done == frames - 1, "other frames wait behind the late one"
    if nodes > 1:
        # The first try keeps its node. All others must work for the new job, including the helper.
        other = sim_farm.submit(0, manifest("other", frames=4 * (nodes - 1), buckets=1, submitted_ms=2))
        began = sim_farm.simulation.now
        sim_farm.run_until_done(other, began + LIMIT)
        took = sim_farm.simulation.now - began
        assert took < 4 * _FRAME_SECONDS + 3, f"another job took {took:.1f} s"


def _check_the_end(long_job: LongFrame, *, has_timeout: bool) -> None:
    """Assert that an endless frame fails at the computing limit and no earlier, unless the job has a frame
    timeout."""
    long_job.run_until(COMPUTING - 2)
    assert not long_job.failures(), "a renderer that computes was ended early"
    if long_job.kind is Kind.LOOPS:
        assert len(long_job.made.world.rendering) == min(2, len(long_job.made.hosts)), (
            "the second try was not repeated"
        )
    long_job.run_until(COMPUTING + 2)
    assert bool(long_job.failures()) != has_timeout, "only the frame timeout ends a job's frame if it has one"


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-long-frame": (6, long_frame),
    "farm-failing-helper": (6, failing_helper),
    "farm-slow-failing-helpers": (6, slow_with_failing_helpers),
}
"""By name: the default maximum number of nodes, and the scenario."""
