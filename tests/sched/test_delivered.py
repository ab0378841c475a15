"""A delivered job stays done, all nodes report one duration, and advice names no removed node."""

from __future__ import annotations

from dataclasses import replace

import pytest

from mesh.model.delivery import DeliveryState
from mesh.model.ids import Boot, Digest, JobId
from mesh.model.policy import JobPolicy
from mesh.model.status import JobState
from mesh.model.units import Unit
from mesh.node.status.job_context import JobContext
from mesh.node.status.undelivered import delivery_problem
from mesh.sched.config import SchedConfig
from mesh.sched.events import PeerDown, Removed, Start, WantFrames
from mesh.sched.ledger.delivery import delivery_words
from mesh.wire.codec import job_id
from mesh.wire.effects import BlobReady, Render
from mesh.wire.jobs import Edit, EditName, JobEdits, JobOffer
from mesh.wire.ledger import Entry, LedgerDelta, ResultFact
from tests.support.sched_bench import ME, A, B, Bench, log_run, sent
from tests.support.waits import wait_message
from tools.sim.farm import manifest

OF = manifest(frames=2, buckets=1, submitted_ms=0)
JOB: JobId = job_id(OF)
EVENING = 3 * SchedConfig().away_seconds


def report(state: DeliveryState, frames: tuple[int, ...], author=B, counter: int = 10_000) -> JobEdits:
    edit = Edit(EditName.DELIVERED, b"", counter, author, len(frames), delivery_words(state, frames))
    return JobEdits(JOB, (edit,))


DELIVERED = report(DeliveryState.DELIVERED, (1, 2))


def server(*, keeps: bool = True, config: SchedConfig | None = None) -> Bench:
    """Knows a job that B submitted and A rendered. Only A and B hold its results."""
    bench = Bench(config=config)
    bench.tell(Start(0))
    bench.peer(A)
    bench.peer(B)
    keepers = Edit(EditName.KEEPERS, b"", 1, B, nodes=(B, ME) if keeps else (B, A))
    bench.hear(B, JobOffer(JOB, OF, JobPolicy(), B, b"", (keepers,)))
    bench.tell(BlobReady(OF.scene_root))
    if keeps:
        results = (
            ResultFact(Unit(frame, 0, 1), Digest(bytes([frame]) * 32), 9, 1.0, (B,)) for frame in (1, 2)
        )
        bench.hear(B, LedgerDelta(JOB, (log_run(A, Boot(1), 1, (Entry(result=one) for one in results)),), ()))
    bench.wait(10.0)
    return bench


def evening(bench: Bench) -> None:
    bench.tell(PeerDown(A))
    bench.tell(PeerDown(B))
    bench.wait(EVENING)


def rendered(bench: Bench) -> list[int]:
    return [effect.unit.frame for effect in bench.effects if isinstance(effect, Render)]


def state(bench: Bench) -> JobState:
    return bench.machine.views.job(JOB).state


@pytest.mark.parametrize("keeps", [True, False], ids=["its results leave", "its ledger leaves too"])
def test_a_delivered_job_stays_done(keeps: bool) -> None:
    bench = server(keeps=keeps)
    bench.hear(B, DELIVERED)
    evening(bench)
    assert (state(bench), bench.machine.views.job(JOB).frames_done, rendered(bench)) == (JobState.DONE, 2, [])


def test_only_frames_that_were_not_delivered_are_rendered_again() -> None:
    bench = server()
    bench.hear(B, report(DeliveryState.PENDING, (1,)))
    evening(bench)
    bench.finish(bench.render())
    assert (rendered(bench), state(bench)) == ([2], JobState.DONE)


def test_only_the_submitter_can_report_a_delivery() -> None:
    bench = server()
    bench.hear(A, report(DeliveryState.DELIVERED, (1, 2), author=A))
    evening(bench)
    assert state(bench) is JobState.RUNNING


def test_a_delivered_frame_is_rendered_again_for_a_client_once_no_holder_is_online() -> None:
    bench = server()
    bench.hear(B, DELIVERED)
    bench.tell(WantFrames(JOB, 2))
    assert state(bench) is JobState.DONE
    evening(bench)

    bench.tell(WantFrames(JOB, 2))
    bench.wait(EVENING)
    bench.finish(bench.render())
    bench.wait(EVENING)

    assert (rendered(bench), state(bench)) == ([2], JobState.DONE)


def test_a_delivered_job_whose_ledger_is_gone_is_rendered_again_for_a_client() -> None:
    bench = server(keeps=False)
    bench.hear(B, DELIVERED)
    evening(bench)
    for _ in range(15):
        bench.tell(WantFrames(JOB))
        bench.wait(1.0)
    assert rendered(bench) == [1]


def test_a_job_is_kept_beyond_its_time_until_it_is_delivered() -> None:
    bench = server(config=replace(SchedConfig(), retain_seconds=60.0))
    bench.hear(B, report(DeliveryState.PENDING, ()))
    bench.wait(120.0)
    assert bench.machine.views.jobs() == (JOB,)
    bench.hear(B, report(DeliveryState.DELIVERED, (1, 2), counter=20_000))
    bench.wait(5.0)
    assert bench.machine.views.jobs() == ()


def test_a_long_frame_set_is_cut_between_two_ranges() -> None:
    frames = [frame * frame for frame in range(200)]
    _, text = delivery_words(DeliveryState.PARTIAL, frames)
    kept = [int(part) for part in text.replace("0-1", "0,1").split(",")]
    assert kept == frames[: len(kept)]
    assert 10 < len(kept) < 200


def test_a_node_that_learns_of_the_end_late_reports_the_duration_of_the_first_keeper() -> None:
    first = Bench(me=B)
    first.tell(Start(0))
    first.peer(A)
    first.hear(A, JobOffer(JOB, OF, JobPolicy(), A, b"", (Edit(EditName.KEEPERS, b"", 1, A, nodes=(B, A)),)))
    first.wait(7.0)
    results = (ResultFact(Unit(frame, 0, 1), Digest(bytes([frame]) * 32), 9, 1.0) for frame in (1, 2))
    first.hear(A, LedgerDelta(JOB, (log_run(A, Boot(1), 1, (Entry(result=one) for one in results)),), ()))
    late = server()
    assert late.machine.views.job(JOB).elapsed != 7.0

    late.hear(B, sent(first.effects, JobEdits)[-1])

    views = [bench.machine.views.job(JOB) for bench in (first, late)]
    assert [(view.elapsed, view.ended_ms) for view in views] == [(7.0, 7000)] * 2


def test_nothing_waits_for_removed_nodes_and_advice_does_not_name_them() -> None:
    bench, names = server(), {A: "anna", B: "ben", ME: "server"}
    bench.hear(B, report(DeliveryState.PENDING, ()))
    bench.tell(PeerDown(A))
    bench.tell(PeerDown(B))
    bench.tell(Removed(frozenset({B})))
    bench.wait(5.0)
    view = bench.machine.views.job(JOB)
    reasons = JobContext(
        names.get, bench.machine.views.job, may_control=lambda _: False, removed={B}.__contains__
    )
    assert "only on anna, away" in wait_message(reasons, view)
    undelivered = delivery_problem(reasons, view)
    assert "ben" not in wait_message(reasons, view) + undelivered.message + reasons.ref(view).where
    assert undelivered.kind == "delivery-submitter-removed"

    bench.tell(Removed(frozenset({A, B})))
    bench.wait(5.0)

    assert rendered(bench) == [1]
