"""Pool workers come and go in the simulator. Their frames stay, and nothing else of them does."""

import pytest

from mesh.gossip.signatures import sign_accusation
from mesh.model.status import JobState, NodeState
from mesh.sched.events import EditJobRegister
from mesh.wire.effects import DatagramReceived, MessageReceived
from mesh.wire.gossip import EngineBuild, handle_of
from mesh.wire.jobs import EditName, JobForgotten
from tests.support.soak import scaled
from tools.sim.farm import manifest
from tools.sim.gossip import SimKeys
from tools.sim.pools import PoolFarm

WAVE = scaled(2, 1)
LATEST_ONLY = {"BulletinSender", "Reachability", "ReachabilityResult", "Speculation"}
"""These keep the latest news, witnesses of this node's address, and stragglers until newer ones replace them."""


def views(farm, index=0):
    return farm.mesh.core(index).scheduler.views


def finish(farm, job, index=0):
    farm.mesh.run_until(lambda: index in farm.mesh.done_on(job), 120, "the job is not done")


def traces(farm, index, workers):
    """The classes in which a node still has an ID, key, name or address of these workers."""
    places = [farm.mesh.hosts[one].place for one in workers]
    marks = {
        mark for at in places for mark in (at.node, handle_of(at.node), at.public_key, at.name, at.address[0])
    }
    return {
        holder.__name__ for holder, one in farm.state(index) if isinstance(one, bytes | str) and one in marks
    }


