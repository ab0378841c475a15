"""The event log tells what happens, in sentences."""

from __future__ import annotations

from dataclasses import replace

from mesh.gossip.events import MemberUp
from mesh.model.ids import Boot, JobId, NodeId
from mesh.model.progressive import Progressive
from mesh.model.units import Unit
from mesh.node.monitoring.event_log import EventLog
from mesh.node.monitoring.event_messages import EventFormatter, describe
from mesh.sched.notifications import JobKnown, WorkReassigned
from tools.sim.farm import manifest

ADA = NodeId(b"a" * 32)
FILM = manifest(frames=1)
STILL = replace(FILM, progressive=Progressive(), traits=replace(FILM.traits, samples=4096))


def test_what_an_earlier_life_left_on_the_disk_is_no_news() -> None:
    # given a node that starts again
    event_log = EventLog()
    event_formatter = EventFormatter(
        event_log, lambda _node: "ada", lambda _said: "ada", lambda _job: "film", lambda _job: None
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


def test_samples_are_counted_and_buckets_are_numbered() -> None:
    assert describe(Unit(1, 2048, 2064), STILL) == "frame 1, 16 samples"
    assert describe(Unit(1, 8, 12), FILM) == "frame 1, buckets 8-11 of 16"


def test_the_samples_of_a_still_are_reported_as_reassigned_only_if_a_node_lost_them() -> None:
    event_log = EventLog()
    event_formatter = EventFormatter(
        event_log, lambda _node: "ada", lambda _said: "ada", lambda _job: "poster", lambda _job: STILL
    )
    for lost in (None, ADA):
        event_formatter.tell(WorkReassigned(JobId(b"j" * 32), lost, 200, 1))
    assert [event.text for event in event_log.newest(10)] == [
        "ada's unfinished work on poster was reassigned (1 frame, 200 samples)"
    ]


def test_the_parts_of_a_movie_are_not_counted_as_frames() -> None:
    event_log = EventLog()
    event_formatter = EventFormatter(event_log, str, str, str, lambda _job: None)
    for one in (FILM, replace(FILM, engine="movie")):
        event_formatter.tell(JobKnown(JobId(b"j" * 32), manifest=one, submitter=ADA))
    submitted = f"{FILM.submitter} submitted {FILM.name}"
    assert [event.text for event in event_log.after(0)] == [f"{submitted}: 1 frame", submitted]
