"""The rows that the add-on's panel makes of a real node's status."""

import sys
from contextlib import closing

import pytest

from mesh.addon.render_mesh.words import job_icon, leading_job, listed_shots, row_end
from mesh.api.convert import to_json
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_steps import edit, submit
from tests.week.model import DESK
from tests.week.waiting import SHOT, send, succeed, until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("rows")) as running:
        yield running


@pytest.fixture
def film(farm):
    with closing(Film(farm, "local")) as one:
        yield one


def row(film, name=SHOT):
    """Whether the row has a check mark, and its text."""
    status = to_json(film.client(DESK).status())
    shot = next(shot for shot in listed_shots(status) if shot[0]["name"] == name)
    leading = leading_job(shot, status["jobs"])
    return job_icon(leading) == "CHECKMARK", row_end(shot, leading, status["jobs"])[0]


def test_a_shot_has_no_check_mark_until_its_movie_is_written(film):
    film.farm.set_rendering(False)
    send(film, "command", update=True)
    (movie,) = (job for job in film.client(DESK).jobs() if job.movie)
    succeed(film, "cancel", movie.short)
    film.farm.set_rendering(True)
    until(film, lambda: row(film) == (False, "movie cancelled"))

    assert submit(film, [SHOT], "--update")[0] == 0

    until(film, lambda: row(film) == (True, "delivered"))


def test_a_row_names_its_frames_while_others_are_from_an_earlier_version(film):
    assert submit(film, ["hall"], "--update")[0] == 0
    retouched = film.folder / "out/hall/hall.0002.png"
    retouched.write_bytes(retouched.read_bytes() + b"retouched")
    edit(film, "hall")

    assert submit(film, ["hall"], "--update")[0] == 1
    until(film, lambda: row(film, "hall")[1] == "frame 1 delivered")

    retouched.unlink()
    assert submit(film, ["hall"], "--update")[0] == 0
    until(film, lambda: row(film, "hall") == (True, "delivered"))