def test_the_state_stays_bounded_while_workers_come_and_go(record_property):
    """Waves overlap, so a departed worker could be passed on from wave to wave. Some workers are killed."""
    farm = PoolFarm(1, keep_seconds=30, check_every=500)
    waves, seconds = scaled((18, 28), (20_000, 0))
    paused = farm.mesh.submit(0, manifest("paused"))
    farm.simulation.deliver(farm.mesh.hosts[0], EditJobRegister(paused, EditName.PAUSED, number=1))
    sizes, before = [], range(0)
    for wave in range(1, waves + 1):
        workers = farm.start(WAVE)
        if wave % scaled(3, 200) == 1:
            shot = manifest(f"shot {wave}", frames=10, buckets=1)
            job = farm.mesh.submit(0, shot)
        farm.wait(seconds)
        farm.stop(before, killed=[index for index in before if index % 11 == 0])
        before = workers
        if wave % scaled(3, 200) == 1:
            finish(farm, job)
            farm.mesh.check_results(job, shot)
        if wave % scaled(9, 2000) == 0:
            sizes.append(sum(1 for index in range(3) for _ in farm.state(index)))
    record_property("references", sizes)

    assert max(sizes) < scaled(1.15, 1.5) * sizes[0]
    assert set(views(farm, before[0]).jobs()) <= {paused, job}
    assert "MemberTable" in traces(farm, 0, before)
    assert traces(farm, 0, range(3, waves * WAVE // 3)) <= LATEST_ONLY
    farm.stop(before)
    farm.wait(300)
    for index in range(3):
        assert traces(farm, index, range(3, before.stop)) <= LATEST_ONLY


def test_nothing_at_all_is_kept_for_each_worker():
    """The test above allows for some growth, because its jobs fill the bounded lists of recent blocks and ended jobs."""
    farm, sizes = PoolFarm(1, permanent=1, check_every=500), []
    for count in (12, 24):
        for _ in range(count):
            workers = farm.start(1)
            farm.mesh.run_until(lambda: farm.mesh.core(0).membership.live == 2, 30, "it does not join")
            farm.stop(workers)
        farm.wait(300)
        sizes.append(sum(1 for _ in farm.state(0)))

    assert sizes[1] - sizes[0] < 24


def test_workers_hold_no_ledger_and_no_safety_copy():
    farm, shot = PoolFarm(2), manifest(frames=8, buckets=1)
    permanent = {host.place.node for host in farm.mesh.hosts}
    workers = farm.start(4)
    farm.wait(3)
    job = farm.mesh.submit(0, shot)
    finish(farm, job)
    view = views(farm).job(job)
    assert set(view.keepers) == permanent
    assert len(permanent.intersection(view.durable_on)) == len(view.durable_on) == 2

    lost = [0, *workers]
    farm.stop(lost, killed=lost)
    farm.wait(60)

    assert views(farm, 1).job(job).state is JobState.DONE
    farm.mesh.check_results(job, shot)


def test_a_result_counts_only_once_a_permanent_node_has_it():
    farm = PoolFarm(3, permanent=1)
    farm.start(2)
    job = farm.mesh.submit(0, manifest(frames=4, buckets=1))
    disk = farm.mesh.world.disk(farm.mesh.hosts[0])
    disk.full = True
    farm.wait(20)
    assert views(farm, 1).awaits_copies()
    assert views(farm).job(job).frames_done == 0

    disk.full = False
    finish(farm, job)


def test_later_workers_add_nothing_to_a_finished_job():
    farm = PoolFarm(4)
    farm.start(1)
    job = farm.mesh.submit(0, manifest(frames=2, buckets=1))
    finish(farm, job)
    farm.wait(5)
    before = views(farm).ledger_checksum(job)

    (late,) = farm.start(1)
    farm.wait(10)

    assert views(farm, late).job(job).state is JobState.DONE
    assert views(farm).ledger_checksum(job) == before


@pytest.mark.parametrize("victim", [0, 1, 2], ids=["current", "older", "worker"])
def test_a_death_is_noticed_although_workers_and_older_nodes_cannot_see_each_other(victim):
    farm = PoolFarm(5, permanent=2, older=[1])
    farm.start(1)
    farm.wait(10)
    assert [len(farm.mesh.core(index).membership.members()) for index in range(3)] == [3, 2, 2]

    farm.simulation.kill(victim)
    farm.wait(45)

    for witness in [0] if victim else [1, 2]:
        assert (
            farm.mesh.core(witness).membership.view(farm.mesh.hosts[victim].place.node).state
            is NodeState.DEAD
        )


@pytest.mark.parametrize("killed", [False, True])
def test_a_site_of_workers_renders_and_is_forgotten(killed):
    farm = PoolFarm(6, permanent=2, keep_seconds=30)
    workers = farm.start(4, "campus")
    finish(farm, farm.mesh.submit(0, manifest(frames=8, buckets=1)))
    farm.wait(20)

    farm.stop(workers, killed=workers if killed else ())
    farm.wait(300)

    assert traces(farm, 0, workers) | traces(farm, 1, workers) <= LATEST_ONLY


@pytest.mark.parametrize("rendering", [(), (0,)])
def test_workers_get_the_work_that_an_older_node_owns(rendering):
    farm = PoolFarm(7, permanent=2, older=[0], rendering=rendering)
    farm.start(4)
    farm.wait(5)
    shot = manifest(frames=20, buckets=4)
    job = farm.mesh.submit(0, shot)
    finish(farm, job, 1)

    workers = views(farm, 1).pools(job)
    assert sum(one.buckets for one in views(farm, 1).job(job).shares if one.node in workers) > 40


def test_one_survivor_soon_finds_a_whole_batch_dead():
    farm = PoolFarm(8, permanent=1, check_every=100)
    workers = farm.start(30)
    farm.mesh.run_until(lambda: farm.mesh.core(0).membership.live == 31, 30, "the workers do not join")

    farm.stop(workers, killed=workers)
    farm.wait(90)

    assert farm.mesh.core(0).membership.live == 1


@pytest.mark.parametrize(
    ("accuser", "state"), [(2, NodeState.SUSPECT), (3, NodeState.ALIVE)], ids=["permanent", "worker"]
)
def test_only_a_permanent_member_can_accuse_another(accuser, state):
    farm = PoolFarm(9)
    farm.start(1)
    farm.wait(5)
    at, judge = farm.mesh.hosts[accuser].place, farm.mesh.core(0).membership
    target = farm.mesh.memory.verify_record(farm.mesh.core(1).membership.record)
    accusation = sign_accusation(target, handle_of(at.node), SimKeys(at.public_key))

    judge.handle(DatagramReceived(at.address, (accusation,)), farm.simulation.now)

    assert judge.view(at.node)
    assert judge.view(target.node).state is state


@pytest.mark.parametrize(("senders", "is_believed"), [((1,), True), ((2, 3), False)])
def test_only_permanent_members_can_report_that_a_job_is_over_and_forgotten(senders, is_believed):
    farm = PoolFarm(10, permanent=2)
    farm.start(2)
    farm.wait(5)
    job = farm.mesh.submit(0, manifest(engine=EngineBuild("builtin", "absent")))
    farm.wait(2)
    assert not views(farm).job(job).waits.forgotten

    for sender in senders:
        report = MessageReceived(farm.mesh.hosts[sender].place.node, JobForgotten(job))
        farm.mesh.core(0).scheduler.handle(report, farm.simulation.now)

    assert views(farm).job(job).waits.forgotten is is_believed
