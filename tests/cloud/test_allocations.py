"""With a cluster manager, a machine may wait in the queue, and its allocation decides when it has ended."""

import pytest

from mesh.cloud.allocations import Allocation
from mesh.cloud.autoscaler import (
    Autoscaler,
    JobsPassedOver,
    MachinePresence,
    PoolCommandEnded,
    PoolSurvey,
    StartMachine,
    StopMachine,
)
from mesh.cloud.demand import JobDemand

NAME, JOB, PATIENCE, DAY = "cluster-1", b"j" * 32, 600.0, 86_400.0
WORK = (JobDemand(JOB, 100, 3600.0),)


class Pool:
    """One machine, whose job has just been submitted."""

    def __init__(self):
        self.now = 0.0
        self.restart()
        assert self.survey(None) == [StartMachine(NAME)]

    def restart(self):
        self.scaler = Autoscaler((NAME,), period=300.0, patience=PATIENCE)

    def survey(self, allocation, seen=None, *, after=10.0, work=WORK, succeeds=True):
        self.now += after
        allocations = {NAME: allocation} if allocation else {}
        effects = self.scaler.handle(
            PoolSurvey(True, work, seen={NAME: seen}, allocations=allocations), self.now
        )
        if effects:
            self.scaler.handle(PoolCommandEnded(NAME, succeeds), self.now)
        return effects


def test_the_time_to_boot_counts_from_the_end_of_the_queue():
    pool = Pool()

    assert pool.survey(Allocation.QUEUED) == pool.survey(Allocation.QUEUED, after=DAY) == []
    assert pool.survey(Allocation.RUNNING) == pool.survey(Allocation.RUNNING, after=PATIENCE - 1) == []
    assert pool.survey(Allocation.RUNNING) == [StopMachine(NAME, "it did not join in time")]


def test_a_waiting_allocation_is_cancelled_when_the_work_is_done_and_again_if_that_fails():
    pool = Pool()

    assert pool.survey(Allocation.QUEUED, work=(), succeeds=False) == [StopMachine(NAME)]
    assert pool.survey(Allocation.QUEUED, work=()) == []
    assert pool.survey(Allocation.QUEUED, work=(), after=60) == [StopMachine(NAME)]
    assert pool.scaler.is_at_rest


@pytest.mark.parametrize("allocation", [Allocation.QUEUED, Allocation.RUNNING])
def test_a_restarted_node_adopts_its_allocations(allocation):
    pool = Pool()
    pool.restart()

    assert pool.survey(allocation, work=()) == pool.survey(allocation, after=60) == []
    assert not pool.scaler.is_at_rest


def test_a_suspended_worker_is_not_unreachable():
    pool = Pool()
    pool.survey(Allocation.RUNNING, MachinePresence.WORKING)

    assert pool.survey(Allocation.QUEUED, after=DAY) == pool.survey(Allocation.RUNNING) == []


@pytest.mark.parametrize(
    ("end", "is_replaced"),
    [(Allocation.INTERRUPTED, True), (None, True), (Allocation.FINISHED, False), (Allocation.FAILED, False)],
)
def test_a_worker_that_rendered_nothing_is_replaced_only_if_it_was_interrupted(end, is_replaced):
    pool = Pool()
    pool.survey(Allocation.RUNNING, MachinePresence.WORKING)

    assert pool.survey(Allocation.RUNNING, MachinePresence.LEFT) == []
    assert (JobsPassedOver(NAME, (JOB,)) in pool.survey(end, MachinePresence.LEFT)) is not is_replaced
    assert pool.survey(end, MachinePresence.LEFT) == [StartMachine(NAME)] * is_replaced


def test_a_worker_that_cannot_start_is_noticed_at_once_and_tried_again_later():
    pool = Pool()

    assert pool.survey(Allocation.FAILED) == [StopMachine(NAME, "its allocation ended before it joined")]
    assert pool.survey(Allocation.FAILED) == []
    assert pool.survey(Allocation.FAILED, after=300) == [StartMachine(NAME)]


@pytest.mark.parametrize("is_stranded", [True, False])
def test_the_last_frames_get_a_worker_if_no_other_machine_can_render_them(is_stranded):
    pool, rest = Pool(), (JobDemand(JOB, 2, 20.0, is_stranded),)
    pool.survey(Allocation.RUNNING, MachinePresence.WORKING)
    pool.survey(Allocation.INTERRUPTED, work=rest)

    assert pool.survey(None, work=rest) == [StartMachine(NAME)] * is_stranded


@pytest.mark.parametrize("end", [Allocation.INTERRUPTED, Allocation.FAILED])
def test_a_spare_worker_does_not_keep_a_productive_one_from_being_replaced(end):
    scaler = Autoscaler(("busy", "spare"), period=300.0, patience=PATIENCE)

    def survey(now, **allocations):
        seen = {name: MachinePresence.WORKING for name, one in allocations.items() if one.is_active}
        found = PoolSurvey(True, WORK, seen=seen, productive=frozenset({"busy"}), allocations=allocations)
        effects = scaler.handle(found, now)
        for one in effects:
            if isinstance(one, StartMachine | StopMachine):
                scaler.handle(PoolCommandEnded(one.name, True), now)
        return effects

    survey(0)
    survey(10, busy=Allocation.RUNNING, spare=Allocation.RUNNING)
    assert JobsPassedOver("spare", (JOB,)) in survey(80, busy=Allocation.RUNNING, spare=Allocation.FINISHED)

    assert StartMachine("spare") in survey(90, busy=end)


def test_an_allocation_that_could_not_be_cancelled_is_used_when_work_returns():
    pool = Pool()
    pool.survey(Allocation.QUEUED, work=(), succeeds=False)

    assert (
        pool.survey(Allocation.QUEUED, after=60)
        == pool.survey(Allocation.RUNNING, MachinePresence.WORKING)
        == []
    )
