"""The stall rule: when a renderer that shows no progress is reported, tried elsewhere, and ended."""

from __future__ import annotations

import math
from dataclasses import replace

import pytest

from mesh.model.controls import JobControls
from mesh.model.features import SUPPORTED, Feature
from mesh.model.ids import Boot, short
from mesh.model.inputs import Inputs
from mesh.model.policy import JobPolicy
from mesh.model.stalls import Stall, StallClock, StallLimits, stall_limits
from mesh.model.traits import Picture
from mesh.model.units import Unit
from mesh.node.status.job_context import JobContext
from mesh.node.status.stalls import late_frames, stalled_frames
from mesh.sched.config import SchedConfig
from mesh.sched.events import PeerChanged, Woke
from mesh.wire.effects import (
    FailRender,
    Render,
    RenderDone,
    RenderFailed,
    RenderProgress,
    RenderWorking,
    Send,
    SendFailed,
)
from mesh.wire.ledger import Activity, ClaimSet, JobSummary, LedgerDelta
from mesh.wire.stealing import StealGrant, WorkReturned
from tests.support.sched_bench import A, Bench
from tests.support.soak import few
from tools.sim.farm import LIMIT, farm, manifest
from tools.sim.rendering import Stuck
from tools.sim.scenarios import play

MINUTE, HOUR = 60.0, 3600.0
FILES = Picture(64, 64, files=("*.zip",))
FEW_TIMERS = SchedConfig(
    settle_seconds=HOUR,
    pulse_seconds=HOUR,
    pulse_max_seconds=HOUR,
    roll_call_seconds=HOUR,
    lease_seconds=HOUR,
)
"""Otherwise the patrols of a few hours would take seconds."""


@pytest.mark.parametrize(
    ("stall", "timeout", "longest", "expected"),
    [
        (10 * MINUTE, 0, 0, StallLimits(10 * MINUTE, 6 * HOUR, 30 * MINUTE, 10 * MINUTE)),
        (10 * HOUR, 0, 0, StallLimits(10 * HOUR, 10 * HOUR, 30 * MINUTE, 30 * MINUTE)),
        (10 * MINUTE, 0, 2 * HOUR, StallLimits(10 * MINUTE, 20 * HOUR, 30 * MINUTE, 4 * HOUR)),
        (10 * MINUTE, 9 * HOUR, 0, StallLimits(10 * MINUTE, math.inf, math.inf, 10 * MINUTE)),
    ],
)
def test_the_limits(stall, timeout, longest, expected):
    assert stall_limits(stall, timeout, longest) == expected


def compute(bench, render, seconds):
    """Return whether the unit is still running after its renderer has computed for so long."""
    for _ in range(round(seconds / MINUTE)):
        bench.tell(RenderWorking(render.job, render.unit, render.attempt))
        for effect in bench.wait(MINUTE):
            if isinstance(effect, FailRender) and effect.attempt == render.attempt:
                bench.tell(RenderFailed(effect.job, effect.unit, effect.attempt, effect.reason))
                return False
    return True


def stalled_for(bench):
    return [activity.stalled_for for activity in bench.machine.views.activities()]


def test_a_renderer_that_computes_is_reported_after_30_minutes_and_ended_after_six_hours():
    bench = Bench(config=FEW_TIMERS)
    job = bench.submit(manifest(frames=1, buckets=4))
    render = bench.render()

    assert compute(bench, render, 29 * MINUTE) and stalled_for(bench) == [0]
    assert compute(bench, render, MINUTE) and stalled_for(bench) == [30 * MINUTE]
    bench.tell(RenderProgress(job, render.unit, render.attempt, 0.25))
    assert stalled_for(bench) == [0]
    assert compute(bench, render, 6 * HOUR - MINUTE)
    assert not compute(bench, render, MINUTE)
    assert bench.machine.views.job(job).failures[0].reason.startswith("no progress for 6h,")


