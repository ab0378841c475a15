"""The name that an output pattern gives to a frame."""

from pathlib import Path

import pytest

from mesh.jobs.results.outputs import OutputPattern


@pytest.mark.parametrize(
    ("stem", "frame", "name"),
    [
        ("shot.####", 7, "shot.0007"),
        ("shot.####", -5, "shot.-0005"),
        ("shot.##", 1234, "shot.1234"),
        ("#_shot_###", 7, "7_shot_007"),
        ("still", -5, "still"),
        ("{number}{sign}.#", 7, "{number}{sign}.7"),
        ("}{##}{{", 7, "}{07}{{"),
        ("100%d \\1.#", 7, "100%d \\1.7"),
    ],
)
def test_only_the_hashes_are_replaced(stem, frame, name):
    assert OutputPattern(Path(), stem, (".png",)).file_name(frame) == name
