"""What the ledger says of frames with a last step: what there is to do, and what takes its result away."""

from __future__ import annotations

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.model.ids import Digest
from mesh.model.policy import FrameOrder
from mesh.model.units import Unit, cover
from mesh.sched.ledger.facts import Facts
from mesh.sched.ledger.intervals import IntervalSet
from mesh.sched.ledger.layout import Layout
from mesh.wire.ledger import Entry, FailureFact, HolderFact, ResultFact, names_of
from tests.support.any_order import same_in_any_order
from tests.support.last_step_frames import BACK, FRONT, LAST, OF, C, found_false, pixels_of, result
from tests.support.sched_bench import A, B
from tools.sim.farm import manifest

# --- positions ------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("spans", "loose"),
    [
        ([(0, 5)], []),
        ([(1, 5)], [(4, 5)]),
        ([(0, 4)], []),
        ([(3, 12)], [(4, 5)]),
        ([(0, 10)], []),
        ([(4, 5), (9, 10)], [(4, 5), (9, 10)]),
    ],
    ids=str,
)
def test_a_last_step_goes_with_its_whole_frame_or_with_nothing(
    spans: list[tuple[int, int]], loose: list[tuple[int, int]]
) -> None:
    layout = Layout(manifest(frames=3, buckets=4, has_last_step=True), FrameOrder.FORWARD)
    assert layout.total == 15
    assert layout.separate_steps(spans) == IntervalSet(loose)


def test_a_last_step_is_no_unit_together_with_some_buckets() -> None:
    layout = Layout(OF, FrameOrder.FORWARD)
    assert [layout.has(Unit(1, *span)) for span in ((0, 5), (4, 5), (1, 4), (1, 5))] == [
        True,
        True,
        True,
        False,
    ]


@pytest.mark.parametrize(
    ("span", "most", "units"),
    [
        ((0, 10), 5, [(0, 5), (5, 10)]),
        ((1, 10), 5, [(1, 4), (5, 10)]),
        ((0, 5), 4, [(0, 4)]),
        ((0, 5), 3, [(0, 3), (3, 4)]),
        ((4, 7), 5, [(5, 7)]),
    ],
    ids=str,
)
def test_work_is_cut_into_units_that_there_are(
    span: tuple[int, int], most: int, units: list[tuple[int, int]]
) -> None:
    layout = Layout(manifest(frames=2, buckets=4, has_last_step=True), FrameOrder.FORWARD)
    assert list(layout.units(*span, most)) == units
    assert all(layout.has(layout.unit(*unit)) for unit in units)


@given(st.lists(st.tuples(st.integers(0, 14), st.integers(1, 15)), max_size=4), st.integers(1, 15))
def test_the_back_of_some_work_is_counted_in_buckets_and_has_the_last_steps_of_whole_frames(
    drawn: list[tuple[int, int]], count: int
) -> None:
    layout = Layout(manifest(frames=3, buckets=4, has_last_step=True), FrameOrder.FORWARD)
    spans = IntervalSet((start, min(15, start + size)) for start, size in drawn)
    buckets = [at for at in range(15) if at in spans and not layout.is_post_processing(at)]
    back = IntervalSet(layout.tail(spans, count))
    assert layout.buckets_in(spans) == len(buckets)
    assert [at for at in range(15) if at in back and not layout.is_post_processing(at)] == buckets[-count:]
    assert [at in back for at in (4, 9, 14)] == [
        spans.covers(at - 4, at + 1) and back.covers(at - 4, at) for at in (4, 9, 14)
    ]


@given(st.lists(st.tuples(st.integers(0, 9), st.integers(1, 10)), max_size=8))
def test_few_runs_cover_a_frame_wherever_all_of_them_do(drawn: list[tuple[int, int]]) -> None:
    runs = [(start, min(10, start + size)) for start, size in drawn]
    found = cover(runs, 10)
    everything = {bucket for run in runs for bucket in range(*run)}
    assert (found is not None) == (everything >= set(range(10)))
    if found is not None:
        assert {bucket for index in found for bucket in range(*runs[index])} == set(range(10))
        assert list(found) == sorted(found, key=lambda index: runs[index][1])