def test_a_frame_timeout_replaces_those_limits_but_does_not_protect_a_renderer_that_sleeps():
    bench = Bench(config=FEW_TIMERS)
    job = bench.submit(manifest(frames=1, buckets=4), JobPolicy(controls=JobControls(frame_timeout=86400)))

    assert compute(bench, bench.render(), 7 * HOUR) and stalled_for(bench) == [0]
    bench.wait(10 * MINUTE)
    assert bench.machine.views.job(job).failures[0].reason.startswith("no progress for 600 s.")


def test_a_shot_has_the_warning_of_its_bake():
    bench = Bench(config=FEW_TIMERS)
    bake = replace(manifest("bake", frames=1, buckets=1), picture=FILES)
    inputs = Inputs(bench.submit(bake), bake.frames, FILES, window=1, dedicated=True)
    shot = bench.submit(replace(bake, name="shot", inputs=inputs))
    render, views = bench.render(), bench.machine.views

    context = JobContext(lambda _node: "desk", views.job)
    assert compute(bench, render, 29 * MINUTE) and not list(stalled_frames(context, views, views.job(shot)))
    assert compute(bench, render, MINUTE)

    (text,) = (stall.message for stall in stalled_frames(context, views, views.job(shot)))
    assert text.startswith("desk: in bake, frame 1 has shown no progress")
    assert text.endswith(f"`mesh edit {short(inputs.job)} --frame-timeout 12h`")


def test_repeating_a_fraction_is_no_progress():
    bench = Bench(config=FEW_TIMERS)
    job = bench.submit(manifest(frames=1, buckets=4))
    render = bench.render()

    for _ in range(11):
        bench.tell(RenderProgress(job, render.unit, render.attempt, 0.5))
        bench.wait(MINUTE)

    assert bench.machine.views.job(job).failures


def test_the_longest_frame_is_the_sum_of_its_pieces():
    bench = Bench(config=FEW_TIMERS)
    job = bench.submit(manifest(frames=2, buckets=4))
    first = bench.render()
    half = type(first.unit)(1, 0, 2)
    bench.tell(RenderDone(job, half, first.attempt, b"a" * 32, 10, HOUR / 2))
    second = bench.render()
    bench.tell(RenderDone(job, second.unit, second.attempt, b"b" * 32, 10, HOUR / 4))
    render = bench.render()

    assert compute(bench, render, 7.5 * HOUR - MINUTE)
    assert not compute(bench, render, MINUTE)


def late_problems(bench, job):
    views = bench.machine.views
    context = JobContext(lambda _node: "desk", views.job)
    return list(late_frames(context, views, views.job(job), lambda _node: False))


@pytest.mark.parametrize(("buckets_done", "is_late"), [(4, True), (1, False)], ids=["frame", "piece"])
def test_a_frame_is_late_beside_a_quick_frame_but_not_beside_a_quick_piece(buckets_done, is_late):
    bench = Bench(config=FEW_TIMERS)
    job = bench.submit(manifest(frames=2, buckets=4))
    bench.tell(RenderDone(job, Unit(1, 0, buckets_done), bench.render().attempt, b"a" * 32, 10, 2.0))
    render = bench.render()

    assert compute(bench, render, 2 * MINUTE)
    assert bool(late_problems(bench, job)) == is_late

    assert compute(bench, render, 10 * MINUTE)
    (overdue,) = late_problems(bench, job)
    assert ("no finished frame took over 2 s" in overdue.sentence) == is_late
    assert any("--frame-timeout" in fix.command for fix in overdue.fixes) == is_late


def test_a_late_frame_is_offered_a_limit_only_while_it_makes_no_progress():
    bench = Bench(config=FEW_TIMERS)
    job = bench.submit(manifest(frames=2, buckets=4))
    bench.tell(RenderDone(job, Unit(1, 0, 4), bench.render().attempt, b"a" * 32, 10, 2.0))
    render = bench.render()

    def actions():
        (late,) = late_problems(bench, job)
        return [fix.action for fix in late.fixes]

    compute(bench, render, 2 * MINUTE)
    bench.tell(RenderProgress(job, render.unit, render.attempt, 0.25))
    assert actions() == ["frame-log"]
    compute(bench, render, 2 * MINUTE)
    assert actions() == ["frame-log", "edit"]


