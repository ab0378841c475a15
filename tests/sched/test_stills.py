"""In which pieces a node renders its part of a still."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.model.traits import MAX_PIECES
from mesh.model.units import Grid
from mesh.sched.ledger.intervals import Interval, IntervalSet
from mesh.sched.running.stills import next_piece


@pytest.mark.parametrize(
    ("mine", "speed", "piece"),
    [
        ([(0, 90)], 1.0, (86, 90)),
        ([(90, 180)], 1.0, (90, 94)),
        ([(0, 20), (100, 120), (160, 180)], 1.0, (100, 104)),
        ([(0, 90)], 0.0, (89, 90)),
        ([(0, 90)], 100.0, (82, 90)),
        ([(0, 6)], 100.0, (4, 6)),
    ],
    ids=["above", "below", "the nearest", "pace unknown", "a small part of it", "a third of what is left"],
)
def test_a_still_grows_from_its_middle_in_pieces_of_a_few_seconds(
    mine: list[Interval], speed: float, piece: Interval
) -> None:
    assert next_piece(mine, Grid(18, 10, 1), speed) == piece


def test_of_many_small_buckets_the_first_piece_is_one_and_later_ones_are_several() -> None:
    assert next_piece([(0, 1000)], Grid(50, 20, 1), 0.0) == (500, 501)
    assert next_piece([(501, 1000)], Grid(50, 20, 1), 0.1) == (501, 505)


def test_it_begins_at_the_edge_whatever_the_number_of_rows() -> None:
    assert next_piece([(0, 135)], Grid(15, 9, 1), 0.0) == (60, 61)


@given(st.integers(1, 5000), st.floats(0, 1000))
def test_the_pieces_have_every_bucket_once_and_a_last_step_can_name_them(buckets: int, speed: float) -> None:
    mine, pieces = IntervalSet([(0, buckets)]), 0
    while mine:
        start, stop = next_piece(list(mine), Grid(buckets, 1, 1), speed)
        assert mine.remove(start, stop) == stop - start > 0
        pieces += 1
    assert pieces <= MAX_PIECES
