"""Scout frames, start times and machine limits in the simulator. Two nodes keep the ledger, so most do not."""

from __future__ import annotations

from dataclasses import replace

import pytest

from mesh.config.cloud import CloudConfig
from mesh.model.controls import JobControls
from mesh.model.features import SUPPORTED, Feature
from mesh.model.policy import FrameOrder, JobPolicy
from mesh.model.status import JobState
from mesh.sched.config import SchedConfig
from mesh.sched.events import ClockReading, EditJobRegister, RerenderFrames, RetryJob, Woke
from mesh.services.cloud.survey import _demand, _may_use_cloud
from mesh.wire.gossip import EngineBuild
from mesh.wire.jobs import EditName
from tests.support.soak import few
from tools.sim.farm import farm, manifest

SEEDS = few(tuple(range(1, 21)))


def started(seed=1, nodes=5, seconds=lambda *_: 0.25, **config):
    made = farm(
        seed, nodes, config=SchedConfig(**{"keepers": 2} | config), bucket_seconds=seconds, check_every=20
    )
    made.world.steps = 2
    made.start_all()
    made.simulation.run(1.0)
    return made


def submit(made, of, **controls):
    return made.submit(0, of, JobPolicy(controls=JobControls(**controls)))


def run(made, seconds):
    """Return the most nodes that rendered at once."""
    most, end = 0, made.simulation.now + seconds
    while made.simulation.now < end:
        made.simulation.run(made.simulation.now + 0.02)
        most = max(most, len(made.world.rendering))
    return most


def tell(made, event, host=0):
    made.simulation.deliver(made.hosts[host], event)


def frames_begun(made):
    return {unit.frame for _, _, unit in made.world.started}


def views(made, job):
    return [made.scheduler(host.place.index).views.job(job) for host in made.hosts if host.running]


# --- scout frames -----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("policy", "has_last_step"),
    [(JobPolicy(), False), (JobPolicy(chunk=4), True), (JobPolicy(order=FrameOrder.SCATTERED), False)],
)
def test_every_node_sees_the_pause_and_the_estimate_without_the_submitter(policy, has_last_step):
    made, of = started(), manifest(frames=21, buckets=4, has_last_step=has_last_step)
    job = made.submit(0, of, replace(policy, controls=JobControls(scout=3)))
    run(made, 0.2)
    made.kill(0)
    run(made, 25)
    assert frames_begun(made) == {1, 11, 21}
    for view in views(made, job):
        assert view.state is JobState.PAUSED
        assert view.scouting.seconds_left == pytest.approx(5 * (1.5 if has_last_step else 1.0), rel=0.1)
    made.boot(0)
    run(made, 5)
    assert frames_begun(made) == {1, 11, 21}
    tell(made, EditJobRegister(job, EditName.SCOUT), host=3)
    made.run_until_done(job, 30)
    made.check_results(job, of, policy)


@pytest.mark.parametrize(("frames", "scout"), [(1, 1), (3, 3), (3, 50)])
def test_a_job_with_no_other_frames_does_not_pause(frames, scout):
    made = started()
    job = submit(made, manifest(frames=frames, buckets=4), scout=scout)
    made.run_until_done(job, 10)
    assert views(made, job)[0].scouting is None


def test_retry_and_rerender_repeat_only_scout_frames():
    made = started()
    made.world.fails = lambda _host, unit: "broken" if unit.frame == 9 else None
    job = submit(made, manifest(frames=9, buckets=1), scout=2)
    run(made, 5)
    assert {(one.state, one.scouting.failed) for one in views(made, job)} == {(JobState.PAUSED, 1)}
    made.world.fails = lambda *_: None
    for event, expected in ((RetryJob(job), {9}), (RerenderFrames(job, "1-5"), {1})):
        made.world.started.clear()
        tell(made, event)
        run(made, 5)
        assert frames_begun(made) == expected
        assert {(one.state, one.scouting.done) for one in views(made, job)} == {(JobState.PAUSED, 2)}


