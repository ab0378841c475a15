"""One node sends each alert for the whole farm. Duplicates need a crash or a partition."""

from __future__ import annotations

import pytest

from mesh.journal import leases, machine, notifier
from mesh.journal.notifier import NotifierState
from mesh.model.alerts import AlertEvent
from tests.support.journal_farm import ALL_EVENTS, JournalFarm, Machine
from tests.support.soak import few

LOST = AlertEvent.MACHINE_LOST


def started(seed, *machines):
    """They start a second apart, so the first is the oldest."""
    farm = JournalFarm(seed, *machines)
    for one in machines:
        farm.start(one)
        farm.run(1)
    farm.run(10)
    return farm


def three(**settings):
    return Machine("ada", ALL_EVENTS, **settings), Machine("grace", ALL_EVENTS, **settings), Machine("linus")


def a_busy_day(seed, *, crashes=False):
    """Machines come and go, and observe events late and repeatedly. Returns the farm, the events, and the number of alerts
    that a machine was sending when it crashed."""
    machines = [Machine(f"m{number}", ALL_EVENTS * (number % 2)) for number in range(7)]
    farm = started(seed, *machines)
    rng, happened, interrupted = farm.rng, [], 0
    for step in range(40):
        up = [one for one in machines if one.journal and not one.leaving]
        chosen = rng.choice(machines)
        stays = [one for one in up if one is not chosen and farm.now - one.started > 10]
        if chosen.journal is None:
            farm.start(chosen)
            for title in happened:
                farm.observe(chosen, title)
        elif chosen in up and stays and crashes and rng.random() < 0.5:
            if chosen.journal.notifier.state is NotifierState.SENDING:
                interrupted += len([titles for name, titles in farm.sent if name == chosen.name][-1])
            farm.crash(chosen)
        elif chosen in up and stays:
            farm.stop(chosen)
        if step % 3 == 0:
            happened.append(f"event {step}")
            up = [one for one in machines if one.journal]
            for observer in rng.sample(up, rng.randint(1, len(up))):
                farm.observe(observer, happened[-1])
        farm.run(rng.uniform(0, 5))
    farm.run(15)
    farm.start(*(one for one in machines if one.journal is None))
    farm.run(200)
    return farm, happened, interrupted


@pytest.mark.parametrize("seed", few(range(100), 4))
def test_each_event_is_sent_exactly_once_while_machines_stop_and_start(seed):
    farm, happened, _ = a_busy_day(seed)
    assert farm.counts == dict.fromkeys(happened, 1)


@pytest.mark.parametrize("seed", few(range(100), 3))
def test_a_crash_loses_no_event_and_repeats_only_what_was_being_sent(seed):
    farm, happened, interrupted = a_busy_day(seed, crashes=True)
    assert set(farm.counts) == set(happened)
    assert farm.counts.total() <= len(happened) + interrupted


@pytest.mark.parametrize(
    ("owner", "name", "bug"),
    [
        (leases.SendLeases, "acquire", lambda *_: True),
        (machine, "within_limits", lambda _entries: ()),
        (notifier, "ALONE_SECONDS", 0.0),
    ],
    ids=[
        "every lease is granted",
        "arbiters withhold receipts",
        "a node that starts does not wait for its peers",
    ],
)
def test_a_planted_bug_causes_duplicates(monkeypatch, owner, name, bug):
    def duplicates():
        ada, grace, linus = three()
        farm = started(0, ada, grace, linus)
        farm.stop(grace)
        farm.observe(linus, "first")
        farm.run(20)
        # Grace returns and observes the same event. Its anti-entropy is slow, and its clock makes it look oldest.
        with monkeypatch.context() as slow:
            slow.setattr(machine.JournalReplica, "on_summary", lambda *_: None)
            slow.setattr(
                Machine,
                "peer",
                property(lambda one, real=Machine.peer.fget: _oldest(real(one), one is grace)),
            )
            farm.start(grace)
            farm.observe(grace, "first")
            farm.run(20)
            # Ada overlooks Grace for a moment, so both take themselves for the sender.
            farm.feed(ada, machine.JournalPeers((linus.peer,)))
            farm.observe(linus, "second")
            farm.run(60)
        return farm.counts.total() - 2

    assert duplicates() == 0
    monkeypatch.setattr(owner, name, bug)
    assert duplicates() > 0


