"""Frames with a last step, as whoever renders them sees it: what is begun when, what is given away, who keeps a slot free."""

from __future__ import annotations

from dataclasses import replace

import pytest

from mesh.model.ids import Boot, NodeId
from mesh.model.units import Unit
from mesh.sched.events import PeerDown, SetCapacity
from mesh.sched.state.stored import READING
from mesh.wire.effects import (
    BlobFailed,
    BlobReady,
    Effect,
    Fetch,
    Pin,
    Render,
    RenderFailed,
    RenderProgress,
    Shorten,
)
from mesh.wire.ledger import Hint, names_of
from mesh.wire.stealing import FinishFrame, StealGrant, StealRefused, StealRequest, WorkReturned
from tests.support.last_step_frames import BACK, FRONT, LAST, OF, PIECES
from tests.support.sched_bench import A, B, Bench, request, sent
from tools.sim.farm import ENGINE, manifest


def test_a_frame_that_one_node_has_is_rendered_whole() -> None:
    bench = Bench()
    bench.submit(OF)
    assert bench.render().unit == Unit(1, 0, 5)
    bench.finish(bench.render())
    assert len([effect for effect in bench.effects if isinstance(effect, Render)]) == 1


def test_what_is_taken_from_a_running_frame_leaves_the_last_step_to_nobody() -> None:
    bench = Bench()
    of = manifest(frames=1, buckets=16, has_last_step=True)
    job = bench.submit(of)
    run = bench.render()
    bench.now = 10.0
    bench.tell(RenderProgress(job, run.unit, run.attempt, 4 / 17))
    bench.peer(A)
    (granted,) = sent(bench.hear(A, request(job)), StealGrant)
    start, stop = granted.spans
    assert stop == 16, "the thief has the last buckets"
    (shortened,) = [effect for effect in bench.effects if isinstance(effect, Shorten)]
    assert shortened.stop == start
    assert not bench.machine._core.jobs[job].work.holds(16)


@pytest.mark.parametrize(
    ("part", "pace", "piece"), [(120, 2.0, (120, 122)), (120, 0.01, (120, 130)), (6, 0.01, (20, 22))]
)
def test_a_part_of_a_still_is_rendered_a_few_seconds_at_a_time_and_never_much_of_it(
    part: int, pace: float, piece: tuple[int, int]
) -> None:
    bench = Bench()
    bench.peer(A)
    still = manifest(frames=1, has_last_step=True)
    job = bench.offered(replace(still, picture=replace(still.picture, width=20 * 64, height=12 * 64)), by=A)
    asked = sent(bench.effects, StealRequest)[-1]
    bench.hear(A, StealGrant(job, asked.request, Boot(1), (16, 16 + part), pace))
    assert bench.render().unit == Unit(1, *piece)


def test_a_still_with_a_last_step_is_dealt_out_as_one_without() -> None:
    def dealt(*, has_last_step: bool) -> list[tuple[int, ...]]:
        # given a submitter that renders nothing, and more nodes than half of the buckets
        bench = Bench(slots=0)
        nodes = [NodeId(bytes([letter]) * 32) for letter in b"abcdefghijk"]
        for node in nodes:
            bench.peer(node)
        job = bench.submit(manifest(frames=1, buckets=15, has_last_step=has_last_step))
        # when all ask for their parts
        answers = [bench.hear(node, request(job, number)) for number, node in enumerate(nodes)]
        return [grant.spans for answer in answers for grant in sent(answer, StealGrant)]

    assert dealt(has_last_step=True) == dealt(has_last_step=False)
    assert len(dealt(has_last_step=True)) == 11


def test_a_frame_that_waits_is_given_whole_where_a_thief_gets_most_of_it() -> None:
    bench = Bench()
    bench.peer(A)
    job = bench.submit(manifest(frames=2, buckets=16, has_last_step=True))
    run = bench.render()
    bench.now = 5.0
    bench.tell(RenderProgress(job, run.unit, run.attempt, 0.1))
    (granted,) = sent(bench.hear(A, request(job)), StealGrant)
    assert granted.spans == (17, 34)


def test_a_frame_whose_last_step_alone_is_left_has_nothing_to_spare() -> None:
    bench = Bench()
    job = bench.submit(OF)
    run = bench.render()
    bench.now = 60.0
    bench.tell(RenderProgress(job, run.unit, run.attempt, 4 / 5))
    bench.peer(A)
    assert not sent(bench.hear(A, request(job)), StealGrant)


class Finisher(Bench):
    """A node that A, a keeper, has told to finish a frame."""

    def __init__(self, slots: int = 1) -> None:
        super().__init__(slots)
        self.peer(A)
        self.peer(B)
        self.job = self.offered(OF, by=A)
        self.told = self.hear(A, FinishFrame(self.job, 4, PIECES))


def renders(effects: list[Effect]) -> list[Render]:
    return [effect for effect in effects if isinstance(effect, Render)]


