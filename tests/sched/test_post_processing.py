"""Who is told to do the last step of a frame that was cut, and when somebody else is."""

from __future__ import annotations

import pytest

from mesh.model.ids import Boot, NodeId
from mesh.model.status import JobState
from mesh.model.units import Unit
from mesh.sched.events import PeerDown, SetCapacity
from mesh.wire.effects import Effect, RenderDone, SendFailed
from mesh.wire.ledger import (
    Activity,
    ClaimSet,
    Entry,
    FailureFact,
    HolderFact,
    LedgerDelta,
    ResultFact,
    SceneFact,
)
from mesh.wire.stealing import FinishFrame, GrantTaken, StealGrant, WorkReturned
from tests.support.audit_bench import Auditor
from tests.support.audit_bench import renders as audits
from tests.support.last_step_frames import BACK, FRONT, LAST, OF, PIECES, C, found_false, pixels_of, result
from tests.support.sched_bench import A, B, Bench, log_run, request, sent
from tests.support.soak import few
from tools.sim.audit_scenarios import ENGINE as EXACT
from tools.sim.farm import ENGINE, manifest
from tools.sim.scenarios import play


class Keeper(Bench):
    """A node that keeps the ledger of its own job and renders nothing; A and B do."""

    def __init__(self) -> None:
        super().__init__(slots=0)
        self.peer(A)
        self.peer(B)
        self.job = self.submit(OF)
        self._lengths: dict[NodeId, int] = {}

    def says(self, author: NodeId, *entries: Entry, claims: tuple[ClaimSet, ...] = ()) -> list[Effect]:
        runs = []
        for entry in entries:
            self._lengths[author] = self._lengths.get(author, 0) + 1
            runs.append(log_run(author, Boot(1), self._lengths[author], (entry,)))
        return self.hear(author, LedgerDelta(self.job, tuple(runs), claims))

    def rendered(self) -> list[Effect]:
        """A has the larger piece, B the other; neither has what the other has."""
        self.says(A, result(0, 2, size=3000))
        return self.says(B, result(2, 4, size=1000))

    def state(self) -> JobState:
        view = self.machine.views.job(self.job)
        assert view is not None
        return view.state


def claim(node: NodeId, *spans: int, stamp: int = 1, doing: Unit | None = None) -> ClaimSet:
    activities = () if doing is None else (Activity(doing, 0.1, 0.1),)
    return ClaimSet(node, Boot(1), stamp, 0.0, spans, 0, 1.0, activities)


def test_whoever_holds_most_of_the_frame_is_told_to_finish_it_and_once() -> None:
    keeper = Keeper()
    assert not sent(keeper.says(A, result(0, 2, size=3000)), FinishFrame)
    effects = keeper.says(B, result(2, 4, size=1000))
    assert (
        sent(effects, FinishFrame) == sent(effects, FinishFrame, to=A) == [FinishFrame(keeper.job, 4, PIECES)]
    )
    # while it says that it is at it, nobody else is told
    for stamp in range(1, 8):
        keeper.says(A, claims=(claim(A, 4, 5, stamp=stamp, doing=LAST),))
        assert not sent(keeper.wait(1.0), FinishFrame)
    keeper.says(A, result(4, 5, FRONT, BACK))
    assert keeper.state() is JobState.DONE


@pytest.mark.parametrize(
    "how", ["sends it back", "cannot be reached", "dies", "has failed at it", "says nothing"]
)
def test_where_it_is_not_done_somebody_else_is_told(how: str) -> None:
    keeper = Keeper()
    (told,) = sent(keeper.rendered(), FinishFrame, to=A)
    match how:
        case "sends it back":
            effects = keeper.hear(A, WorkReturned(keeper.job, (4, 5)))
        case "cannot be reached":
            effects = keeper.tell(SendFailed(A, told))
        case "dies":
            # its copy of the front had been made by then
            keeper.says(B, Entry(holder=HolderFact(FRONT, held=True)))
            keeper.says(A, claims=(claim(A, 4, 5, doing=LAST),))
            effects = keeper.tell(PeerDown(A))
        case "has failed at it":
            failure = FailureFact(LAST, "it crashed", None, retryable=True, epoch=0)
            effects = keeper.says(A, Entry(failure=failure)) + keeper.wait(2.0)
        case _:
            keeper.says(B, claims=(claim(B, stamp=1),))
            effects = keeper.wait(2.0)
            assert sent(effects, FinishFrame, to=A), "it may not have heard"
            return
    assert sent(effects, FinishFrame, to=B)


