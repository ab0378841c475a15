"""Jobs of very many frames cost as much for each frame as small ones: lines of Python are counted, not seconds."""

from __future__ import annotations

import random

import pytest

from mesh.model.frames import FrameSet, format_frames
from mesh.model.ids import Boot, Digest, JobId, NodeId
from mesh.model.policy import FrameOrder, JobPolicy
from mesh.model.units import Unit
from mesh.sched import job_lists
from mesh.sched.view_types import FrameView
from mesh.wire.effects import Render
from mesh.wire.jobs import JobBrief, JobOffer, JobsKnown
from mesh.wire.ledger import Activity, ClaimSet, Entry, LedgerDelta, ResultFact
from tests.support.sched_bench import ME, Bench, log_run, sent
from tests.support.soak import scaled
from tests.support.work import lines_of
from tools.sim.farm import job_id, manifest

A = NodeId(b"a" * 32)
FEW, MANY = 60, scaled(600, 1200)
MORE = 1.15
"""Times as many lines for each frame of the large job: the logarithm's due, and some for looks every second."""


def render_all(frames: int) -> None:
    """A node alone, from the submission to the end."""
    bench = Bench()
    of = manifest(frames=frames, buckets=1)
    bench.machine.check = lambda: None  # type: ignore[method-assign]  # it counts everything, and is for tests
    bench.submit(of, JobPolicy(order=FrameOrder.SCATTERED))
    for number in range(frames):
        render = bench.render()
        bench.effects.clear()
        bench.wait(0.1)
        bench.finish(render, bytes([number % 256]))
    view = bench.machine.views.job(job_id(of))
    assert view is not None
    assert view.frames_done == frames


def keep_all(frames: int) -> None:
    """A keeper that hears of results in no order, and every time what their node has in hand."""
    bench = Bench(slots=0)
    bench.peer(A)
    bench.machine.check = lambda: None  # type: ignore[method-assign]  # as above
    job = bench.submit(manifest(frames=frames, buckets=1))
    order = list(range(1, frames + 1))
    random.Random(1).shuffle(order)
    for number, frame in enumerate(order, 1):
        bench.effects.clear()
        bench.wait(0.1)
        result = Entry(
            result=ResultFact(Unit(frame, 0, 1), Digest(number.to_bytes(32, "big")), 10, 0.1, (A,))
        )
        claim = ClaimSet(
            A, Boot(1), number, 0.0, (0, frames), 0, 10.0, (Activity(Unit(frame, 0, 1), 0.5, 0.1),)
        )
        bench.hear(A, LedgerDelta(job, (log_run(A, Boot(1), number, (result,)),), (claim,)))
    view = bench.machine.views.job(job)
    assert view is not None
    assert view.frames_done == frames


def test_a_node_does_as_much_for_each_frame_of_a_long_job_as_of_a_short_one() -> None:
    few, many = lines_of(lambda: render_all(FEW)) / FEW, lines_of(lambda: render_all(MANY)) / MANY
    assert many <= MORE * few, f"{many:.0f} lines a frame instead of {few:.0f}"


def test_a_keeper_does_as_much_for_each_result_of_a_long_job_as_of_a_short_one() -> None:
    few, many = lines_of(lambda: keep_all(FEW)) / FEW, lines_of(lambda: keep_all(MANY)) / MANY
    assert many <= MORE * few, f"{many:.0f} lines a result instead of {few:.0f}"


def test_submitting_does_not_look_at_every_frame() -> None:
    few, many = (lines_of(lambda n=n: Bench().submit(manifest(frames=n, buckets=1))) for n in (FEW, MANY))  # type: ignore[misc]
    assert many <= MORE * few


def listed(bench: Bench, job: JobId, most: int) -> list[FrameView]:
    """All that is told of a job's frames, where at most so many are looked at in one go."""
    found: list[FrameView] = []
    seen, before = 0, -1
    while seen > before:
        page, before = bench.machine.views.frames(job, seen, most), seen
        found += page[0]
        seen = page[1]
    return found


