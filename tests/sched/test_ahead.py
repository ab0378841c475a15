"""What makes many short units cheap: engines that never wait, results that travel with the request to keep them,
and events that are taken in together."""

from __future__ import annotations

from dataclasses import replace

from mesh.model.ids import Digest
from mesh.model.lanes import Lanes
from mesh.model.units import Unit
from mesh.sched.config import SchedConfig
from mesh.sched.events import SetCapacity, SetRenderers
from mesh.sched.ledger.logs import decode_entry
from mesh.wire.copies import CopyPixels, PixelsCopied
from mesh.wire.effects import (
    BlobFailed,
    BlobReady,
    EventBatch,
    FailRender,
    Fetch,
    MessageReceived,
    Persist,
    Render,
    RenderDone,
    RenderEnded,
    SendFailed,
    StopRender,
    StoreBlob,
)
from mesh.wire.ledger import LogRun
from tests.support.sched_bench import ME, A, B, Bench, sent
from tools.sim.farm import ENGINE, manifest


def rendered(render: Render, seconds: float, block: bytes = b"") -> RenderDone:
    """Pixels of their own for each frame."""
    pixels = Digest(render.unit.frame.to_bytes(32, "big"))
    return RenderDone(render.job, render.unit, render.attempt, pixels, 100, seconds, block)


def renders(effects: list[object]) -> list[Render]:
    return [effect for effect in effects if isinstance(effect, Render)]


def after_one(
    seconds: float, frames: int = 40, config: SchedConfig | None = None
) -> tuple[Bench, list[Render]]:
    """Alone with a job of one bucket a frame, the first of which took `seconds`: what the engine has now."""
    bench = Bench(config=config)
    bench.submit(manifest(frames=frames, buckets=1))
    first = bench.render()
    bench.now += seconds
    bench.tell(RenderEnded(first.job, first.unit, first.attempt, 100))
    bench.tell(rendered(first, seconds))
    return bench, renders(list(bench.effects))[1:]


# --- engines are given units early ----------------------------------------------------------------------


def test_an_engine_gets_the_next_unit_shortly_before_it_needs_it() -> None:
    bench, given = after_one(seconds=1.0)
    assert len(given) == 1
    assert not renders(list(bench.wait(0.97)))
    assert len(renders(list(bench.wait(0.02)))) == 1


def test_one_rendered_unit_tells_how_long_they_take_before_it_is_stored() -> None:
    # given a job alone, whose first unit was a short one
    bench = Bench()
    bench.submit(manifest(frames=40, buckets=1))
    first = bench.render()
    bench.now += 0.004
    # when the engine says so, and the disk has not yet
    given = renders(bench.tell(RenderEnded(first.job, first.unit, first.attempt, 100, seconds=0.004)))
    # then 20 ms of work wait behind the unit that is rendered next, and as much as a unit more
    assert 6 <= len(given) <= 7


def test_an_engine_gets_several_short_units_at_once_but_not_all() -> None:
    _, given = after_one(seconds=0.004)
    # The first is being rendered; 20 ms of work wait behind it, and as much as a unit more.
    assert 5 <= len(given) <= 7


def test_nothing_is_given_early_while_nobody_knows_how_long_a_unit_takes() -> None:
    bench = Bench()
    bench.submit(manifest(frames=10, buckets=1))
    assert len(renders(list(bench.effects))) == 1


def test_what_waits_in_the_engine_is_not_late_before_it_is_begun() -> None:
    bench, given = after_one(seconds=0.004, config=SchedConfig(progress_seconds=10.0))
    assert len(given) > 2
    # The one being rendered hangs: it alone is stopped, though all were given out at the same time.
    effects = bench.wait(11.0)
    assert [effect.attempt for effect in effects if isinstance(effect, FailRender)] == [given[0].attempt]


def test_a_disk_that_does_not_keep_up_holds_rendering_back_unless_results_are_small() -> None:
    for size, more in ((100 << 20, False), (100, True)):
        bench = Bench()
        bench.submit(manifest(frames=100, buckets=1))
        for _ in range(16):
            at = bench.render()
            bench.tell(RenderEnded(at.job, at.unit, at.attempt, size))
        assert (len(renders(list(bench.effects))) == 17) is more


# --- lanes --------------------------------------------------------------------------------------------------


def test_a_machine_with_two_cards_has_two_frames_of_a_job_at_once() -> None:
    # given a node that renders two frames at once where a job needs cards
    bench = Bench()
    card = replace(ENGINE, offers=("gpu",))
    bench.tell(SetCapacity(1, (card,), lanes=((card, (Lanes("gpu", ("first", "second")),)),)))
    bench.submit(replace(manifest("film", frames=3, buckets=1), needs=("gpu",)))
    first, second = renders(bench.effects)
    # then the third begins when one is done
    (third,) = renders(bench.tell(rendered(first, 1.0)))
    assert [one.unit.frame for one in (first, second, third)] == [1, 2, 3]
    # and a job of another kind, which has the whole machine, when both are free
    other = bench.submit(manifest("other", frames=3, buckets=1))
    assert not renders(bench.tell(rendered(second, 1.0)))
    (alone,) = renders(bench.tell(rendered(third, 1.0)))
    assert alone.job == other


