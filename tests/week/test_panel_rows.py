"""The rows that the add-on's panel and the status view make of a real node's status."""

import re
import sys
from contextlib import closing

import pytest

from mesh.addon.render_mesh.words import leading_job, listed_shots, row_end, row_icon
from mesh.api.convert import to_json
from mesh.ui.status.farm import snapshot_of
from mesh.ui.status.screens.columns import job_lines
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
    return row_icon(leading) == "CHECKMARK", row_end(shot, leading)[0]


def terminal_rows(film, name="hall"):
    """The cells `rendered` and `delivered` of each row in the status view."""
    farm = snapshot_of(film.client(DESK).status(), 0.0)
    rows = [row for row in farm.job_list if row.record.name == name]
    lines = job_lines(farm, rows, 100, with_notes=False)[1:]
    return [tuple(re.findall(r"\d+/\d+(?: ✓)?", line.plain)) for line in lines]


def test_a_lengthened_shot_stays_one_row(film):
    assert submit(film, ["hall"], "--update")[0] == 0
    film.set_length("hall", 3)
    film.farm.set_rendering(False)
    assert submit(film, ["hall"], "--update", "--deliver")[0] == 0
    until(film, lambda: terminal_rows(film) == [("2/3", "2/3")])

    film.farm.set_rendering(True)

    until(film, lambda: terminal_rows(film) == [("3/3", "3/3 ✓")])
    assert row(film, "hall") == (True, "delivered")


def test_a_row_counts_the_frames_of_a_job_that_has_left_the_farm(film):
    assert submit(film, ["hall"], "--update")[0] == 0
    succeed(film, "delete", "hall")
    (film.folder / "out/hall/hall.0002.png").unlink()

    assert submit(film, ["hall"], "--update")[0] == 0

    assert [job.frames for job in film.client(DESK).jobs() if job.name == "hall"] == ["2"]
    until(film, lambda: terminal_rows(film) == [("2/2", "2/2 ✓")])


def test_a_shot_has_no_check_mark_until_its_movie_is_written(film):
    film.farm.set_rendering(False)
    send(film, "command", update=True)
    (movie,) = (job for job in film.client(DESK).jobs() if job.movie)
    succeed(film, "cancel", movie.short)
    film.farm.set_rendering(True)
    until(film, lambda: row(film) == (False, "movie cancelled"))

    assert submit(film, [SHOT], "--update")[0] == 0

    until(film, lambda: row(film) == (True, "delivered"))


def test_a_row_has_no_check_mark_while_others_are_from_an_earlier_version(film):
    assert submit(film, ["hall"], "--update")[0] == 0
    retouched = film.folder / "out/hall/hall.0002.png"
    retouched.write_bytes(retouched.read_bytes() + b"retouched")
    edit(film, "hall")

    assert submit(film, ["hall"], "--update")[0] == 1
    until(film, lambda: row(film, "hall") == (False, "1 of 2 delivered"))
    assert terminal_rows(film) == [("1/2", "1/2")]

    retouched.unlink()
    assert submit(film, ["hall"], "--update")[0] == 0
    until(film, lambda: row(film, "hall") == (True, "delivered"))
