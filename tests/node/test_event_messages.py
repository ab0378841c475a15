"""The event log tells what happens, in sentences."""

from __future__ import annotations

from mesh.gossip.events import MemberUp
from mesh.model.ids import Boot, NodeId
from mesh.node.monitoring.event_log import EventLog
from mesh.node.monitoring.event_messages import EventFormatter

ADA = NodeId(b"a" * 32)


def test_what_an_earlier_life_left_on_the_disk_is_no_news() -> None:
    # given a node that starts again
    event_log = EventLog()
    event_formatter = EventFormatter(
        event_log, lambda _node: "ada", lambda _said: "ada", lambda _job: "film", lambda _job: 1
    )

    # when it reads what it knew, and then hears of something
    with event_formatter.silent():
        event_formatter.tell(MemberUp(ADA, Boot(1)))
    assert event_log.newest(10) == ()
    event_formatter.tell(MemberUp(ADA, Boot(1)))

    # then only that is told
    assert [event.text for event in event_log.newest(10)] == ["ada is online"]


def test_what_happened_before_it_was_heard_of_stands_at_its_own_time() -> None:
    event_log = EventLog()
    event_log.say("node-up", "ada is online")
    event_log.say("mesh-admitted", "ada created the mesh", at_ms=1000)
    event_log.say("mesh-granted", "by a clock that is fast", at_ms=2**62)
    founded, here, fast = event_log.newest(10)
    assert (founded.text, founded.unix_ms) == ("ada created the mesh", 1000)
    assert here.unix_ms <= fast.unix_ms < 2**62