def test_a_frame_that_another_node_has_only_queued_is_not_late():
    bench = Bench(config=FEW_TIMERS, slots=0)
    bench.peer(A)
    job = bench.submit(manifest(frames=3, buckets=1))
    bench.hear(A, JobSummary(job, 1, 0, False, (), longest_frame=2.0))
    running, queued = Activity(Unit(2, 0, 1), 0.0, 90.0), Activity(Unit(3, 0, 1), 0.0, 90.0, is_queued=True)

    bench.hear(A, LedgerDelta(job, (), (ClaimSet(A, Boot(1), 1, 0.0, (1, 3), 0, 1.0, (running, queued)),)))

    assert [problem.facts["frame"] for problem in late_problems(bench, job)] == [2]


def test_a_node_without_the_ledger_learns_the_longest_frame_from_a_keeper():
    bench = Bench(config=FEW_TIMERS)
    bench.peer(A)
    job = bench.offered(manifest(frames=2, buckets=1), by=A)
    bench.wait(1.0)
    request = [
        sent.message for sent in bench.effects if isinstance(sent, Send) and hasattr(sent.message, "wants")
    ][-1]
    bench.hear(A, StealGrant(job, request.request, request.boot, (0, 1), 0.0))
    render = bench.render()

    bench.hear(A, JobSummary(job, 1, 0, False, (), longest_frame=HOUR))

    assert compute(bench, render, 6 * HOUR + MINUTE)


@pytest.mark.parametrize("is_unconfirmed", [True, False], ids=["unconfirmed", "received"])
def test_the_end_of_a_second_try_gives_the_unit_to_neither_side(is_unconfirmed):
    bench = Bench(config=FEW_TIMERS)
    bench.peer(A)
    job = bench.offered(manifest(frames=2, buckets=1), by=A)

    def starts_after(message):
        effects = bench.tell(SendFailed(A, message)) if is_unconfirmed else bench.hear(A, message)
        return any(isinstance(effect, Render) for effect in effects)

    assert not starts_after(WorkReturned(job, (0, 1), is_second_try=True, has_failed=True))
    assert starts_after(WorkReturned(job, (0, 1)))


def test_the_time_in_which_the_machine_stood_still_does_not_count():
    bench = Bench(config=FEW_TIMERS)
    bench.submit(manifest(frames=1, buckets=4))
    render = bench.render()
    assert compute(bench, render, 20 * MINUTE)

    bench.now += 8 * HOUR
    bench.wait(1.0)
    bench.tell(Woke(0.0))

    assert compute(bench, render, MINUTE) and stalled_for(bench) == [0]


@pytest.mark.parametrize("seed", few(range(25, 100), 5))
def test_generated_long_frames(seed):
    play("farm-long-frame", seed, check_every=50)


@pytest.mark.parametrize(("seed", "nodes"), [(159, 9), (119, 6)], ids=["one after the other", "together"])
def test_a_frame_that_got_two_helpers_before_it_was_overdue_keeps_one(seed, nodes):
    play("farm-long-frame", seed, nodes=nodes, check_every=50)


@pytest.mark.parametrize("seed", few(range(30), 3))
def test_a_second_try_that_fails_does_not_end_the_first(seed):
    play("farm-failing-helper", seed, check_every=50)