def _oldest(peer, is_oldest):
    return type(peer)(peer.node, 1, peer.group, peer.events) if is_oldest else peer


def test_another_node_takes_over_from_a_sender_that_dies_while_sending():
    ada, grace, linus = three()
    farm = started(1, ada, grace, linus)
    farm.observe(linus, "shot")
    while not farm.sent:
        farm.run(0.1)
    farm.crash(ada)
    farm.run(20)
    assert farm.sent == [("ada", ["shot"]), ("grace", ["shot"])]


def test_an_event_waits_for_the_only_sender_even_if_its_observer_restarts():
    ada, linus = Machine("ada", ALL_EVENTS), Machine("linus")
    farm = started(2, ada, linus)
    farm.stop(ada)
    farm.observe(linus, "shot")
    farm.crash(linus)
    farm.run(600)
    farm.start(linus, ada)
    farm.run(60)
    assert farm.sent == [("ada", ["shot"])]


def test_the_next_sender_steps_in_if_the_first_cannot_reach_the_destination():
    ada, grace, linus = three()
    ada.has_internet = False
    farm = started(3, ada, grace, linus)
    farm.observe(linus, "shot")
    farm.run(60)
    ada.has_internet = True
    farm.run(600)
    assert farm.sent == [("grace", ["shot"])]


def test_a_farm_of_one_retries_until_the_destination_is_back():
    ada = Machine("ada", ALL_EVENTS, has_internet=False)
    farm = JournalFarm(4, ada)
    farm.start(ada, expects_peers=False)
    farm.observe(ada, "shot")
    farm.run(3600)
    ada.has_internet = True
    farm.run(620)
    assert farm.sent == [("ada", ["shot"])]


def test_each_side_of_a_partition_sends_once_and_healing_repeats_nothing():
    ada, grace, linus = three()
    farm = started(5, ada, grace, linus)
    farm.move(grace, side=1)
    for observer in (ada, grace):
        farm.observe(observer, "both")
    farm.observe(grace, "far side")
    farm.run(120)
    farm.move(grace, side=0)
    farm.run(120)
    assert farm.counts == {"both": 2, "far side": 1}


def test_each_group_sends_once_and_only_the_events_that_it_lists():
    ada, grace = Machine("ada", AlertEvent.JOB_FAILED.bit), Machine("grace", ALL_EVENTS)
    desk = Machine("desk", AlertEvent.JOB_DELIVERED.bit, group=7)
    farm = started(6, ada, grace, desk)
    farm.observe(ada, "delivered")
    farm.observe(desk, "failed", AlertEvent.JOB_FAILED)
    farm.run(120)
    assert sorted(farm.sent) == [("ada", ["failed"]), ("desk", ["delivered"]), ("grace", ["delivered"])]


def test_a_condition_is_sent_only_if_it_outlasts_the_senders_delay():
    ada, grace, linus = three(delays={LOST: 60})
    farm = started(7, ada, grace, linus)
    for title in ("rebooting", "broken"):
        farm.observe(linus, title, LOST)
    farm.run(55)
    assert farm.sent == []
    farm.clear(linus, "rebooting", LOST)
    farm.run(120)
    assert farm.sent == [("ada", ["broken"])]


def test_a_new_sender_reports_present_conditions_but_not_earlier_jobs():
    ada, linus = Machine("ada", ALL_EVENTS), Machine("linus")
    farm = JournalFarm(8, ada, linus)
    farm.start(linus)
    farm.observe(linus, "old job")
    farm.observe(linus, "still lost", LOST)
    farm.run(60)
    ada.since_ms = farm.unix_ms
    farm.start(ada)
    farm.run(60)
    assert farm.sent == [("ada", ["still lost"])]


def test_a_power_cut_is_one_notification():
    ada, grace, linus = three(delays={LOST: 60})
    farm = started(9, ada, grace, linus)
    for number in range(20):
        farm.observe(linus, f"machine {number}", LOST)
        farm.run(0.5)
    farm.run(120)
    assert [len(titles) for _, titles in farm.sent] == [20]
