"""Which results a frame may be copied from, when it is checked, and what a failed check does."""

from dataclasses import replace
from itertools import permutations

import pytest

from mesh.model.ids import Boot, Digest
from mesh.model.policy import FrameOrder
from mesh.model.reuse import KEY_BYTES, FrameReuse, ReuseOutcome, ReuseSummary
from mesh.model.traits import Traits
from mesh.model.units import Unit
from mesh.sched.events import DeleteJob, EditJobRegister, PeerDown, PeerInfo, PeerUp, RerenderFrames
from mesh.sched.ledger.facts import Facts
from mesh.sched.ledger.layout import Layout
from mesh.wire.effects import RenderDone
from mesh.wire.jobs import EditName, Participation
from mesh.wire.ledger import Entry, LedgerDelta, LedgerVector, ResultFact
from tests.support.sched_bench import A, B, Bench, log_run, sent
from tools.sim.farm import manifest

RENDERED, COPIED, CONFIRMED, REFUTED = ReuseOutcome


def shot(version, frames=1, **changes):
    plain = manifest(frames=frames, buckets=1)
    return replace(plain, traits=Traits(reuses=True), submitted_ms=plain.submitted_ms + version, **changes)


def result(frame, outcome=RENDERED):
    reuse = FrameReuse(b"k", outcome)
    return Entry(result=ResultFact(Unit(frame, 0, 1), Digest(bytes([frame]) * 32), 9, 1.0, reuse=reuse))


def advice(bench, key=b"k"):
    return bench.machine.reuse_advice(bench.render().job, bench.render().unit.frame, key)


def render(bench, key=b"k", check=CONFIRMED):
    """Finish the running frame as a renderer would, and return how."""
    unit, found = bench.render(), advice(bench, key)
    reuse = FrameReuse(key, full_seconds=61.0)
    if found.candidates:
        reuse = replace(found.candidates[0].reuse, outcome=check if found.must_check else COPIED)
    pixels = Digest(unit.attempt.to_bytes(32, "little"))
    seconds = 1.0 if reuse.outcome is COPIED else 62.0
    bench.tell(RenderDone(unit.job, unit.unit, unit.attempt, pixels, 9, seconds, reuse=reuse))
    return reuse.outcome


def test_the_first_unchanged_frame_and_every_fiftieth_are_rendered_in_full():
    bench = Bench()
    job = bench.submit(shot(1, frames=111))
    outcomes = [render(bench) for _ in range(111)]
    assert [at for at, one in enumerate(outcomes) if one is not COPIED] == [0, 1, 50, 100]
    assert bench.machine.views.job(job).reuse == ReuseSummary(110, 107 * 60.0)


def test_a_failed_check_has_the_copies_rendered_and_bans_the_key():
    bench = Bench()
    job = bench.submit(shot(1, frames=51))
    assert [render(bench) for _ in range(50)].count(COPIED) == 48

    assert render(bench, check=REFUTED) is REFUTED

    views = bench.machine.views
    assert (views.job(job).frames_done, len(views.incorrect_results(job))) == (3, 48)
    for _ in range(48):
        bench.wait(3)
        assert render(bench) is RENDERED
    assert (views.job(job).frames_done, views.job(job).reuse) == (51, ReuseSummary(refuted_at=51))
    bench.submit(shot(2))
    assert render(bench) is RENDERED


def test_copies_and_a_failed_check_add_up_alike_in_any_order():
    for order in permutations(
        (result(1, CONFIRMED), result(2, COPIED), result(3, REFUTED), result(4, COPIED))
    ):
        facts = Facts(Layout(shot(1, frames=4), FrameOrder.FORWARD), 3)
        for entry in order:
            facts.learn(A, entry)
            assert not facts.complete
        facts.check()
        assert (list(facts.done), facts.frames_done) == ([(0, 1), (2, 3)], 2)


@pytest.mark.parametrize("rerendered", [0, 1])
def test_a_rerender_always_renders_and_rejects_the_source_with_all_its_copies(rerendered):
    bench, jobs = Bench(), []
    for version in range(3):
        jobs.append(bench.submit(shot(version)))
        render(bench)
    bench.tell(RerenderFrames(jobs[rerendered], "1"))
    bench.wait(10)
    assert render(bench) is RENDERED

    bench.submit(shot(3))

    (replacement,) = bench.machine.views.results(jobs[rerendered], 0)[1]
    assert [one.pixels.root for one in advice(bench).candidates] == [replacement.pixels]