# --- what the ledger says -------------------------------------------------------------------------------


def facts() -> Facts:
    return Facts(Layout(OF, FrameOrder.FORWARD), attempts=3)


def test_the_last_step_can_begin_when_all_pieces_have_results_and_makes_the_frame_done() -> None:
    known = facts()
    known.learn(A, result(0, 2))
    assert not known.awaiting_post_processing
    known.learn(B, result(2, 4))
    assert list(known.awaiting_post_processing) == [0]
    assert not known.complete
    known.learn(C, result(4, 5, FRONT, BACK))
    assert known.frames_done == 1
    assert known.complete
    assert not known.awaiting_post_processing


def test_pieces_may_be_lost_once_the_frame_is_finished_and_not_before() -> None:
    known = facts()
    known.learn(A, result(0, 2))
    known.learn(B, result(2, 4))
    known.learn(A, Entry(holder=HolderFact(FRONT, held=False)))
    assert known.missing == IntervalSet([(0, 2), (4, 5)])
    assert not known.awaiting_post_processing
    known.learn(B, result(4, 5, FRONT, BACK))  # it had them already
    assert known.complete
    known.learn(B, Entry(holder=HolderFact(pixels_of(4, 5), held=False)))
    assert known.missing == IntervalSet([(0, 2), (4, 5)])


def test_a_piece_found_false_takes_the_finished_frame_with_it() -> None:
    known = facts()
    for author, entry in ((A, result(0, 2)), (B, result(2, 4)), (B, result(4, 5, FRONT, BACK))):
        known.learn(author, entry)
    known.learn(B, found_false(A, 0, 2))
    assert known.complete
    known.learn(C, found_false(A, 0, 2))
    assert known.missing == IntervalSet([(0, 2), (4, 5)])
    # but not where it was made of others
    other = Digest(b"o" * 32)
    known.learn(C, Entry(result=ResultFact(Unit(1, 0, 2), other, 10, 1.0)))
    finished = ResultFact(LAST, Digest(b"f" * 32), 10, 1.0, pieces=names_of((other, BACK)))
    known.learn(C, Entry(result=finished))
    assert known.frames_done == 1


def test_a_frame_fails_with_any_of_its_pieces_and_people_may_retry() -> None:
    known = facts()
    known.learn(A, result(0, 2))
    failure = FailureFact(Unit(1, 2, 4), "no", None, retryable=False, epoch=0)
    known.learn(B, Entry(failure=failure))
    assert known.complete
    assert known.failed == IntervalSet([(2, 5)])
    known.retry(1)
    assert known.missing == IntervalSet([(2, 5)])


_ENTRIES = [
    (A, result(0, 2)),
    (B, result(2, 4)),
    (B, result(1, 3)),
    (C, result(0, 5)),
    (A, result(4, 5, FRONT, BACK)),
    (C, result(4, 5, pixels_of(0, 2), pixels_of(1, 3), BACK)),
    (B, found_false(A, 0, 2)),
    (C, found_false(A, 0, 2)),
    (A, found_false(B, 1, 3)),
    (C, found_false(B, 1, 3)),
    (A, Entry(holder=HolderFact(FRONT, held=False))),
    (B, Entry(holder=HolderFact(BACK, held=False))),
    (C, Entry(holder=HolderFact(pixels_of(0, 5), held=False))),
    (A, Entry(failure=FailureFact(Unit(1, 2, 4), "no", None, retryable=False, epoch=0))),
    (B, Entry(failure=FailureFact(LAST, "no", None, retryable=False, epoch=0))),
]


@given(st.sets(st.integers(0, len(_ENTRIES) - 1)), st.randoms(use_true_random=False))
def test_what_is_known_does_not_depend_on_the_order_of_entries(chosen: set[int], rng: random.Random) -> None:
    entries = [_ENTRIES[index] for index in sorted(chosen)]
    same_in_any_order(facts, entries, rng)