def with_three_renderers():
    bench = Bench()
    job = bench.submit(manifest("film", frames=30, buckets=1))
    bench.tell(SetRenderers(job, 3))
    assert [one.unit.frame for one in renders(bench.effects)] == [1, 2, 3]
    return bench, job


def stopped(effects):
    return sorted(one.unit.frame for one in effects if isinstance(one, StopRender))


def test_with_fewer_renderers_the_oldest_frame_continues_and_none_has_failed() -> None:
    bench, job = with_three_renderers()
    assert stopped(bench.tell(SetRenderers(job, 1))) == [2, 3]
    (again,) = renders(bench.tell(rendered(renders(bench.effects)[0], 1.0)))
    assert again.unit.frame == 2
    assert not bench.machine.views.job(job).failures


def test_a_single_frame_waits_for_one_frame_however_many_run() -> None:
    bench, _ = with_three_renderers()
    still = bench.submit(manifest("still", frames=1, buckets=1))
    bench.wait(30)
    assert stopped(bench.effects) == [2, 3]
    (first,) = renders(bench.tell(rendered(renders(bench.effects)[0], 1.0)))
    assert first.job == still


# --- small results ------------------------------------------------------------------------------------------


def test_a_small_result_travels_with_the_request_and_counts_only_when_it_is_kept() -> None:
    bench = Bench()
    job = bench.submit(manifest(frames=1, buckets=1))
    bench.peer(A)
    (keep,) = sent(bench.tell(rendered(bench.render(), 1.0, b"root")), CopyPixels, to=A)
    assert keep.block == b"root"
    assert bench.machine.views.results(job, 0)[0] == 0
    bench.hear(A, PixelsCopied(job, keep.pixels, copied=True))
    assert bench.machine.views.results(job, 0)[0] == 1


def test_a_small_result_is_offered_to_somebody_else_where_the_first_is_gone() -> None:
    bench = Bench()
    job = bench.submit(manifest(frames=1, buckets=1))
    bench.peer(A)
    bench.peer(B)
    (keep,) = sent(bench.tell(rendered(bench.render(), 1.0, b"root")), CopyPixels)
    (asked,) = [node for node in (A, B) if sent(bench.effects, CopyPixels, to=node)]
    other = B if asked == A else A
    (again,) = sent(bench.tell(SendFailed(asked, keep)), CopyPixels, to=other)
    assert again.block == b"root"
    bench.hear(other, PixelsCopied(job, keep.pixels, copied=True))
    assert bench.machine.views.results(job, 0)[0] == 1


def test_who_does_not_answer_in_time_is_not_waited_for() -> None:
    bench = Bench()
    bench.submit(manifest(frames=1, buckets=1))
    bench.peer(A)
    bench.peer(B)
    bench.tell(rendered(bench.render(), 1.0, b"root"))
    assert not sent(bench.wait(9.0), CopyPixels)
    assert len(sent(bench.wait(2.0), CopyPixels)) == 1


def test_small_results_do_not_wait_for_places_that_fetching_takes() -> None:
    bench = Bench()
    bench.submit(manifest(frames=30, buckets=1))
    bench.peer(A)
    for _ in range(30):
        at = bench.render()
        bench.tell(EventBatch((RenderEnded(at.job, at.unit, at.attempt, 100), rendered(at, 1.0, b"root"))))
    assert len(sent(bench.effects, CopyPixels, to=A)) == 30


def test_a_small_copy_is_stored_without_being_fetched_and_answered_when_it_is_stored() -> None:
    bench = Bench()
    job = bench.offered(manifest(frames=1, buckets=1), by=A)
    for ready, kept in ((BlobReady, True), (BlobFailed, False)):
        pixels = Digest(bytes([kept]) * 32)
        effects = bench.hear(A, CopyPixels(job, pixels, 10, (A,), entry=False, block=b"root"))
        assert StoreBlob(job, pixels, b"root") in effects
        assert not any(isinstance(effect, Fetch) for effect in effects)
        assert not sent(effects, PixelsCopied)
        answer = BlobReady(pixels) if ready is BlobReady else BlobFailed(pixels, "the disk is full")
        assert sent(bench.tell(answer), PixelsCopied, to=A) == [PixelsCopied(job, pixels, copied=kept)]


# --- together -----------------------------------------------------------------------------------------------


def test_results_that_are_published_together_are_one_record() -> None:
    bench = Bench()
    job = bench.submit(manifest(frames=3, buckets=1))
    bench.peer(A)
    for _ in range(3):
        bench.tell(rendered(bench.render(), 1.0))
    kept = [PixelsCopied(job, keep.pixels, copied=True) for keep in sent(bench.effects, CopyPixels, to=A)]
    effects = bench.tell(EventBatch(tuple(MessageReceived(A, one) for one in kept)))
    runs = [one.record for one in effects if isinstance(one, Persist) and isinstance(one.record, LogRun)]
    (run,) = [run for run in runs if run.author == ME]
    assert [entry.result.unit for entry in map(decode_entry, run.entries) if entry.result] == [
        Unit(1, 0, 1),
        Unit(2, 0, 1),
        Unit(3, 0, 1),
    ]
