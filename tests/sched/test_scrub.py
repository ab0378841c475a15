"""Pixels that a disk has lost: what the ledger says of them, who makes copies, what is rendered again."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.model.ids import Boot, Digest, NodeId
from mesh.model.policy import FrameOrder
from mesh.model.status import JobState
from mesh.model.units import Unit
from mesh.sched.events import DiskDamaged, Restore, Start
from mesh.sched.ledger.facts import Facts
from mesh.sched.ledger.holders import Holders
from mesh.sched.ledger.layout import Layout
from mesh.sched.ledger.logs import decode_entry
from mesh.sched.notifications import PixelsLost
from mesh.wire.copies import CopyPixels, PixelsCopied
from mesh.wire.effects import BlobFailed, BlobReady, Effect, Fetch, Persist, Render, RenderFailed
from mesh.wire.ledger import AwayFact, Entry, HolderFact, LedgerDelta, LogRun, ResultFact
from mesh.wire.stealing import StealGrant, StealRequest
from tests.support.sched_bench import ME, A, B, Bench, log_run, on_disk, sent, thief, told
from tests.support.soak import few
from tools.sim.farm import manifest
from tools.sim.scenarios import play

PIXELS = Digest(b"p" * 32)
C = NodeId(b"c" * 32)
RESULT = ResultFact(Unit(1, 0, 4), PIXELS, 100, 1.0, (B,))


def lost(held: bool = False) -> Entry:
    return Entry(holder=HolderFact(PIXELS, held))


def test_a_result_that_nobody_holds_any_more_is_missing_again() -> None:
    facts = Facts(Layout(manifest(frames=1, buckets=4), FrameOrder.FORWARD), attempts=3)
    facts.learn(A, Entry(result=RESULT), Boot(1))
    assert not facts.learn(A, lost(), Boot(2)).recounted
    assert facts.complete, "B has it still"
    assert facts.learn(B, lost(), Boot(1)).recounted
    facts.check()
    assert (facts.missing.size, facts.frames_done) == (4, 0)
    # until somebody finds it after all
    assert facts.learn(B, lost(held=True), Boot(1)).recounted
    assert facts.complete


def test_what_nobody_in_reach_holds_is_missing_until_a_holder_comes_back_and_says_so() -> None:
    facts = Facts(Layout(manifest(frames=1, buckets=4), FrameOrder.FORWARD), attempts=3)
    facts.learn(A, Entry(result=RESULT), Boot(1))
    # one of its two holders is away
    assert not facts.learn(C, Entry(away=AwayFact((PIXELS,), (A,)))).recounted
    assert facts.result(0).holders == (B,)
    # then the other as well
    assert facts.learn(C, Entry(away=AwayFact((PIXELS,), (A, B)))).recounted
    facts.check()
    assert (facts.missing.size, facts.frames_done) == (4, 0)
    # a word of before does not bring it back, a word of who knows of it does
    assert not facts.learn(B, lost(held=True), Boot(1)).recounted
    assert facts.holders.statement(B, PIXELS) == HolderFact(PIXELS, held=True, after=1)
    assert facts.learn(B, Entry(holder=facts.holders.statement(B, PIXELS)), Boot(1)).recounted
    assert facts.complete
    assert facts.result(0).holders == (B,)


absences = st.lists(st.lists(st.sampled_from([A, B]), min_size=1, max_size=2, unique=True), max_size=4)
returns = st.lists(
    st.tuples(st.sampled_from([A, B]), st.integers(0, 3)), max_size=2, unique_by=lambda one: one[0]
)


@given(absences, returns, st.randoms(use_true_random=False))
def test_who_was_found_away_and_who_came_back_is_known_in_whatever_order_it_is_heard(
    away: list[list[NodeId]], back: list[tuple[NodeId, int]], rng: object
) -> None:
    entries = [(A, Entry(away=AwayFact((PIXELS,), tuple(nodes)))) for nodes in away]
    entries += [(node, Entry(holder=HolderFact(PIXELS, held=True, after=after))) for node, after in back]
    found = []
    for _ in range(2):
        facts = Facts(Layout(manifest(frames=1, buckets=4), FrameOrder.FORWARD), attempts=3)
        facts.learn(A, Entry(result=RESULT), Boot(1))
        for author, entry in entries:
            facts.learn(author, entry, Boot(1))
            facts.check()
        found.append((sorted(facts.result(0).holders), facts.complete))
        rng.shuffle(entries)  # type: ignore[attr-defined]
    assert found[0] == found[1]


words = st.lists(st.tuples(st.sampled_from([A, B]), st.integers(1, 3), st.booleans()), max_size=8)


@given(words, st.randoms(use_true_random=False))
def test_the_word_of_a_later_life_counts_in_whatever_order_lives_are_heard_of(
    said: list[tuple[NodeId, int, bool]], rng: object
) -> None:
    in_order = sorted(said, key=lambda word: word[1])
    by_life: dict[tuple[NodeId, int], list[bool]] = {}
    for author, boot, held in in_order:
        by_life.setdefault((author, boot), []).append(held)
    lives = list(by_life.items())
    rng.shuffle(lives)  # type: ignore[attr-defined]
    one, other = Holders(), Holders()
    for author, boot, held in in_order:
        one.record_statement(author, Boot(boot), HolderFact(PIXELS, held))
    for (author, boot), held_each in lives:
        for held in held_each:
            other.record_statement(author, Boot(boot), HolderFact(PIXELS, held))
    assert one.of(A, RESULT) == other.of(A, RESULT)


# --- one scheduler --------------------------------------------------------------------------------------


@pytest.fixture
def holder() -> Bench:
    """Has rendered the one frame of its job, of which A keeps a copy."""
    bench = Bench()
    bench.submit(manifest(frames=1))
    bench.peer(A)
    bench.finish(bench.render())
    bench.hear(A, PixelsCopied(bench.render().job, PIXELS, copied=True))
    return bench


def said_of_holders(effects: list[Effect]) -> list[HolderFact]:
    runs = [one.record for one in effects if isinstance(one, Persist) and isinstance(one.record, LogRun)]
    return [
        entry.holder for run in runs for entry in map(decode_entry, run.entries) if entry.holder is not None
    ]


def test_a_damaged_disk_is_looked_through_and_mended_from_other_holders(holder: Bench) -> None:
    effects = holder.tell(DiskDamaged()) + holder.wait(2.0)
    assert [one for one in effects if isinstance(one, Fetch) and one.root == PIXELS] == [Fetch(PIXELS, (A,))]
    effects = holder.tell(BlobReady(PIXELS))
    assert said_of_holders(effects) == []
    assert not told(effects, PixelsLost)


def test_what_cannot_be_mended_is_said_to_the_ledger_and_to_people(holder: Bench) -> None:
    holder.tell(DiskDamaged())
    holder.wait(2.0)
    effects = holder.tell(BlobFailed(PIXELS, "nobody has it"))
    assert said_of_holders(effects) == [HolderFact(PIXELS, held=False)]
    job = holder.render().job
    assert told(effects, PixelsLost) == [PixelsLost(job, 1)]


def test_who_comes_back_with_pixels_vouches_for_them_again(holder: Bench) -> None:
    # given that others found this node away, with pixels that are on its disk
    job = holder.render().job
    run = log_run(A, Boot(1), 1, (Entry(away=AwayFact((PIXELS,), (ME, A))),))
    effects = holder.hear(A, LedgerDelta(job, (run,), ())) + holder.wait(2.0)
    # then it looks whether it has them still, and says so
    assert Fetch(PIXELS, (A,)) in effects
    effects = holder.tell(BlobReady(PIXELS))
    assert said_of_holders(effects) == [HolderFact(PIXELS, held=True, after=1)]
    assert holder.machine.views.job(job).state is JobState.DONE  # type: ignore[union-attr]


def test_who_hears_of_a_lost_copy_makes_another(holder: Bench) -> None:
    job = holder.render().job
    run = log_run(A, Boot(1), 1, (lost(),))
    effects = holder.hear(A, LedgerDelta(job, (run,), ())) + holder.wait(2.0)
    (keep,) = sent(effects, CopyPixels, A)
    assert (keep.pixels, keep.entry) == (PIXELS, True)


def test_who_kept_a_copy_in_an_earlier_life_knows_in_the_next_that_the_renderer_has_lost_it() -> None:
    # given pixels that A rendered and this node keeps as well
    first, job, _ = thief()
    first.hear(A, CopyPixels(job, PIXELS, 100, (A,), entry=False))
    first.tell(BlobReady(PIXELS))
    # when A says that it has lost them, and this node is started anew before it can do anything about that
    runs = (log_run(A, Boot(1), 1, (Entry(result=replace(RESULT, holders=(ME,))), lost())),)
    first.hear(A, LedgerDelta(job, runs, ()))
    second = Bench(boot=2)
    second.tell(Restore(on_disk(first.effects)))
    second.tell(Start())
    second.peer(A)
    second.peer(B)
    # then it has somebody make another copy
    assert [keep.pixels for keep in sent(second.wait(10.0), CopyPixels)] == [PIXELS]


def test_hearsay_of_holders_is_older_than_their_own_word(holder: Bench) -> None:
    # given that A has lost its copy, as the ledger says
    job = holder.render().job
    holder.hear(A, LedgerDelta(job, (log_run(A, Boot(1), 1, (lost(),)),), ()))
    # when B, which has not heard of that, says that A and itself hold the pixels, and then loses its own
    holder.peer(B)
    (answer,) = sent(holder.hear(B, CopyPixels(job, PIXELS, 100, (B, A), entry=True)), PixelsCopied, B)
    assert answer.copied
    effects = holder.hear(B, LedgerDelta(job, (log_run(B, Boot(1), 1, (lost(),)),), ()))
    # then another copy is made
    assert sent(effects + holder.wait(20.0), CopyPixels)


def test_a_unit_that_an_earlier_life_rendered_is_rendered_again_where_its_pixels_are_gone() -> None:
    # given a unit that was on the disk and not in the ledger when its node was killed
    first, of = Bench(), manifest(frames=1)
    first.submit(of)
    first.peer(A)
    done = first.render()
    first.finish(done)
    # when the next life takes it up, and finds that the disk has lost it
    second = Bench(boot=2)
    second.tell(DiskDamaged())
    second.tell(Restore(on_disk(first.effects)))
    second.tell(Start())
    second.tell(BlobReady(of.scene_root))
    assert Fetch(PIXELS, ()) in second.wait(8.0)
    effects = second.tell(BlobFailed(PIXELS, "nobody has it")) + second.wait(3.0)
    # then it is rendered again
    assert done.unit in [one.unit for one in effects if isinstance(one, Render)]


def test_who_holds_the_last_copy_is_told_by_who_has_lost_the_other(holder: Bench) -> None:
    job = holder.render().job
    effects = holder.hear(A, PixelsCopied(job, PIXELS, copied=False)) + holder.wait(2.0)
    assert [keep.pixels for keep in sent(effects, CopyPixels, A)] == [PIXELS]
    # and tells the other where it loses its own
    holder.hear(A, PixelsCopied(job, PIXELS, copied=True))
    holder.tell(DiskDamaged())
    holder.wait(2.0)
    effects = holder.tell(BlobFailed(PIXELS, "nobody has it"))
    assert sent(effects, PixelsCopied, A) == [PixelsCopied(job, PIXELS, copied=False)]


def test_who_comes_back_with_pixels_tells_the_other_holder_which_may_have_lost_them(holder: Bench) -> None:
    second = Bench(boot=2)
    second.tell(Restore(on_disk(holder.effects)))
    second.tell(Start())
    second.peer(A)
    second.wait(6.0)
    (keep,) = sent(second.tell(BlobReady(PIXELS)), CopyPixels, A)
    assert (keep.pixels, keep.holders) == (PIXELS, (ME,))


def test_what_nobody_has_is_rendered_again_and_then_counts_though_it_is_the_same(holder: Bench) -> None:
    job = holder.render().job
    first = holder.render()
    holder.hear(A, LedgerDelta(job, (log_run(A, Boot(1), 1, (lost(),)),), ()))
    holder.tell(DiskDamaged())
    holder.wait(2.0)
    effects = holder.tell(BlobFailed(PIXELS, "nobody has it")) + holder.wait(5.0)
    again = [one for one in effects if isinstance(one, Render)]
    assert [one.unit for one in again] == [first.unit]
    effects = holder.finish(again[0])
    effects += holder.hear(A, PixelsCopied(job, PIXELS, copied=True))
    assert HolderFact(PIXELS, held=True) in said_of_holders(effects)
    view = holder.machine.views.job(job)
    assert view is not None
    assert view.state.value == "done"
    assert ME in holder.machine.views.results(job, 0)[1][-1].holders


def test_pixels_that_are_lost_while_a_copy_is_being_made_are_rendered_again() -> None:
    # given a unit whose pixels another node is asked to keep before they count
    bench, job, asked = thief()
    bench.hear(A, StealGrant(job, asked.request, Boot(1), (8, 12), 0.0))
    first = bench.render()
    (keep,) = sent(bench.finish(first), CopyPixels, to=A)
    # when they turn out to be gone from this disk, and nobody has them
    bench.tell(DiskDamaged())
    bench.wait(2.0)
    effects = bench.tell(BlobFailed(PIXELS, "nobody has it"))
    # then the unit is begun anew at once, and the answer that still comes harms nobody
    assert [one.unit for one in effects if isinstance(one, Render)] == [first.unit]
    bench.hear(A, PixelsCopied(job, keep.pixels, copied=False))
    (again,) = sent(bench.finish(bench.render()), CopyPixels, to=A)
    bench.hear(A, PixelsCopied(job, again.pixels, copied=True))
    (result,) = bench.machine.views.results(job, 0)[1]
    assert result.holders == (ME, A)


EARLIER = Boot(1)
MINE = log_run(ME, EARLIER, 1, (Entry(result=replace(RESULT, holders=())),))
KEPT = log_run(A, Boot(1), 1, (Entry(result=replace(RESULT, holders=(ME,))),))
TOLD = (
    log_run(A, Boot(1), 1, (Entry(result=replace(RESULT, holders=())),)),
    log_run(ME, EARLIER, 1, (lost(held=True),)),
)


@pytest.mark.parametrize("runs", [(MINE,), (KEPT,), TOLD], ids=["rendered", "kept", "kept later"])
def test_what_a_torn_write_made_a_node_forget_it_learns_from_others_and_copies(
    runs: tuple[LogRun, ...],
) -> None:
    """Given a node in its second life, whose disk lost the last words of the first; when others tell it
    what it said then; then it looks whether the pixels are there, and sees to it that two hold them."""
    bench = Bench(boot=2)
    bench.peer(B)
    job = bench.offered(manifest(frames=2, buckets=4), A)
    effects = bench.hear(A, LedgerDelta(job, runs, ())) + bench.wait(2.0)
    assert [one.root for one in effects if isinstance(one, Fetch)] == [PIXELS]
    bench.tell(BlobReady(PIXELS))
    asked = sent(effects + bench.wait(10.0), CopyPixels, B)
    assert [keep.pixels for keep in asked] == [PIXELS], "of those who hold them only this node is there"


def test_disk_story() -> None:
    for seed in few((1, 2, 3)):
        play("disk-lost", seed, check_every=20)


def test_a_scene_that_an_earlier_life_had_and_nobody_has_any_more_is_what_its_job_waits_for() -> None:
    first, of = Bench(), manifest(frames=4)
    job = first.submit(of)
    second = Bench(boot=2)
    second.tell(Restore(on_disk(first.effects)))
    second.tell(Start())
    effects = second.tell(BlobFailed(of.scene_root, "blocks are gone"))
    assert not [one for one in effects if isinstance(one, Fetch)], "not again at once, for ever"
    view = second.machine.views.job(job)
    assert view is not None
    assert view.waits.scene_lost
    # and it goes on once somebody brings it, as who submits the same scene does
    assert Fetch(of.scene_root, (), tentative=True) in second.wait(4.0)
    assert [
        one for one in second.tell(BlobReady(of.scene_root)) + second.wait(3.0) if isinstance(one, Render)
    ]
    view = second.machine.views.job(job)
    assert view is not None
    assert not view.waits.scene_lost


def test_a_scene_that_can_no_longer_be_read_is_fetched_again_and_counts_as_nobodys_failure() -> None:
    bench = Bench()
    bench.peer(A)
    of = manifest(frames=4, buckets=1)
    job = bench.offered(of, by=A)
    asked = sent(bench.effects, StealRequest, A)[-1]
    bench.hear(A, StealGrant(job, asked.request, Boot(1), (0, 4), 0.0))
    begun = bench.render()
    # When a block of the scene turns out to be gone as the unit starts
    bench.scenes.clear()
    effects = bench.tell(
        RenderFailed(begun.job, begun.unit, begun.attempt, "a block is gone", scene_gone=True)
    )
    # Then it is asked of who has it, nothing is rendered meanwhile, and no attempt has failed
    assert [effect.holders for effect in effects if isinstance(effect, Fetch)] == [(A,)]
    assert not [effect for effect in effects if isinstance(effect, Render)]
    view = bench.machine.views.job(begun.job)
    assert view is not None
    assert (view.scene_here, view.failures) == (False, ())
    # And once it is here, the same work goes on
    effects = bench.tell(BlobReady(of.scene_root))
    assert [effect.unit for effect in effects if isinstance(effect, Render)] == [begun.unit]