@pytest.mark.parametrize("seed", range(3))
def test_machines_that_are_too_small_do_not_keep_a_large_one_from_the_second_try(seed):
    small, starts = range(1, 6), []
    made = farm(
        seed,
        7,
        config=SchedConfig(progress_seconds=8.0),
        check_every=500,
        memory=lambda host: (1 << 30) + host if host in small else 1 << 36,
    )

    def stuck(host, _render):
        starts.append(host)
        return Stuck(math.inf) if host == starts[0] else None

    made.world.stuck = stuck
    made.world.scene_too_large = lambda host: (1 << 30) + host + 1 if host in small else 0
    made.start_all()
    made.simulation.run(1.0)

    made.run_until_done(made.submit(0, manifest(frames=1, buckets=1)), MINUTE)

    assert {0, 6} <= set(starts)


@pytest.mark.parametrize("keepers", [1, 6])
def test_a_helper_that_is_paused_leaves_the_second_try_to_another(keepers):
    made, starts = farm(0, 6, config=SchedConfig(progress_seconds=8.0, keepers=keepers), check_every=500), []
    simulation = made.simulation

    def pause(host):
        simulation.deliver(made.hosts[host], replace(made.capacity(host), held=True, interrupt=True))
        paused = PeerChanged(replace(made.infos[host], boot=Boot(made.hosts[host].process_run), held=True))
        for other in made.hosts[:host] + made.hosts[host + 1 :]:
            simulation.deliver(other, paused, 0.3)

    def stuck(host, _render):
        starts.append(host)
        if len(starts) == 2:
            simulation.at(simulation.now + 3, lambda: pause(host))
        return Stuck(math.inf) if len(starts) <= 2 else None

    made.world.stuck = stuck
    made.start_all()
    simulation.run(1.0)

    made.run_until_done(made.submit(0, manifest(frames=1, buckets=1)), MINUTE)

    assert len(set(starts)) == 3


def test_nodes_that_are_all_overdue_do_not_follow_each_others_claims():
    made = farm(0, 6, config=SchedConfig(progress_seconds=8.0, keepers=1), check_every=500)
    made.world.stuck = lambda *_: Stuck(math.inf)
    made.start_all()
    made.simulation.run(1.0)
    job = made.submit(0, manifest(frames=12, buckets=1))

    made.simulation.run(30.0)

    assert len(made.world.rendering) == 6
    assert [len(made.scheduler(host).views.activities_of(job)) for host in range(6)] == [6, 1, 1, 1, 1, 1]


@pytest.mark.parametrize("seed", few(range(30), 4))
def test_a_slow_machine_gets_another_helper_if_one_fails(seed):
    play("farm-slow-failing-helpers", seed, check_every=50)


@pytest.mark.parametrize(("features", "tries"), [(SUPPORTED, 2), (SUPPORTED & ~Feature.SCENE_CORRECTIONS, 1)])
def test_only_a_node_with_the_same_stall_rule_gets_the_second_try(features, tries):
    made, starts = farm(0, 3, config=SchedConfig(progress_seconds=8.0), check_every=50), []

    def stuck(host, _render):
        starts.append(host)
        return Stuck(30.0)

    made.world.stuck = stuck
    for host in (1, 2):
        made.infos[host] = replace(made.infos[host], features=features)
    made.start_all()
    made.simulation.run(1.0)

    made.run_until_done(made.submit(0, manifest(frames=1, buckets=1)), LIMIT)

    assert len(starts) == tries


def test_a_program_that_counts_to_100_percent_for_ever_is_ended_like_any_other_loop():
    clock, limits = StallClock(0.0), stall_limits(10 * MINUTE, 0, 0)

    def count(minute):
        clock.note_fraction(minute * MINUTE, 0.5)
        clock.note_fraction((minute + 0.5) * MINUTE, 1.0)
        return clock.stall(limits, (minute + 1) * MINUTE)

    stalls = [count(minute) for minute in range(8 * 60)]

    assert stalls.index(Stall.COMPUTING) == 100 + 6 * 60
    assert Stall.ASLEEP not in stalls


def test_a_new_maximum_is_progress_however_often_the_fraction_has_fallen():
    clock = StallClock(0.0)

    for second in range(1, 500):
        clock.note_fraction(second, 0.0)
        clock.note_fraction(second, second / 500)

    assert clock.progressed_at == 499