def test_a_last_step_begins_when_the_last_piece_is_here() -> None:
    bench = Finisher()
    assert [one for one in bench.told if isinstance(one, Fetch)] == [Fetch(FRONT, (A,)), Fetch(BACK, (B,))]
    assert not renders(bench.told + bench.tell(BlobReady(BACK)) + bench.wait(1.0))
    (render,) = renders(bench.tell(BlobReady(FRONT)))
    assert (render.unit, render.pieces) == (LAST, (FRONT, BACK))
    # and its result says what it was made of
    bench.finish(render)
    bench.tell(PeerDown(A))
    bench.tell(PeerDown(B))
    bench.wait(60.0)
    assert [fact.pieces for _, fact in bench.machine._core.jobs[bench.job].facts.results] == [
        names_of((FRONT, BACK))
    ]


def test_pieces_of_a_last_step_are_not_evicted_while_others_are_on_their_way() -> None:
    bench = Finisher()
    kept = [one for one in bench.told if isinstance(one, Pin | Fetch)]
    assert kept == [Pin(READING, FRONT), Fetch(FRONT, (A,)), Pin(READING, BACK), Fetch(BACK, (B,))]


def test_a_slot_is_kept_for_a_last_step_while_its_pieces_come_and_not_for_ever() -> None:
    # given a node that is at a job of its own when it is told to finish a frame of another
    bench = Finisher()
    mine = bench.submit(manifest("mine", frames=9, buckets=4))
    (first,) = renders(bench.tell(SetCapacity(1, (ENGINE,))) + bench.wait(10.5))
    assert first.job == mine, "the pieces were waited for long enough"
    # when the pieces are there, and a slot is free
    bench.tell(BlobReady(BACK))
    bench.tell(BlobReady(FRONT))
    (then,) = renders(bench.finish(first))
    # then that comes first
    assert then.unit == LAST


def test_one_slot_is_kept_for_a_last_step_and_the_others_go_on() -> None:
    bench = Finisher(slots=4)
    begun = len(bench.effects)
    bench.submit(manifest("mine", frames=9, buckets=4))
    bench.wait(1.0)
    assert len(renders(bench.effects[begun:])) == 3
    bench.tell(BlobReady(BACK))
    (last,) = renders(bench.tell(BlobReady(FRONT)))
    assert last.unit == LAST


def test_a_node_that_keeps_its_only_slot_asks_for_no_work_before_it_is_free_again() -> None:
    # given a node that is told to finish a frame while it asks for work
    bench = Finisher()
    asked = sent(bench.effects, StealRequest, to=A)[-1]
    # when it hears of somebody who has some
    effects = bench.hear(A, StealRefused(asked.request, Boot(1), (Hint(bench.job, B, 20, speed=1.0),)))
    # then it does not ask there, until the pieces were waited for long enough
    assert not sent(effects + bench.wait(9.9), StealRequest)
    assert sent(bench.wait(0.2), StealRequest)


def test_a_last_step_whose_piece_cannot_be_had_goes_back_to_whoever_told_of_it() -> None:
    bench = Finisher()
    effects = bench.tell(BlobFailed(FRONT, "nobody has it"))
    assert sent(effects, WorkReturned, to=A) == [WorkReturned(bench.job, (4, 5))]
    assert not renders(bench.tell(BlobReady(BACK)) + bench.wait(1.0))


def test_a_node_that_is_told_twice_does_it_once() -> None:
    bench = Finisher()
    effects = bench.hear(A, FinishFrame(bench.job, 4, PIECES))
    assert not sent(effects, WorkReturned)
    assert not [effect for effect in effects if isinstance(effect, Fetch)]


def test_a_last_step_that_failed_here_is_not_kept() -> None:
    bench = Finisher()
    bench.tell(BlobReady(BACK))
    (render,) = renders(bench.tell(BlobReady(FRONT)))
    bench.tell(RenderFailed(bench.job, LAST, render.attempt, "it crashed"))
    assert not bench.machine._core.jobs[bench.job].work


@pytest.mark.parametrize(
    "told",
    [
        pytest.param(lambda job: (B, FinishFrame(job, 4, PIECES)), id="by somebody who keeps no ledger"),
        pytest.param(lambda job: (A, FinishFrame(job, 3, PIECES)), id="not a last step"),
        pytest.param(lambda job: (A, FinishFrame(job, 99, PIECES)), id="not of the job"),
        pytest.param(lambda job: (A, FinishFrame(job, 4, ())), id="of nothing"),
    ],
)
def test_what_makes_no_sense_is_sent_back(told: object) -> None:
    bench = Bench()
    bench.peer(A)
    bench.peer(B)
    job = bench.offered(OF, by=A)
    sender, message = told(job)  # type: ignore[operator]
    effects = bench.hear(sender, message)
    assert sent(effects, WorkReturned, to=sender)
    assert not [effect for effect in effects if isinstance(effect, Fetch)]