@pytest.mark.parametrize("is_rerendered", [False, True])
def test_a_copy_with_another_saved_key_is_rejected_with_its_source(is_rerendered):
    bench, (first, second, probed) = Bench(), (letter * KEY_BYTES for letter in (b"1", b"2", b"p"))
    source = bench.submit(shot(1))
    render(bench, first + probed)
    bench.submit(shot(2))
    unit, (found,) = bench.render(), advice(bench, probed).candidates
    copy = replace(found.reuse, key=second + probed, outcome=COPIED)
    bench.tell(RenderDone(unit.job, unit.unit, unit.attempt, Digest(b"c" * 32), 9, 1.0, reuse=copy))
    if is_rerendered:
        bench.tell(RerenderFrames(source, "1"))
        bench.wait(10)
        render(bench, first + probed)

    bench.submit(shot(3))

    assert bool(advice(bench, second).candidates) is not is_rerendered


def test_a_copy_is_a_source_after_its_own_source_is_deleted():
    bench = Bench()
    first = bench.submit(shot(1))
    render(bench)
    bench.submit(shot(2))
    render(bench)
    bench.tell(DeleteJob(first))
    bench.wait(1)
    bench.submit(shot(3))
    assert len(advice(bench).candidates) == 1
    assert not advice(bench, b"other").candidates


def test_another_users_job_is_no_source():
    bench = Bench()
    bench.submit(shot(1, submitter="grace@studio"))
    render(bench)
    bench.submit(shot(2))
    assert render(bench) is RENDERED


def rendered_elsewhere():
    """A's first job has a result from B. This node keeps neither that ledger nor that of A's second job."""
    bench = Bench()
    for node in (A, B):
        bench.tell(PeerUp(PeerInfo(node, Boot(1), features=bench.machine.views.myself().features)))
    first = bench.offered(shot(1, engine="absent"), by=A)
    second = bench.offered(shot(2), by=A)
    assert {one.job for one in sent(bench.effects, LedgerVector, to=A) if one.watch} == {first, second}
    bench.hear(A, LedgerDelta(first, (log_run(B, Boot(1), 1, [result(1)]),), ()))
    assert [one.pixels.holders for one in bench.machine.reuse_advice(second, 1, b"k").candidates] == [(B,)]
    return bench, second


def test_a_job_that_another_node_signed_is_no_source_even_with_the_same_user():
    bench, _ = rendered_elsewhere()
    assert not bench.machine.reuse_advice(bench.offered(shot(3), by=B), 1, b"k").candidates


def test_a_result_whose_holders_are_offline_is_no_source():
    bench, job = rendered_elsewhere()
    bench.tell(PeerDown(B))
    assert not bench.machine.reuse_advice(job, 1, b"k").candidates


def test_a_result_of_an_excluded_machine_is_no_source():
    bench, job = rendered_elsewhere()
    bench.tell(EditJobRegister(job, EditName.EXCLUDED, subject=B, number=Participation.EXCLUDED.value))
    assert not bench.machine.reuse_advice(job, 1, b"k").candidates


@pytest.mark.parametrize(
    ("summary", "text"),
    [
        (ReuseSummary(212, 18_000), "212 of 240 frames unchanged, 5 h saved"),
        (ReuseSummary(1, 600), "1 of 240 frames unchanged, 10 min saved"),
        (
            ReuseSummary(reason="the material Floor changed"),
            "0 of 240 frames unchanged: the material Floor changed",
        ),
    ],
)
def test_the_summary(summary, text):
    assert summary.text(240) == text


def test_a_result_is_found_by_either_of_its_keys():
    bench, saved, probed = Bench(), b"s" * 16, b"p" * 16
    bench.submit(shot(1, frames=2))
    render(bench, saved + probed)
    assert [bool(advice(bench, key).candidates) for key in (saved, probed, b"x" * 16)] == [True, True, False]
