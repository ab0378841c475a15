"""Mistakes of ours: each costs the event that it was met at, and no node, job or frame."""

from __future__ import annotations

import logging

import pytest

from mesh.model.ids import Boot, Digest, NodeId
from mesh.model.units import Unit
from mesh.node.monitoring.event_log import EventLog
from mesh.node.monitoring.internal_errors import STRICT, InternalErrors
from mesh.sched.events import Restore, Start
from mesh.sched.ledger.facts import Change, Facts
from mesh.sched.notifications import JobUnreadable
from mesh.sched.state.job import Job
from mesh.sched.storage.scenes import Scenes
from mesh.wire.effects import Effect, MessageReceived
from mesh.wire.jobs import JobWanted
from mesh.wire.ledger import Entry, LedgerDelta, ResultFact
from tests.support.sched_bench import A, B, Bench, log_run, on_disk, told
from tests.support.soak import few
from tools.sim.farm import job_id, manifest
from tools.sim.scenarios import play

PIXELS, UNBEARABLE = Digest(b"p" * 32), Digest(b"u" * 32)


@pytest.mark.parametrize("seed", few(range(1, 6)))
def test_nothing_is_lost_or_stays_wrong_wherever_mistakes_are_made(seed: int) -> None:
    """Any method of gossip, scheduler and fetcher raises now and then, on all nodes."""
    assert play("mesh-mistakes", seed, check_every=5)["mistakes"] > 0


# --- what fails again and again -----------------------------------------------------------------------------


def survive(bench: Bench, event: object) -> list[Effect]:
    """As NodeCore does."""
    try:
        return bench.tell(event)  # type: ignore[arg-type]  # events, all of them
    except ZeroDivisionError:
        effects = bench.machine.restart_after_error(bench.now)
        bench.effects += effects
        return effects


def result(frame: int, pixels: Digest) -> Entry:
    return Entry(result=ResultFact(Unit(frame, 0, 4), pixels, 1, 1.0))


def test_an_entry_that_we_fail_at_costs_its_author_a_log_and_nobody_the_job(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    learn = Facts.learn

    def failing(self: Facts, author: NodeId, entry: Entry, boot: Boot) -> Change:
        if entry.result is not None and entry.result.pixels == UNBEARABLE:
            raise ZeroDivisionError
        return learn(self, author, entry, boot)

    bench = Bench(slots=0)
    job = bench.submit(manifest(frames=3, buckets=4))
    monkeypatch.setattr(Facts, "learn", failing)
    said = LedgerDelta(job, (log_run(A, Boot(1), 1, (result(1, UNBEARABLE),)),), ())
    # When one member writes something that we fail at, and another goes on
    survive(bench, MessageReceived(A, said))
    bench.hear(B, LedgerDelta(job, (log_run(B, Boot(1), 1, (result(2, PIXELS),)),), ()))
    # then the job goes on, and the same is not even listened to when it comes again
    bench.hear(B, said)
    view = bench.machine.views.job(job)
    assert view is not None
    assert view.frames_done == 1
    assert not told(bench.effects, JobUnreadable)


def test_a_job_that_we_fail_at_is_set_aside_and_the_others_go_on(monkeypatch: pytest.MonkeyPatch) -> None:
    want = Scenes.fetch_if_needed

    def failing(self: Scenes, job: Job) -> None:
        want(self, job)
        if job.manifest.name == "bad":
            raise ZeroDivisionError

    good, bad = manifest("good"), manifest("bad")
    monkeypatch.setattr(Scenes, "fetch_if_needed", failing)
    bench = Bench()
    bench.submit(good)
    # When somebody submits a job that we fail at whenever we look at it
    with pytest.raises(ZeroDivisionError):
        bench.submit(bad)
    effects = bench.machine.restart_after_error(bench.now)
    # then people are told, and it is not taken up again in this life
    assert [news.job for news in told(effects, JobUnreadable)] == [job_id(bad)]
    assert bench.machine.views.jobs() == (job_id(good),)
    bench.offered(bad, by=A)
    assert bench.machine.views.jobs() == (job_id(good),)
    # nor does it keep the next life from its start, though it is on the disk
    again = Bench(boot=2)
    again.tell(Restore(on_disk([*bench.effects, *effects])))
    assert told(survive(again, Start()), JobUnreadable)
    assert again.machine.views.jobs() == (job_id(good),)


# --- what people hear of it ---------------------------------------------------------------------------------


def test_a_mistake_is_told_once_with_its_story(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.delenv(STRICT)
    event_log = EventLog()
    mistakes = InternalErrors(event_log, lambda _node: "mallory")
    for _ in range(3):
        try:
            divide_by_zero()
        except ZeroDivisionError as error:
            with caplog.at_level(logging.ERROR):
                mistakes.survive(error, MessageReceived(A, JobWanted(job_id(manifest()))))
    (event,) = event_log.newest(10)
    assert event.text.startswith("an internal error dropped a JobWanted from mallory; the node continues")
    assert "ZeroDivisionError" in event.text
    (record,) = caplog.records
    assert record.exc_info is not None


def divide_by_zero() -> None:
    raise ZeroDivisionError


def test_tests_and_simulations_are_not_spared() -> None:
    with pytest.raises(KeyError):
        InternalErrors(EventLog(), str).survive(KeyError(), None)