def test_a_scout_frame_that_is_lost_during_the_review_is_rendered_again_by_any_node():
    made = started(away_seconds=5)
    policy = JobPolicy(on=(made.node(1),), controls=JobControls(scout=1))
    job = made.submit(0, manifest(frames=9, buckets=1), policy)
    run(made, 60)
    for holder in (0, 1):
        made.kill(holder)
    run(made, 30)
    (other,) = set(map(made.node, (2, 3, 4))).difference(views(made, job)[0].keepers)
    made.world.started.clear()
    tell(made, EditJobRegister(job, EditName.ON, nodes=(other,)), host=2)
    run(made, 30)
    assert frames_begun(made) == {5}
    assert {one.state for one in views(made, job)} == {JobState.PAUSED}


# --- start time -------------------------------------------------------------------------------------------


def test_a_job_starts_on_time_after_a_restart_and_without_its_submitter():
    made = started(nodes=3)
    job = submit(made, manifest(frames=6, buckets=1), start_ms=25_000)
    run(made, 2)
    for host in (0, 1):
        made.kill(host)
    run(made, 5)
    made.boot(1)
    made.run_until_done(job, 30)
    assert 24.999 <= made.world.started[0][0] < 25.5


@pytest.mark.parametrize("event", [Woke(3600.0), ClockReading(3_602_000)])
def test_the_start_time_follows_a_sleep_and_a_clock_that_is_set(event):
    made = started(nodes=1)
    job = submit(made, manifest(frames=2, buckets=1), start_ms=3_600_000)
    assert run(made, 1) == 0
    tell(made, event)
    made.run_until_done(job, 15)


# --- machine limit ----------------------------------------------------------------------------------------


@pytest.mark.parametrize("seed", SEEDS)
def test_the_limit_holds_and_is_used_through_deaths_and_restarts(seed):
    made, of = started(seed, 6, keepers=3), manifest(frames=110, buckets=4)
    job = submit(made, of, max_nodes=2)
    assert run(made, 4) == 2
    for victim in (0, max(made.world.rendering)):
        made.kill(victim)
        assert run(made, 7) <= 2
        assert run(made, 2) == 2
        made.boot(victim)
        assert run(made, 6) == 2
    assert run(made, 40) == 2
    assert made.is_done_anywhere(job)
    made.check_results(job, of)


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("frames", [1, 5])
def test_buckets_post_processing_and_duplicates_stay_on_the_same_machines(seed, frames):
    slow = []
    made = started(seed, seconds=lambda host, *_: 5.0 if host in slow else 0.25)
    job = submit(made, manifest(frames=frames, buckets=24, has_last_step=True), max_nodes=2)
    run(made, 3)
    slow.append(made.world.rendering[0])
    made.run_until_done(job, 120)
    assert len({host for _, host, _ in made.world.started}) == 2


@pytest.mark.parametrize("seed", SEEDS)
def test_a_failed_frame_moves_the_only_seat(seed):
    made = started(seed)
    made.world.fails = lambda _host, unit: "timed out" if unit.frame == 2 else None
    job = submit(made, manifest(frames=8, buckets=1), max_nodes=1)
    assert run(made, 20) == 1
    view = views(made, job)[0]
    assert (view.state, view.frames_done) == (JobState.FAILED, 7)
    assert len({failure.node for failure in view.failures}) == 3


@pytest.mark.parametrize("seed", SEEDS)
def test_edits_of_the_limit_lose_no_work(seed):
    made = started(seed)
    job = submit(made, manifest(frames=400, buckets=4))
    for limit in (0, 2, 1, 3, 0):
        tell(made, EditJobRegister(job, EditName.MAX_NODES, number=limit))
        run(made, 3)
        assert run(made, 1) == (limit or 5)
    units = [unit for _, _, unit in made.world.started]
    assert len(units) == len(set(units))


