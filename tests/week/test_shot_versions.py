"""The versions and reasons that `mesh shots` lists after unusual requests."""

from __future__ import annotations

import shutil
import sys
from contextlib import closing

import pytest

from mesh.model.status import JobState
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_rules import settle
from tests.week.film_steps import edit, submit
from tests.week.model import DESK
from tests.week.routes import NEXT_MONTH
from tests.week.shot_listing import listed_shots
from tests.week.waiting import rows, send, succeed, until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("versions")) as running:
        yield running


@pytest.fixture
def film(farm):
    with closing(Film(farm, "local")) as studio:
        farm.set_conditions(0, ())
        send(studio, "command", "hall", update=True)
        settle(studio)
        yield studio
    farm.forget_shots()


def hall(film):
    (row,) = (row for row in listed_shots(film, "hall") if row["destination"].startswith(f"{film.folder}/"))
    return row


def numbers(film):
    return [version["number"] for version in hall(film)["versions"]]


def test_a_version_that_was_deleted_unrendered_is_not_listed_beside_the_next(film):
    edit(film, "hall")
    send(film, "command", "hall", update=True, paused=True)
    succeed(film, "cancel", paused := rows(film, "hall")[0].job)
    settle(film)
    film.client(DESK).delete_jobs(paused)
    settle(film)
    edit(film, "hall")

    send(film, "command", "hall", update=True)
    settle(film)

    assert numbers(film) == [1, 2]


def test_copied_frames_do_not_share_the_number_of_a_version_that_was_submitted_there(film):
    film.folder = shutil.copytree(film.folder, film.folder.with_name("copy"), symlinks=True)
    edit(film, "hall")
    send(film, "command", "hall", overwrite=True, paused=True)

    send(film, "command", "hall", update=True, paused=True)

    assert numbers(film) == [None, 1]


def test_the_reason_of_a_stale_shot_does_not_propose_to_remove_its_controls(film):
    edit(film, "hall")
    send(film, "command", "hall", overwrite=True, frames="2", start_at=NEXT_MONTH)

    row = hall(film)

    assert row["state"] == "stale"
    assert "--start-at" not in row["reason"]


@pytest.mark.parametrize("changes", [1, 2])
def test_reverting_paused_changes_returns_to_the_last_version_folder(film, changes):
    flags = ("--update", "--new-version")
    scene = film.folder / "van.txt"
    original = scene.read_text()
    assert submit(film, ["van"], *flags)[0] == 0
    (rendered,) = rows(film, "van")
    for _ in range(changes):
        edit(film, "van")
        assert submit(film, ["van"], *flags, "--deliver", "--paused")[0] == 0
    film.save("van.txt", original)

    for _ in range(2):
        code, output = submit(film, ["van"], *flags)
        assert (code, "van: up to date" in output) == (0, True), output

    assert [job.state for job in rows(film, "van") if job.job != rendered.job] == [
        JobState.CANCELLED
    ] * changes
    (row,) = (row for row in listed_shots(film, "van") if row["destination"].startswith(f"{film.folder}/"))
    assert (row["state"], row["version"], "v001" in row["destination"]) == ("up-to-date", 1, True)


def test_a_shot_whose_command_has_gone_is_not_called_unrendered(film):
    file = film.save("van.toml", film.job_file([film.shots["van"]]))
    command = film.start(DESK, "submit", file, "--paused")
    until(film, lambda: "submitted as" in command.output())
    command.process.kill()
    job = rows(film, "van")[0]
    succeed(film, "resume", job.job)
    settle(film)
    (row,) = (row for row in listed_shots(film, "van") if row["destination"].startswith(f"{film.folder}/"))
    assert (row["state"], row["reason"]) == (
        "stale",
        f"rendered, but not written yet; continues job {job.short}",
    )