@pytest.mark.parametrize("order", [FrameOrder.FORWARD, FrameOrder.SCATTERED])
@pytest.mark.parametrize("most", [1, 2, 100])
def test_what_is_done_of_a_job_is_told_frame_by_frame_and_in_sum(order: FrameOrder, most: int) -> None:
    bench, of = Bench(), manifest(frames=9, buckets=2)
    job = bench.submit(of, JobPolicy(order=order))
    for pixels in (b"1", b"2"):
        bench.finish(bench.render(), pixels)
    done, failed = bench.machine.views.ended_frames(job)
    assert len(done) == 2
    assert not failed
    frames = listed(bench, job, most)
    assert [frame for each in frames for frame in each.frames] == list(range(1, 10))
    assert FrameSet.of(frame for each in frames if each.done for frame in each.frames) == done


def test_frames_that_stand_alike_are_told_together_and_those_under_way_alone() -> None:
    bench = Bench()
    job = bench.submit(manifest(frames=MANY, buckets=2))
    for pixels in (b"1", b"2"):
        bench.finish(bench.render(), pixels)
    assert bench.render().unit.frame == 3
    told = [(format_frames(each.frames), each.done, each.nodes) for each in listed(bench, job, 100)]
    assert told == [("1-2", True, (ME,)), ("3", False, ()), (f"4-{MANY}", False, ())]


def test_a_look_at_a_job_does_not_look_at_every_frame() -> None:
    """Else the node would do nothing else for seconds, and others would take its work to be nobody's."""

    def look(frames: int) -> int:
        bench = Bench()
        job = bench.submit(manifest(frames=frames, buckets=1))
        views = bench.machine.views
        return lines_of(lambda: (views.job(job), views.ended_frames(job), views.frames(job, 0, 10)))

    assert look(MANY) <= MORE * look(FEW)


def waiting_jobs(count: int, policy: JobPolicy) -> Bench:
    """A node with one job that it renders and `count` more."""
    bench = Bench()
    bench.machine.check = lambda: None  # type: ignore[method-assign]  # as above
    bench.peer(A)
    for number in range(count):
        bench.submit(manifest(f"shot{number}", frames=4, buckets=1), policy)
    return bench


@pytest.mark.parametrize("policy", [JobPolicy(paused=True), JobPolicy()], ids=["paused", "queued"])
def test_a_node_does_as_much_for_each_of_many_jobs_as_for_each_of_few(policy: JobPolicy) -> None:
    few, many = scaled((30, 120), (50, 400))
    benches = [waiting_jobs(count, policy) for count in (few, many)]
    of_few, of_many = (lines_of(lambda bench=bench: bench.wait(2.0)) for bench in benches)  # type: ignore[misc]
    assert of_many / many <= MORE * of_few / few


def test_a_job_that_begins_to_have_work_is_ranked_at_once_beside_many() -> None:
    bench = waiting_jobs(400, JobPolicy(paused=True))
    bench.wait(0.1)
    assert not told_of_renders(bench)
    job = bench.submit(manifest("urgent", frames=4, buckets=1))
    assert told_of_renders(bench) == [job]


def told_of_renders(bench: Bench) -> list[JobId]:
    return [effect.job for effect in bench.effects if isinstance(effect, Render)]


def test_of_more_jobs_than_a_list_has_room_for_not_all_are_sent_again_and_again(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(job_lists, "_MAX_BRIEFS", 2)
    bench = Bench(slots=0)
    bench.peer(A)
    jobs = [bench.submit(manifest(f"job {number}")) for number in range(5)]
    # given another node that knows as many as it can tell of, then it is not sent all others
    theirs = tuple(JobBrief(job, 0) for job in jobs[:2])
    effects = bench.hear(A, JobsKnown(theirs, answer=True))
    assert not sent(effects, JobOffer)
    # but told which there are, to ask for what it lacks
    (mine,) = sent(effects, JobsKnown)
    assert [brief.job for brief in mine.jobs] == jobs[-2:]
