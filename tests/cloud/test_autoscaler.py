"""Cloud machines start for work that fills their billing time, and none is left running."""

import random

import pytest

from mesh.cloud import billing
from mesh.cloud.autoscaler import (
    FIRST_BACKOFF,
    Autoscaler,
    JobsPassedOver,
    MachinePresence,
    PoolCommandEnded,
    PoolSurvey,
    StartMachine,
    StopMachine,
)
from mesh.cloud.demand import JobDemand, more_machines
from tests.support.soak import few

HOUR, PATIENCE, BOOT, STEP = 3600.0, 600.0, 120.0, 20.0
NAMES = ("cloud-1", "cloud-2", "cloud-3")
JOB = b"j" * 32


@pytest.mark.parametrize(
    ("demand", "local", "cloud", "expected"),
    [
        (JobDemand(JOB, 100, 0.9 * HOUR), 0, 0, 0),
        (JobDemand(JOB, 100, 1.1 * HOUR), 0, 0, 1),
        (JobDemand(JOB, 100, 10.5 * HOUR), 4, 1, 5),
        (JobDemand(JOB, 100, 5.1 * HOUR), 4, 0, 0),  # the four finish too much while a fifth boots
        (JobDemand(JOB, 3, 100 * HOUR), 2, 0, 1),
        (JobDemand(JOB, 100, None), 2, 0, 0),
        (JobDemand(JOB, 100, None, is_stranded=True), 0, 0, 1),
        (JobDemand(JOB, 100, None, is_stranded=True), 0, 1, 0),
    ],
)
def test_a_machine_is_wanted_if_its_share_of_the_work_fills_a_period(demand, local, cloud, expected):
    assert more_machines([demand], local=local, cloud=cloud, period=HOUR, boot=BOOT) == expected


def test_a_long_bake_starts_no_machines_for_a_short_job_beside_it():
    demands = [JobDemand(JOB, 1, 100 * HOUR), JobDemand(JOB, 1000, 0.1 * HOUR)]

    assert more_machines(demands, local=1, cloud=0, period=HOUR, boot=BOOT) == 0


@pytest.mark.parametrize(
    ("minutes", "idle", "expected"),
    [(20, 900, False), (56, 900, True), (56, 10, False), (61, 900, False), (117, 60, True)],
)
def test_an_idle_machine_stops_shortly_before_its_next_period(minutes, idle, expected):
    assert billing.should_stop(minutes * 60, idle, HOUR) is expected


class Provider:
    """A cloud, its machines, and one job. Machines stop their nodes as real ones do, but never power off by themselves."""

    def __init__(self, hours, *, joins=True, renders=True, leaves=True):
        self.left, self.joins, self.renders, self.leaves = hours * HOUR, joins, renders, leaves
        self.now, self.started, self.worked, self.gone = 0.0, {}, {}, set()
        self.starts, self.runs, self.notes, self.fails = [], [], [], lambda effect: False
        self.restart()

    def restart(self):
        self.scaler = Autoscaler(NAMES, period=HOUR, patience=PATIENCE)

    def run(self, hours):
        for _ in range(int(hours * HOUR / STEP)):
            self.now += STEP
            seen = dict.fromkeys(self.gone, MachinePresence.LEFT)
            for name, started in self.started.items():
                if self.joins and self.now - started >= BOOT and name not in self.gone:
                    seen[name] = self.step(name, started)
            demands = (JobDemand(JOB, 1000, self.left),) if self.left > 0 else ()
            productive = frozenset(self.started) if self.renders else frozenset()
            self.feed(PoolSurvey(True, demands, 0, seen, productive, frozenset(self.started)))

    def step(self, name, started):
        if self.left > 0 and self.renders:
            self.left -= STEP
            self.worked[name] = self.now
            return MachinePresence.WORKING
        if self.leaves and billing.should_stop(self.now - started, self.now - self.worked[name], HOUR):
            self.gone.add(name)
        return MachinePresence.IDLE

    def feed(self, event):
        for effect in self.scaler.handle(event, self.now):
            if isinstance(effect, JobsPassedOver):
                self.notes.append(effect)
                continue
            succeeded = not self.fails(effect)
            if isinstance(effect, StartMachine):
                assert effect.name not in self.started
                self.started[effect.name] = self.worked[effect.name] = self.now
                self.gone.discard(effect.name)
                self.starts.append(self.now)
            elif succeeded and effect.name in self.started:
                self.runs.append(self.now - self.started.pop(effect.name))
            self.feed(PoolCommandEnded(effect.name, succeeded))


def test_machines_up_to_the_maximum_render_and_stop_within_their_paid_time():
    provider = Provider(hours=4.5)
    provider.run(3)
    assert provider.left <= 0
    assert [billing.billed(run, HOUR) for run in provider.runs] == [2 * HOUR] * 3
    assert not provider.started


def test_a_node_that_takes_over_leaves_booting_machines_alone_and_stops_them_later():
    provider = Provider(hours=2.5)
    provider.run(0.025)
    assert len(provider.started) == 2
    provider.restart()
    provider.run(3)
    assert (len(provider.starts), provider.started) == (2, {})
    assert min(provider.runs) > HOUR


def test_a_node_that_is_not_the_leader_does_nothing():
    scaler = Autoscaler(NAMES, period=HOUR, patience=PATIENCE)
    survey = PoolSurvey(False, (JobDemand(JOB, 100, 100 * HOUR),))
    assert [scaler.handle(survey, now) for now in (0.0, HOUR)] == [[], []]


def test_machines_that_never_join_are_stopped_and_tried_ever_more_rarely():
    provider = Provider(hours=100, joins=False)
    provider.run(4)
    assert set(provider.runs) == {PATIENCE}
    pauses = [
        later - earlier - PATIENCE
        for earlier, later in zip(provider.starts[2:], provider.starts[3:], strict=False)
    ]
    assert pauses[:4] == [FIRST_BACKOFF * 2**power for power in range(4)]


def test_no_more_machines_start_for_a_job_that_they_cannot_render():
    provider = Provider(hours=1.5, renders=False)
    provider.run(5)
    assert (len(provider.starts), provider.started) == (1, {})
    assert provider.notes == [JobsPassedOver("cloud-1", (JOB,))]


def test_a_machine_that_does_not_stop_by_itself_is_stopped():
    provider = Provider(hours=1.5, leaves=False)
    provider.run(4)
    assert (len(provider.runs), provider.started) == (1, {})


def test_a_failed_stop_is_repeated():
    provider, failures = Provider(hours=1.5), [True, True]
    provider.run(1)
    provider.fails = lambda effect: isinstance(effect, StopMachine) and failures and failures.pop()
    provider.run(1.2)
    assert (failures, provider.started) == ([], {})


@pytest.mark.parametrize("seed", few(range(200), 5))
def test_no_machine_is_left_running_whatever_fails(seed):
    rng = random.Random(seed)
    provider = Provider(hours=rng.uniform(2, 8))
    provider.fails = lambda _effect: rng.random() < 0.2
    for _ in range(10):
        provider.run(rng.uniform(0.01, 0.4))
        provider.restart()
    provider.fails = lambda _effect: False
    provider.run(10)
    assert provider.starts
    assert provider.left < HOUR
    assert not provider.started
