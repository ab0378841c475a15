"""A node learns from its failures that its graphics card is too small, and leaves that work to the others."""

from dataclasses import replace

from mesh.model.ids import Boot, short
from mesh.model.status import JobState
from mesh.model.units import Unit
from mesh.sched.events import RetryJob
from mesh.wire.effects import RenderEnded, RenderFailed
from mesh.wire.ledger import Entry, FailureFact, LedgerDelta
from mesh.wire.stealing import StealGrant, WorkReturned
from tests.sched.test_too_large import GB, LONG, begun, peer, sentence, small_node, view_of
from tests.support.sched_bench import A, B, log_run, request, sent
from tools.sim.farm import manifest


def overflow(bench):
    render = begun(bench)[-1]
    return bench.tell(RenderFailed(render.job, render.unit, render.attempt, "card is full", card_full=True))


def succeed(bench):
    render = begun(bench)[-1]
    bench.tell(RenderEnded(render.job, render.unit, render.attempt, seconds=60.0, size=1))


def frames_begun(bench):
    return [render.unit.frame for render in begun(bench)]


def test_a_card_on_which_two_frames_do_not_fit_leaves_the_job_and_no_frame_fails():
    bench = small_node()
    job = bench.submit(manifest(frames=240))

    overflow(bench)
    overflow(bench)
    bench.wait(LONG)

    assert frames_begun(bench) == [1, 2]
    assert (view_of(bench, job).state, view_of(bench, job).buckets_failed) == (JobState.WAITING, 0)
    assert "1 has a graphics card that is too small for it" in sentence(bench, job)
    assert f"try again with: mesh retry {short(job)};" in sentence(bench, job)

    bench.tell(RetryJob(job))
    bench.wait(5)
    assert len(begun(bench)) == 3


def test_the_failures_of_other_cards_keep_no_card_out_and_use_up_no_attempts():
    bench = small_node()
    for node in (A, B):
        peer(bench, node, 64 * GB)
    job = bench.submit(manifest(frames=4))
    first = FailureFact(Unit(4, 0, 4), "card is full", None, True, 0, card_full=True)
    entries = tuple(Entry(failure=fact) for fact in (first, first, replace(first, no_room=True)))

    for node in (A, B):
        bench.hear(node, LedgerDelta(job, (log_run(node, Boot(1), 1, entries),), ()))

    assert (sentence(bench, job), view_of(bench, job).buckets_failed) == ("", 0)
    assert not sent(bench.hear(A, request(job)), StealGrant)


def test_a_card_that_joins_later_gets_the_still():
    bench = small_node()
    job = bench.submit(manifest(frames=1))
    overflow(bench)

    peer(bench, A, 8 * GB)

    assert sent(bench.hear(A, request(job)), StealGrant)
    assert len(begun(bench)) == 1


def test_one_heavy_frame_goes_to_another_card_and_this_one_continues():
    bench = small_node()
    bench.submit(manifest(frames=4))
    succeed(bench)
    peer(bench, A, 8 * GB)

    assert sent(overflow(bench), WorkReturned)
    assert frames_begun(bench) == [1, 2, 3]


def test_a_heavy_first_frame_that_fits_nowhere_fails_alone():
    bench = small_node()
    job = bench.submit(manifest(frames=3))

    for outcome in (overflow, succeed, succeed, overflow, overflow, overflow):
        outcome(bench)

    assert frames_begun(bench) == [1, 2, 3, 1, 1, 1]
    assert view_of(bench, job).frames_failed == 1
