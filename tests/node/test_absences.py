"""Members that gossip does not know stay listed, and those that did not stop in order raise one alert."""

from __future__ import annotations

import random
from dataclasses import replace
from types import SimpleNamespace

import pytest

from mesh.gossip import events as gossip
from mesh.journal import events
from mesh.journal.machine import Journal
from mesh.journal.notifier import NotifierConfig
from mesh.journal.table import JournalTable, name_of
from mesh.model.alerts import AlertEvent
from mesh.model.features import SUPPORTED, Feature
from mesh.model.status import NodeState
from mesh.node.journal import machine_watch
from mesh.node.journal.cloud_runs import entry_of
from mesh.node.journal.machine_watch import MachineWatch
from mesh.node.journal.sightings import apply_entry, record_sighting
from mesh.node.journal.writer import JournalWriter, unix_ms
from mesh.node.membership.absences import Absences
from mesh.wire.gossip import Meta, handle_of
from mesh.wire.journal import CloudRunRecord, EntryKind, JournalEntry

ALIVE, _, DEAD, LEFT = NodeState


def node_id(name):
    return name.encode().ljust(32)


def member(name, state=ALIVE, boot=100, **meta):
    meta = Meta(**{"features": SUPPORTED, "release": "0.4.0", **meta})
    return gossip.Member(node_id(name), name, (f"{name}.test", 7401), boot, 3, state, False, meta, None, 0.0)


class Desk:
    """A node with a real journal, whose gossip and roster the test sets."""

    def __init__(self):
        self.me, self.now = node_id("desk"), 0.0
        self.standing = SimpleNamespace(admitted={}, removed={})
        self.journal = Journal(
            events.JournalPeer(self.me, 100, 0, 0), JournalTable(), NotifierConfig("desk"), random.Random(1)
        )
        self.journal.handle(events.StartJournal(unix_ms(), False), 0.0)
        self.writer = JournalWriter(self.journal, self.write)
        self.restart()

    def members(self):
        return tuple(self.known.values())

    def view(self, node):
        return self.known.get(node)

    def node_of(self, handle):
        return next((node for node in self.known if handle_of(node) == handle), None)

    def live_in_site(self, site):
        return [one.node for one in self.members() if one.meta.site == site]

    @property
    def is_alone(self):
        return sum(one.is_online for one in self.members()) == 1

    def write(self, entry):
        for effect in self.journal.handle(events.WriteEntry(entry), 0.0):
            if isinstance(effect, events.SaveEntry):
                apply_entry(self.absences, effect.name, effect.entry)

    def admit(self, name, at_ms=0):
        self.standing.admitted[node_id(name)] = SimpleNamespace(name=name, at_ms=at_ms)

    def restart(self, *running, boot=100):
        self.known = {self.me: member("desk", boot=boot)}
        self.absences = Absences(self, self, lambda _node: None)
        self.absences.has_waited = True
        for kind in EntryKind:
            for entry in self.journal.table.of_kind(kind):
                apply_entry(self.absences, name_of(entry), entry)
        node = SimpleNamespace(
            me=self.me,
            boot=boot,
            config=SimpleNamespace(name="desk"),
            members=self,
            core=SimpleNamespace(membership=self),
            absences=self.absences,
            directory=SimpleNamespace(is_removed=self.standing.removed.__contains__, node_name=bytes.decode),
        )
        self.watch = MachineWatch(node, self.writer)
        self.sees(*running)

    def sees(self, *members):
        for one in members:
            self.admit(one.name)
            self.known[one.node] = one
            down = gossip.MemberDown(one.node, one.boot, gossip.DownReason.DEAD)
            self.watch.notice(down if one.state is DEAD else gossip.MemberUp(one.node, one.boot))
        self.watch.update()

    def absent(self):
        return {one.name: one.state for one in self.absences.absent()}

    def alerts(self, after=60.0):
        """The titles of the open alerts after some seconds."""
        for seconds in (0.0, after):
            self.now += seconds
            self.watch.raise_absences()
            self.watch.update()
        return sorted(alert.title for _, alert in self.writer.open_alerts(AlertEvent.MACHINE_LOST))


@pytest.fixture
def desk(monkeypatch):
    desk = Desk()
    monkeypatch.setattr(machine_watch.trio, "current_time", lambda: desk.now)
    return desk


GOOD = member("good")


@pytest.mark.parametrize(
    ("last", "absent", "alerts"),
    [
        (member("x"), {"x": DEAD}, ["x is lost"]),
        (member("x", features=SUPPORTED - Feature.SIGHTINGS), {"x": DEAD}, ["x is lost"]),
        (member("x", DEAD), {"x": DEAD}, ["x is lost"]),
        (member("x", LEFT), {"x": LEFT}, []),
        (member("x", temporary=True), {}, []),
        (member("x", DEAD, temporary=True), {}, []),
        (member("x", LEFT, temporary=True), {}, []),
    ],
)
def test_what_a_member_was_last_seen_as_decides_after_a_power_cut(desk, last, absent, alerts):
    desk.sees(GOOD, last)
    desk.restart(GOOD)
    assert (desk.absent(), desk.alerts()) == (absent, alerts)
    assert desk.alerts() == alerts


