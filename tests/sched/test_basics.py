"""The small parts of the scheduler: position sets, layouts, the life of units, registers and logs."""

from __future__ import annotations

import random
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.model.ids import JobId, NodeId
from mesh.model.policy import FrameOrder
from mesh.model.units import Unit
from mesh.sched.ledger.edits import Edits
from mesh.sched.ledger.intervals import IntervalSet, from_numbers
from mesh.sched.ledger.layout import Layout
from mesh.sched.state.peers import rendezvous
from mesh.sched.state.steal_state import Debounced
from mesh.sched.state.work import TRANSITIONS, IllegalTransition, Run, UnitState, Work
from mesh.sched.stealing.rules import (
    Portion,
    VictimCandidate,
    VictimWork,
    choose_victim,
    min_piece_size,
    portion,
)
from mesh.wire.effects import Attempt
from mesh.wire.jobs import EditName
from tools.sim.farm import manifest

A, B, C = (NodeId(bytes([letter]) * 32) for letter in b"abc")

_spans = st.lists(st.tuples(st.integers(0, 60), st.integers(0, 60)), max_size=12)
_edits = st.lists(
    st.tuples(
        st.sampled_from([EditName.PRIORITY, EditName.PAUSED]), st.sampled_from([A, B, C]), st.integers(0, 9)
    ),
    max_size=8,
)


# --- intervals --------------------------------------------------------------------------------------


@given(_spans, _spans)
def test_interval_sets_behave_like_sets(adds: list[tuple[int, int]], removes: list[tuple[int, int]]) -> None:
    mine, model = IntervalSet(), set[int]()
    for start, stop in adds:
        new = set(range(start, stop)) - model
        assert mine.add(start, stop) == len(new)
        model |= new
    for start, stop in removes:
        gone = set(range(start, stop)) & model
        assert mine.remove(start, stop) == len(gone)
        model -= gone
    assert {position for a, b in mine for position in range(a, b)} == model
    assert mine.size == len(model)
    pairs = list(mine)
    assert all(a < b for a, b in pairs)
    assert all(left[1] < right[0] for left, right in pairwise(pairs))
    assert from_numbers(mine.to_numbers(10**6), 10**6) == mine
    for start, stop in removes:
        window = set(range(start, stop))
        assert {p for a, b in mine.within(start, stop) for p in range(a, b)} == model & window
        assert start >= stop or mine.overlaps(start, stop) == bool(model & window)
        assert {p for a, b in mine.outside(start, stop) for p in range(a, b)} == window - model
        assert mine.covers(start, stop) == (window <= model)
        assert (start in mine) == (start in model)


@given(_spans, st.integers(0, 80))
def test_the_back_of_a_set_is_its_last_positions(adds: list[tuple[int, int]], count: int) -> None:
    mine = IntervalSet(adds)
    everything = [position for a, b in mine for position in range(a, b)]
    taken = [position for a, b in mine.tail(count) for position in range(a, b)]
    assert taken == everything[max(0, len(everything) - count) :]


def test_numbers_beyond_the_bound_keep_the_largest_intervals() -> None:
    mine = IntervalSet([(0, 1), (10, 30), (40, 41), (50, 60)])
    assert mine.to_numbers(4) == (10, 30, 50, 60)


# --- layout -----------------------------------------------------------------------------------------