@pytest.mark.parametrize("seed", SEEDS)
def test_limited_jobs_get_different_machines_and_leave_the_rest_to_others(seed):
    made = started(seed)
    limits = {"a": 1, "b": 1, "c": 0}
    jobs = [submit(made, manifest(name, 400, 4), max_nodes=limit) for name, limit in limits.items()]
    run(made, 5)
    made.world.spent.clear()
    run(made, 10)
    assert [made.world.spent.get(job, 0) for job in jobs] == pytest.approx([10, 10, 30], rel=0.15)


@pytest.mark.parametrize("seed", SEEDS)
def test_each_side_of_a_split_has_its_own_limit_until_they_meet(seed):
    made = started(seed, 4)
    submit(made, manifest(frames=400, buckets=4), max_nodes=1)
    run(made, 3)
    made.partition([(0, 1), (2, 3)])
    assert run(made, 20) == 2
    made.heal()
    run(made, 10)
    assert run(made, 5) == 1


def test_audits_catch_the_only_seated_node_and_another_takes_over():
    builtin = EngineBuild("builtin", "1")
    made, of = (
        farm(1, 4, config=SchedConfig(audit_share=1.0), engines=lambda _: (builtin,)),
        manifest(frames=6, engine=builtin),
    )
    made.start_all()
    made.world.lies = lambda host, _unit: host == made.world.started[0][1]
    job = submit(made, of, max_nodes=1)
    made.run_until_done(job, 60)
    made.check_results(job, of)
    assert views(made, job)[0].distrusted == (made.node(made.world.started[0][1]),)


# --- cloud machines ---------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("controls", "seconds", "machines"),
    [
        ({}, 0.1, 50),
        ({"start_ms": 99_000}, 0.1, 0),
        ({"scout": 3}, 0.1, 3),
        ({"scout": 3}, 3, 0),
        ({"max_nodes": 2}, 0.1, 2),
    ],
)
def test_the_autoscaler_counts_only_work_that_can_run(controls, seconds, machines):
    made = started(nodes=1)
    job = submit(made, manifest(frames=50, buckets=1), **controls)
    run(made, seconds)
    (view,) = views(made, job)
    assert _may_use_cloud(view, CloudConfig()) * _demand(view).machines == machines


# --- all together -----------------------------------------------------------------------------------------


@pytest.mark.parametrize("seed", SEEDS)
def test_a_seat_at_any_site_gets_even_the_smallest_work(seed):
    made = farm(
        seed, 4, config=SchedConfig(keepers=2), bucket_seconds=lambda *_: 0.001, sites="aabc".__getitem__
    )
    made.start_all()
    job = submit(made, manifest(f"shot {seed}", 9, 1), scout=3, max_nodes=1, start_ms=7000)
    made.simulation.run(12.0)
    assert frames_begun(made) == {1, 5, 9}
    tell(made, EditJobRegister(job, EditName.SCOUT))
    made.run_until_done(job, 5)


# --- older nodes ------------------------------------------------------------------------------------------


@pytest.mark.parametrize("others_return", [False, True])
def test_an_older_node_that_joins_after_an_edit_does_not_stay_a_keeper(others_return):
    """As a keeper it would adopt work and ignore the limit. As the only one, it would assign no seats."""
    made = farm(1, 3)
    made.infos[2] = replace(made.infos[2], features=SUPPORTED & ~Feature.JOB_CONTROLS)
    for host in (0, 1):
        made.boot(host)
    run(made, 2)
    job = made.submit(0, manifest(frames=4, buckets=1), JobPolicy(paused=True))
    tell(made, EditJobRegister(job, EditName.MAX_NODES, number=1))
    made.boot(2)
    run(made, 3)
    if others_return:
        for change in (made.kill, made.boot):
            for host in (0, 1):
                change(host)
            run(made, 10)

    assert set(views(made, job)[0].keepers) == {made.node(0), made.node(1)}
