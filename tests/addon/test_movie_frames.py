"""A movie's frames keep the names that 0.2.0 gave them, unless that would replace other images."""

import os

import pytest

from mesh.addon.render_mesh.history import History


@pytest.mark.parametrize(
    ("earlier", "is_rendering", "is_renamed"),
    [
        ("", False, False),
        ("other.0001.png my_shot.0001.exr my_shot-Day.0001.png", False, False),
        ("press my_shot.0001.png movie", False, False),
        ("press my_shot.0001.png", True, False),
        ("my_shot.0001.png", False, True),
        ("my_shot-Night.0001_L.png", True, True),
        ("my_shot.0001.png movie", False, True),
        ("my_shot.0001.png press movie", False, True),
        ("press my_shot.0001.png", False, True),
        ("press movie my_shot.0001.png", True, True),
        ("press movie my_shot.0001.png press movie", False, True),
        ("press sequence my_shot.0001.png movie", True, True),
    ],
)
def test_only_the_frames_of_an_earlier_movie_are_replaced(tmp_path, earlier, is_rendering, is_renamed):
    movie = tmp_path / "take #2.mp4"
    frames = History(str(tmp_path / "history"), "my shot.blend", "Night").movie_frames(str(tmp_path))

    def press():
        return frames.other_names(str(movie), "my shot", "Night", is_rendering)

    for time, step in enumerate(earlier.split(), 1):
        if action := {"press": press, "sequence": frames.forget}.get(step):
            action()
        else:
            file = movie if step == "movie" else tmp_path / step
            file.touch()
            os.utime(file, (time, time))

    assert press() == (str(tmp_path / "take_2.mp4.####") if is_renamed else "")


def test_updates_keep_the_names_even_if_the_movie_is_gone(tmp_path):
    frames = History(str(tmp_path / "history"), "shot.blend", "Night").movie_frames(str(tmp_path))
    names = []
    for _ in range(3):
        names.append(frames.other_names(str(tmp_path / "take.mp4"), "shot", "Night", False, update=True))
        (tmp_path / "shot.0001.png").touch()

    assert names == ["", "", ""]