@pytest.mark.parametrize("order", list(FrameOrder))
@pytest.mark.parametrize("frames", [1, 2, 3, 7, 24])
def test_every_frame_has_one_place_in_every_order(order: FrameOrder, frames: int) -> None:
    layout = Layout(manifest(frames=frames, buckets=3), order)
    seen = [layout.frame(place) for place in range(layout.total // layout.buckets)]
    assert sorted(seen) == list(range(1, frames + 1))
    for place, frame in enumerate(seen):
        assert layout.place(frame) == place
        unit = layout.unit(*layout.bounds(place))
        assert unit == Unit(frame, 0, 3)
        assert layout.span(unit) == layout.bounds(place)


@pytest.mark.parametrize("order", list(FrameOrder))
def test_the_positions_of_ranges_are_those_of_their_frames(order: FrameOrder) -> None:
    layout = Layout(manifest(frames=6000, buckets=3), order)  # so many that neighbours are rendered together
    ranges = [range(1), range(5, 70), range(50, 5000, 700), range(5990, 9000)]
    frames = {frame for each in ranges for frame in each if 1 <= frame <= 6000}
    assert layout.positions(ranges) == IntervalSet(layout.bounds(layout.place(frame)) for frame in frames)


def test_first_last_middle_halves_the_gaps() -> None:
    layout = Layout(manifest(frames=9, buckets=1), FrameOrder.FIRST_LAST_MIDDLE)
    assert [layout.frame(place) for place in range(9)] == [1, 9, 5, 3, 7, 2, 4, 6, 8]


@pytest.mark.parametrize("unit", [Unit(99, 0, 1), Unit(1, 0, 4), Unit(1, 2, 2), Unit(1, -1, 2)])
def test_units_that_are_not_of_the_job_are_refused(unit: Unit) -> None:
    with pytest.raises(KeyError):
        Layout(manifest(frames=2, buckets=3), FrameOrder.FORWARD).span(unit)


# --- the life of units ------------------------------------------------------------------------------


def _run(start: int, stop: int) -> Run:
    return Run(JobId(b"j" * 32), Attempt(start), start, stop, stop, 0.0, 0.0)


def test_a_unit_is_owned_runs_and_is_stored_until_it_is_published() -> None:
    work, run = Work(), _run(0, 4)
    work.adopt([(0, 8)])
    work.start(run)
    assert work.owned == IntervalSet([(4, 8)])
    work.store(run, 3)
    assert (work.stored, work.owned) == (IntervalSet([(0, 3)]), IntervalSet([(3, 8)]))
    work.release_stored((0, 4))
    assert work.claimed() == IntervalSet([(3, 8)])
    work.check()


def test_what_this_node_has_not_or_not_any_more_cannot_be_begun_or_granted() -> None:
    work, run = Work(), _run(0, 4)
    with pytest.raises(IllegalTransition):
        work.start(run)
    work.adopt([(0, 4)])
    work.start(run)
    for misdeed in (lambda: work.start(run), lambda: work.grant([(2, 4)], A, 1)):
        with pytest.raises(IllegalTransition):
            misdeed()


def test_no_state_follows_another_but_by_the_table() -> None:
    assert TRANSITIONS.keys() == set(UnitState)
    work = Work()
    work.restore((0, 4))
    with pytest.raises(IllegalTransition):  # what is stored is not rendered again
        work._move([(0, 4)], UnitState.STORED, UnitState.OWNED)


def test_adopting_skips_what_is_held_already() -> None:
    work = Work()
    work.adopt([(0, 4)])
    work.grant([(0, 2)], A, 1)
    assert work.adopt([(0, 8)]) == IntervalSet([(4, 8)])
    assert work.claimed() == IntervalSet([(0, 8)])


def test_a_grant_is_handed_over_once_or_taken_back() -> None:
    work = Work()
    work.adopt([(0, 8)])
    work.grant([(4, 8)], A, 1)
    work.grant([(0, 2)], B, 1)
    assert work.confirm_grant(A, 2) is None
    assert work.confirm_grant(A, 1) == IntervalSet([(4, 8)])
    assert work.confirm_grant(A, 1) is None
    assert work.take_back(lambda grant: grant.thief == B)
    assert not work.take_back(lambda grant: grant.thief == B)
    assert work.owned == work.claimed() == IntervalSet([(0, 4)])
    work.check()


def test_what_was_granted_away_and_comes_round_is_owned_again() -> None:
    work = Work()
    work.adopt([(0, 4)])
    work.grant([(0, 4)], A, 1)
    assert work.receive(IntervalSet([(0, 8)])) == work.owned == IntervalSet([(0, 8)])
    assert not work.grants
    work.check()


# --- registers --------------------------------------------------------------------------------------


def _written(writes: list[tuple[EditName, NodeId, int]]) -> Edits:
    edits = Edits()
    for name, author, number in writes:
        edits.join([edits.draft(author, name, number=number)])
    return edits


@given(_edits, _edits, _edits)
def test_joining_registers_is_commutative_associative_and_idempotent(
    first: list[tuple[EditName, NodeId, int]],
    second: list[tuple[EditName, NodeId, int]],
    third: list[tuple[EditName, NodeId, int]],
) -> None:
    sets = [_written(writes).all() for writes in (first, second, third)]
    results = []
    for order in ((0, 1, 2), (2, 1, 0), (1, 1, 0, 2, 0)):
        edits = Edits()
        for index in order:
            edits.join(sets[index])
        results.append(frozenset(edits.all()))
    assert results[0] == results[1] == results[2]


def test_a_later_write_wins_wherever_it_is_made() -> None:
    here, there = Edits(), Edits()
    here.join([here.draft(A, EditName.PAUSED, number=1)])
    there.join(here.all())
    newer = there.draft(B, EditName.PAUSED, number=0)
    assert here.join([newer]) == [newer]
    assert here.join([newer]) == []
    assert here.number(EditName.PAUSED) == 0


# --- rules ------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("stock", "speeds", "idle", "expected"),
    [
        # many frames: half of them, whole
        (
            VictimWork(owned=160, tail=0, in_progress=0, frame_size=16, min_piece=1, chunk=0),
            (0, 0),
            True,
            Portion(owned=80),
        ),
        # a thief four times as fast gets four fifths
        (
            VictimWork(owned=160, tail=0, in_progress=0, frame_size=16, min_piece=1, chunk=0),
            (1, 4),
            True,
            Portion(owned=128),
        ),
        # the bound on a grant
        (
            VictimWork(owned=160, tail=0, in_progress=0, frame_size=16, min_piece=1, chunk=32),
            (0, 0),
            True,
            Portion(owned=32),
        ),
        # one frame in hand, one waiting: the waiting one goes whole
        (
            VictimWork(owned=16, tail=14, in_progress=2, frame_size=16, min_piece=1, chunk=0),
            (1, 1),
            True,
            Portion(owned=16),
        ),
        # a frame alone is cut
        (
            VictimWork(owned=16, tail=0, in_progress=0, frame_size=16, min_piece=1, chunk=0),
            (1, 1),
            True,
            Portion(owned=8),
        ),
        # only a running unit: its untouched back, so that both end together
        (
            VictimWork(owned=0, tail=12, in_progress=0, frame_size=16, min_piece=1, chunk=0),
            (1, 1),
            True,
            Portion(tail=6),
        ),
        # what takes less than twenty steals is not cut
        (
            VictimWork(owned=0, tail=12, in_progress=0, frame_size=16, min_piece=8, chunk=0),
            (1, 1),
            True,
            Portion(),
        ),
        # crumbs go whole to the idle, and not to those who only look ahead
        (
            VictimWork(owned=3, tail=0, in_progress=4, frame_size=16, min_piece=4, chunk=0),
            (1, 1),
            True,
            Portion(owned=3),
        ),
        (
            VictimWork(owned=3, tail=0, in_progress=4, frame_size=16, min_piece=4, chunk=0),
            (1, 1),
            False,
            Portion(),
        ),
        # nothing at all
        (
            VictimWork(owned=0, tail=0, in_progress=4, frame_size=16, min_piece=1, chunk=0),
            (1, 1),
            True,
            Portion(),
        ),
    ],
)
def test_portions(stock: VictimWork, speeds: tuple[float, float], idle: bool, expected: Portion) -> None:
    assert portion(stock, *speeds, i_render=True, idle=idle) == expected


@pytest.mark.parametrize(
    ("owned", "nodes", "expected"),
    [
        (160, 1, 8),  # ten frames for twenty nodes: half a frame
        (160, 10, 80),
        (320, 1, 16),  # as many frames as nodes, and more: whole ones
        (480, 1, 32),
        (480, 3, 64),
        (480, 10, 240),
    ],
)
def test_parts_of_a_new_job_are_whole_frames_where_there_are_enough(
    owned: int, nodes: int, expected: int
) -> None:
    stock = VictimWork(
        owned=owned, tail=0, in_progress=0, frame_size=16, min_piece=200, chunk=0, nodes=20 - nodes
    )
    assert portion(stock, 0, 0, i_render=True, idle=True, nodes=nodes) == Portion(owned=expected)


def test_a_lender_that_renders_nothing_deals_its_only_frame_out_all_the_same() -> None:
    stock = VictimWork(owned=16, tail=0, in_progress=0, frame_size=16, min_piece=1, chunk=0, nodes=3)
    assert portion(stock, 0, 0, i_render=False, idle=True) == Portion(owned=4)


@pytest.mark.parametrize(
    ("owned", "grain", "expected"),
    [
        (16, 1, 16),
        (17, 12, 17),  # more than a frame, and too little to cut
        (40, 1, 16),  # of many it keeps some for others who will come
    ],
)
def test_a_lender_that_renders_nothing_gives_its_last_work_whole(
    owned: int, grain: int, expected: int
) -> None:
    stock = VictimWork(owned=owned, tail=0, in_progress=0, frame_size=16, min_piece=grain, chunk=0)
    assert portion(stock, 0, 0, i_render=False, idle=True) == Portion(owned=expected)


@pytest.mark.parametrize(
    ("tail", "has_post_processing", "expected"),
    [
        (12, True, 16),  # nearly all of it: whole, so that nobody has to bring its pixels together
        (12, False, 15),
        (2, True, 10),  # the victim would soon have nothing to do
    ],
)
def test_a_waiting_frame_with_a_last_step_is_cut_only_where_it_pays(
    tail: int, has_post_processing: bool, expected: int
) -> None:
    stock = VictimWork(
        owned=16,
        tail=tail,
        in_progress=2,
        frame_size=16,
        min_piece=1,
        chunk=0,
        has_post_processing=has_post_processing,
    )
    assert portion(stock, 0, 0, i_render=True, idle=True) == Portion(owned=expected)


def test_the_grain_is_twenty_steals_and_unknown_without_a_pace() -> None:
    assert min_piece_size(pace=0.01, seconds=0.06) == 6
    assert min_piece_size(pace=10.0, seconds=0.06) == 1
    assert min_piece_size(pace=0.0, seconds=0.06) == 0


def test_rich_and_near_victims_are_asked_more_often() -> None:
    rng = random.Random(1)
    victims = [VictimCandidate(A, 100, 0.003), VictimCandidate(B, 10, 0.003), VictimCandidate(C, 100, 0.015)]
    asked = [choose_victim(victims, rng) for _ in range(600)]
    counts = {victim.node: asked.count(victim) for victim in victims}
    assert counts[A] > counts[C] > counts[B] >= 0
    assert choose_victim([], rng) is None


def test_all_agree_on_a_rendezvous_whatever_the_order() -> None:
    assert rendezvous(b"key" * 9, [A, B, C], 2) == rendezvous(b"key" * 9, [C, A, B], 2)


def test_steady_finds_what_stays() -> None:
    steady = Debounced()
    steady.observe(IntervalSet([(0, 10)]), 1.0)
    steady.observe(IntervalSet([(5, 15)]), 1.5)
    assert not steady.pop_persistent(1.9, 1.0)
    assert steady.pop_persistent(2.0, 1.0) == IntervalSet([(5, 10)])
    steady.observe(IntervalSet([(5, 15)]), 2.5)
    assert not steady.pop_persistent(2.5, 1.0)