@pytest.mark.parametrize(
    "end",
    [
        lambda desk: desk.sees(member("x", boot=200)),
        lambda desk: desk.sees(member("x")),
        lambda desk: desk.standing.removed.update({node_id("x"): None}),
        lambda desk: record_sighting(desk.writer, member("x", LEFT)),
    ],
    ids=["it starts", "it had only been cut off", "it is removed", "another node has heard its goodbye"],
)
def test_the_alert_ends_with_its_cause(desk, end):
    desk.sees(GOOD, member("x"))
    desk.restart(GOOD)
    assert desk.alerts(after=5.0) == []
    assert desk.alerts() == ["x is lost"]
    end(desk)
    assert desk.alerts() == []


def test_a_node_that_reaches_nobody_raises_one_alert_and_blames_nobody_when_it_returns(desk):
    farm = [member(f"r{number}") for number in range(50)]
    desk.sees(*farm)
    desk.restart()
    assert desk.alerts() == desk.alerts() == ["desk has lost all other machines"]
    assert len(desk.absences.unreachable(1)) == 50
    desk.sees(farm[0])
    assert desk.alerts(after=5.0) == []
    assert desk.absences.unreachable(1) == ()
    desk.sees(*farm[1:-1])
    assert desk.alerts() == ["r49 is lost"]


def test_a_machine_that_was_switched_off_is_not_unreachable(desk):
    desk.sees(member("laptop", LEFT))
    desk.restart()
    assert (desk.absences.unreachable(1), desk.alerts()) == ((), [])


def test_the_alert_of_a_site_covers_its_members(desk):
    far = [member(name, site="far") for name in "ab"]
    desk.sees(GOOD, *(replace(one, out_of_reach=True) for one in far))
    desk.watch.notice(gossip.SiteLost("far"))
    desk.watch.update()
    desk.restart(GOOD)
    assert desk.alerts() == ["The site far is unreachable"]


def test_members_without_a_sighting_are_listed_unless_they_are_cloud_machines_or_have_just_joined(desk):
    desk.admit("old")
    desk.admit("cloud-1")
    desk.admit("new", unix_ms())
    desk.write(entry_of(CloudRunRecord("cloud-1", unix_ms(), unix_ms(), 60.0)))
    desk.write(JournalEntry(EntryKind.MEMBER.value, node_id("old"), 1, unix_ms(), 1, b"damaged"))
    desk.sees(GOOD)
    assert (desk.absent(), desk.alerts()) == ({"old": DEAD}, [])


@pytest.mark.parametrize(
    ("features", "alerts"), [(SUPPORTED, []), (SUPPORTED - Feature.SIGHTINGS, ["x is lost"])]
)
def test_only_the_longest_running_nodes_that_have_the_feature_raise_the_alert(desk, features, alerts):
    desk.admit("x")
    record_sighting(desk.writer, member("x"))
    desk.sees(*(member(name, boot=1, features=features) for name in "abc"))
    assert desk.alerts() == alerts


@pytest.mark.parametrize(("started_ms", "alerts"), [(3_600_000, []), (-3_600_000, ["x is lost"])])
def test_a_node_that_stopped_in_order_misses_only_members_that_were_seen_since_its_start(
    desk, started_ms, alerts
):
    desk.sees(GOOD, member("x"))
    desk.watch.leave()
    desk.restart(GOOD, boot=unix_ms() + started_ms)
    assert (desk.absent(), desk.alerts()) == ({"x": DEAD}, alerts)


def test_a_power_cut_alerts_although_an_earlier_run_had_stopped_in_order(desk):
    desk.watch.leave()
    desk.restart(GOOD, member("x"), boot=200)
    desk.restart(GOOD, boot=unix_ms() + 3_600_000)
    assert desk.alerts() == ["x is lost"]


def test_a_lone_node_of_a_farm_of_two_does_not_blame_the_other(desk):
    desk.sees(GOOD)
    desk.restart()
    assert desk.alerts() == ["desk has lost all other machines"]


def test_what_the_journal_drops_is_forgotten(desk):
    desk.admit("cloud-1")
    first, second = (entry_of(CloudRunRecord("cloud-1", unix_ms() - age, 0, 60.0)) for age in (0, 9000))
    for run in (first, first, second):
        apply_entry(desk.absences, name_of(run), run)

    apply_entry(desk.absences, name_of(first), None)
    assert desk.absent() == {}
    apply_entry(desk.absences, name_of(second), None)
    assert desk.absent() == {"cloud-1": DEAD}
    assert list(desk.absences.sightings) == [desk.me]
    apply_entry(desk.absences, (EntryKind.MEMBER, desk.me), None)
    assert not desk.absences.sightings


def test_a_sighting_cannot_turn_a_member_that_gossip_has_described_into_a_cloud_machine(desk):
    desk.sees(GOOD, member("x", DEAD))
    record_sighting(desk.writer, member("x", boot=200, temporary=True))
    assert desk.alerts() == ["x is lost"]
    del desk.known[node_id("x")]
    assert (desk.absent(), desk.alerts()) == ({"x": DEAD}, ["x is lost"])
