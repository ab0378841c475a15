"""Which frames are flagged. Each character of a shot is one frame."""

import random

import pytest

from mesh.model.previews import CELL_BYTES, ImageStatistics
from mesh.node.previews.flags import MAX_MAGENTA_RUN, flags_around


def grey(level, magenta=0):
    return ImageStatistics(bytes([level]) * CELL_BYTES, min(255, 2 * level), magenta)


FRAMES = {
    **{str(digit): grey(25 * digit) for digit in range(10)},
    "d": ImageStatistics(bytes([1]) * CELL_BYTES, 200, 0),  # a night sky with stars
    "m": grey(125, magenta=40),
    "x": ImageStatistics(
        bytes([250]) * 12 + bytes([125]) * (CELL_BYTES - 12), 255, 0
    ),  # 5, but for one corner
}
LONG = MAX_MAGENTA_RUN + 1


def measured(shot):
    return {index: FRAMES[frame] for index, frame in enumerate(shot) if frame != "?"}


def letters(flags, shot):
    return "".join(flags[index][0] if flags.get(index) else "." for index in range(len(shot)))


@pytest.mark.parametrize(
    ("shot", "expected"),
    [
        pytest.param("55055", "..b..", id="a black frame"),
        pytest.param("5500055", "..bbb..", id="several black frames"),
        pytest.param("000", "bbb", id="a black job"),
        pytest.param("0", "b", id="a black still"),
        pytest.param("000123455", ".........", id="a fade in"),
        pytest.param("5432100055", "..........", id="a fade out, a hold and a cut"),
        pytest.param("ddddd", ".....", id="a dark shot"),
        pytest.param("55mm55", "..mm..", id="a missing texture"),
        pytest.param("m" * LONG, "m" + "." * (LONG - 1), id="a magenta shot"),
        pytest.param("55955", "..o..", id="a bright frame"),
        pytest.param("55x55", "..o..", id="a part that differs"),
        pytest.param("222888", "......", id="a cut"),
        pytest.param("13579", ".....", id="a quick change"),
        pytest.param("2828282", ".......", id="a strobe light"),
        pytest.param("5595955", "..o.o..", id="a good frame between bad ones"),
        pytest.param("559?5", ".....", id="a neighbour that is not rendered"),
        pytest.param("955", "...", id="the first frame"),
    ],
)
def test_flags_are_the_same_in_whatever_order_frames_arrive(shot, expected):
    frames = measured(shot)
    assert letters(flags_around(frames, frames), shot) == expected

    for seed in range(5):
        known, flags = {}, {}
        for index in random.Random(seed).sample(list(frames), len(frames)):
            known[index] = frames[index]
            flags |= flags_around(known, [index])
        assert letters(flags, shot) == expected


def test_statistics_of_the_wrong_length_do_not_raise():
    frames = measured("555") | {1: ImageStatistics(b"", 255, 0)}
    assert letters(flags_around(frames, frames), "555") == ".o."
