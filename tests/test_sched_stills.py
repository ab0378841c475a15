"""In which pieces a node renders its part of a still."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.model.traits import MAX_PIECES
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
    assert next_piece(mine, 181, speed) == piece


@given(st.integers(1, 5000), st.floats(0, 1000))
def test_the_pieces_have_every_bucket_once_and_a_last_step_can_name_them(buckets: int, speed: float) -> None:
    mine, pieces = IntervalSet([(0, buckets)]), 0
    while mine:
        start, stop = next_piece(list(mine), buckets + 1, speed)
        assert mine.remove(start, stop) == stop - start > 0
        pieces += 1
    assert pieces <= MAX_PIECES
