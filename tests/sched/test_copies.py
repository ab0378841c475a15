"""Two copies: a result is published once another node holds its pixels, and copied again when that is gone."""

from __future__ import annotations

from dataclasses import replace

import pytest

from mesh.model.ids import Boot, Digest
from mesh.sched.config import SchedConfig
from mesh.sched.events import EditJobRegister, PeerDown
from mesh.wire.copies import CopyPixels, PixelsCopied
from mesh.wire.effects import BlobReady, Fetch
from mesh.wire.jobs import EditName
from mesh.wire.stealing import StealGrant
from tests.support.sched_bench import ME, A, B, Bench, sent, thief
from tools.sim.farm import manifest


def test_a_result_is_published_only_when_another_node_holds_it() -> None:
    bench, job, asked = thief()
    bench.hear(A, StealGrant(job, asked.request, Boot(1), (8, 12), 0.0))
    effects = bench.finish(bench.render())
    (keep,) = sent(effects, CopyPixels, to=A)
    assert bench.machine.views.results(job, 0) == (0, ())
    bench.hear(A, PixelsCopied(job, keep.pixels, copied=True))
    cursor, (result,) = bench.machine.views.results(job, 0)
    assert cursor == 1
    assert result.holders == (ME, A)


@pytest.mark.parametrize(("seconds", "next_asked"), [(0.1, A), (8.0, B)], ids=["at once", "late"])
def test_a_submitter_that_has_kept_a_copy_waiting_in_vain_is_not_asked_first(seconds, next_asked):
    bench, job, asked = thief()
    bench.peer(B)
    bench.hear(A, StealGrant(job, asked.request, Boot(1), (0, 12), 0.0))
    (first,) = sent(bench.finish(bench.render()), CopyPixels, to=A)
    bench.wait(seconds)
    assert sent(bench.hear(A, PixelsCopied(job, first.pixels, copied=False)), CopyPixels, to=B)
    bench.hear(B, PixelsCopied(job, first.pixels, copied=True))
    bench.wait(5.0)

    assert sent(bench.finish(bench.render(), b"q"), CopyPixels, to=next_asked)


def test_without_anybody_to_hold_it_a_result_is_published_and_copied_later() -> None:
    bench = Bench()
    job = bench.submit(manifest(frames=1, buckets=4))
    bench.finish(bench.render())
    assert bench.machine.views.results(job, 0)[0] == 1
    bench.peer(A)
    (keep,) = sent(bench.wait(2.0), CopyPixels, to=A)
    assert keep.entry


def test_a_copy_that_nobody_would_keep_is_offered_again_later() -> None:
    bench = Bench()
    job = bench.submit(manifest(frames=2, buckets=1))
    bench.peer(A)
    bench.wait(2.0)
    (keep,) = sent(bench.finish(bench.render()), CopyPixels)
    bench.hear(A, PixelsCopied(job, keep.pixels, copied=False))  # its disk is full
    assert not sent(bench.wait(5.0), CopyPixels)
    assert [again.pixels for again in sent(bench.wait(6.0), CopyPixels, to=A)] == [keep.pixels]


def test_when_the_other_holder_is_gone_for_long_another_copy_is_made() -> None:
    bench = Bench()
    job = bench.submit(manifest(frames=1, buckets=4))
    bench.peer(A)
    (keep,) = sent(bench.finish(bench.render()), CopyPixels, to=A)
    bench.hear(A, PixelsCopied(job, keep.pixels, copied=True))
    bench.peer(B)
    bench.wait(3.0)
    bench.tell(PeerDown(A))
    assert not sent(bench.wait(9.0), CopyPixels)
    assert sent(bench.wait(2.0), CopyPixels, to=B)


def test_a_node_asked_to_keep_pixels_says_so_once_they_are_here() -> None:
    bench, job, _ = thief()
    pixels = Digest(b"x" * 32)
    effects = bench.hear(A, CopyPixels(job, pixels, 10, (A,), entry=False))
    assert Fetch(pixels, (A,)) in effects
    effects = bench.tell(BlobReady(pixels))
    assert sent(effects, PixelsCopied, to=A) == [PixelsCopied(job, pixels, copied=True)]


def test_two_who_ask_for_a_copy_of_the_same_pixels_are_both_answered() -> None:
    bench, job, _ = thief()
    pixels = Digest(b"x" * 32)
    for asker in (A, B):
        bench.hear(asker, CopyPixels(job, pixels, 10, (asker,), entry=False))
    effects = bench.tell(BlobReady(pixels))
    assert sent(effects, PixelsCopied, to=A) and sent(effects, PixelsCopied, to=B)


def test_copies_that_waited_behind_those_of_a_cancelled_job_are_made() -> None:
    bench = Bench(config=SchedConfig(copies_at_once=1))
    first = bench.submit(manifest(frames=1, buckets=1))
    second = bench.submit(replace(manifest(frames=1, buckets=2), name="second"))
    bench.peer(A)
    bench.finish(bench.render())
    assert not sent(bench.finish(bench.render(), b"q"), CopyPixels)
    (asked,) = sent(bench.tell(EditJobRegister(first, EditName.CANCELLED, number=1)), CopyPixels)
    assert asked.job == second