def test_a_node_that_has_the_scene_is_told_before_one_that_would_have_to_fetch_it() -> None:
    keeper = Keeper()
    keeper.says(B, Entry(scene=SceneFact(held=True)))
    assert sent(keeper.rendered(), FinishFrame, to=B) == [FinishFrame(keeper.job, 4, PIECES)]


def test_a_piece_that_only_a_dead_node_has_is_waited_for() -> None:
    keeper = Keeper()
    keeper.says(A, result(0, 2))
    keeper.tell(PeerDown(A))
    effects = keeper.says(B, result(2, 4)) + keeper.wait(5.0)
    assert not sent(effects, FinishFrame)


def test_nobody_is_told_to_finish_a_paused_job_or_adopts_a_last_step() -> None:
    keeper = Keeper()
    keeper.says(A, result(0, 2))
    effects = keeper.wait(10.0)
    # what is left of the frame is nobody's, and taken up, but for the last step
    (granted,) = sent(keeper.hear(B, request(keeper.job)), StealGrant)
    assert granted.spans == (2, 4)
    assert not sent(effects, FinishFrame)


def test_what_is_left_of_a_frame_whose_node_died_is_rendered_in_units_that_there_are() -> None:
    # given a node that dies at a whole frame, of which another had rendered one bucket
    keeper = Keeper()
    keeper.wait(6.0)
    (granted,) = sent(keeper.hear(A, request(keeper.job)), StealGrant)
    assert granted.spans == (0, 5)
    keeper.hear(A, GrantTaken(keeper.job, granted.request))
    keeper.says(A, claims=(claim(A, 0, 5, doing=Unit(1, 0, 5)),))
    keeper.says(B, result(0, 1))
    keeper.tell(PeerDown(A))
    # when that is lost as well before anybody has taken up the frame
    keeper.says(B, Entry(holder=HolderFact(pixels_of(0, 1), held=False)))
    keeper.wait(5.0)
    # then what is begun is no bucket together with the last step
    keeper.tell(SetCapacity(1, (ENGINE,)))
    assert keeper.render().unit == Unit(1, 1, 4)


def test_finished_frames_are_not_compared_though_somebody_calls_one_false() -> None:
    """They are files: honest nodes would find a difference as well, and convict whoever made them."""
    auditor = Auditor(manifest(frames=2, buckets=4, engine=EXACT, has_last_step=True)).give_away()
    assert not audits(auditor.says(A, result(0, 5)))
    # but pieces are
    piece = ResultFact(Unit(2, 0, 2), BACK, 10, 1.0)
    (render,) = audits(auditor.says(B, Entry(result=piece)))
    assert render.unit.stop <= 2
    auditor.tell(RenderDone(auditor.job, render.unit, render.attempt, FRONT, 10, 0.1))
    assert not audits(auditor.says(C, found_false(A, 0, 5)))


# --- many nodes -----------------------------------------------------------------------------------------


@pytest.mark.parametrize("seed", few(range(1, 4)))
@pytest.mark.parametrize("story", ["finish-still", "finish-whole", "finish-killed", "finish-false"])
def test_frames_are_finished_once_and_of_true_pieces(story: str, seed: int) -> None:
    play(story, seed)


def test_nothing_is_lost_of_frames_with_a_last_step_however_bad_the_day() -> None:
    for seed in few(range(1, 11), 2):
        play("farm-last-steps", seed, check_every=10)
