"""`--update` after a shot was paused, shortened or moved, or its data folder was restored."""

from __future__ import annotations

import json
import shutil
import sys
from contextlib import closing
from dataclasses import replace

import pytest

from mesh.engines.command import Command
from mesh.engines.scene_movie import MovieExport, SceneMovie
from mesh.media.settings import MovieSettings
from mesh.model.status import ENDED, JobState
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_rules import settle
from tests.week.film_steps import edit, run, submit
from tests.week.model import DESK
from tests.week.test_restored_folders import deliver_newer_version
from tests.week.waiting import rows, send, succeed, until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("changes")) as running:
        yield running


@pytest.fixture
def film(farm):
    with closing(Film(farm, "local")) as studio:
        farm.set_conditions(0, ())
        yield studio


def update(film, *flags, shots=("hall",)):
    code, output = submit(film, shots, "--update", *flags)
    assert code == 0, output
    return output


def planned(film, *flags, shot="hall"):
    """What an update would do for the shot."""
    output = submit(film, [shot], "--update", "--dry-run", "--json", *flags)[1]
    return json.JSONDecoder().raw_decode(output, output.index("{"))[0]["shots"][0]


def test_an_update_names_the_movie_of_an_earlier_frame_range(film, monkeypatch):
    def plan_with_movie(engine, wish):
        """As in Blender, the movie's name has its frames."""
        movie = SceneMovie(
            film.folder / f"0001-{film.shots['hall'].length:04}.mp4", MovieSettings(), None, ()
        )
        return replace(plan(engine, wish), movie=MovieExport(lambda _folder: movie))

    plan = Command.plan
    monkeypatch.setattr(Command, "plan", plan_with_movie)
    update(film)
    film.set_length("hall", 3)

    output = update(film)

    assert sorted(file.name for file in film.folder.glob("out/hall/*.mp4")) == [
        "0001-0002.mp4",
        "0001-0003.mp4",
    ], output
    assert "0001-0002.mp4" in output, output


def test_a_shot_that_was_updated_after_the_backup_is_up_to_date_while_the_farm_has_its_job(film):
    update(film, shots=["yard"])
    backup = film.back_up(DESK)
    edit(film, "yard")
    update(film, shots=["yard"])
    settle(film)
    film.restore_backup(DESK, backup)
    until(film, lambda: len(rows(film, "yard")) == 2)

    code, output = submit(film, ["yard"], "--update")

    assert code == 0, output


def test_an_update_gives_one_reason_for_one_restore(film):
    update(film)
    backup = film.back_up(DESK)
    for shot in ("hall", "van"):
        deliver_newer_version(film, shot, "--update")
    film.restore_backup(DESK, backup)

    notes = [" ".join(planned(film, shot=shot)["left"]) for shot in ("hall", "van")]

    reasons = {note.partition("because ")[2].partition(".")[0] for note in notes}
    assert len(reasons) == 1, reasons


def test_a_change_that_is_paused_and_then_reverted_renders_nothing(film):
    update(film)
    film.farm.clear()  # as if the job had expired, so only the files have its frames
    edit(film, "hall")
    update(film, "--deliver", "--paused")
    edit(film, "hall", -1)

    shot = planned(film)

    assert not shot["frames"], shot


def test_a_cancelled_change_that_is_reverted_keeps_the_last_version_folder(film):
    update(film, "--new-version")
    edit(film, "hall")
    update(film, "--new-version", "--deliver", "--paused")
    succeed(film, "cancel", "hall")
    edit(film, "hall", -1)

    assert update(film, "--new-version") == "hall: up to date\n"


def test_the_cut_frames_of_a_shortened_paused_shot_are_not_rendered(film):
    film.set_length("hall", 3)
    update(film, "--deliver", "--paused")
    film.set_length("hall", 1)

    update(film)

    rendered = sum(job.frames_done for job in settle(film))
    assert (rendered, list(film.files())) == (1, ["out/hall/hall.0001.png"]), film.files()


def test_the_remaining_frames_of_a_job_are_not_scouted_again(film):
    """The add-on's button resubmits them."""
    film.set_length("hall", 4)
    send(film, "command", "hall", scout="1")
    until(film, lambda: (scouting := rows(film, "hall")[0].scouting) and scouting.finished)
    succeed(film, "cancel", "hall")
    until(film, film.files)
    remaining = {1, 2, 3, 4} - {stamp.frame for stamp in film.files().values()}

    succeed(film, "resubmit", "hall", "--frames", ",".join(map(str, remaining)))

    until(film, lambda: rows(film, "hall")[0].state in (JobState.PAUSED, JobState.DONE))
    assert rows(film, "hall")[0].state is JobState.DONE


def test_the_update_of_a_moved_project_leaves_no_paused_job_behind(film):
    shot = film.job_file([film.shots["hall"]]).replace('with = "lib/chair.txt"', "")
    film.save("old/hall.txt", "1")
    succeed(film, "submit", film.save("old/.job.toml", shot), "--update", "--deliver", "--paused")
    (film.folder / "old").rename(film.folder / "new")

    succeed(film, "submit", film.folder / "new/.job.toml", "--update")

    assert all(job.state in ENDED for job in film.client(DESK).jobs()), succeed(film, "jobs")


def test_a_movie_that_is_left_over_does_not_split_a_new_version(film):
    entries = film.job_file([film.shots["hall"], film.shots["yard"]])
    entries = entries.replace("out/hall", "review").replace("out/yard", "review")
    words = ("submit", film.save(".review.toml", entries), "--update", "--new-version")
    succeed(film, *words)
    shutil.rmtree(film.folder / "review")
    edit(film, "chair")

    succeed(film, *words)

    assert (film.folder / "v001/yard.mp4").exists()
    versions = [folder.name for folder in film.folder.glob("review/v*")]
    assert len(versions) == 1, versions


def test_a_deleted_project_is_no_longer_listed(film):
    shot = film.job_file([film.shots["hall"]]).replace('with = "lib/chair.txt"', "")
    film.save("gone/hall.txt", "1")
    succeed(film, "submit", film.save("gone/.job.toml", shot), "--update")
    film.farm.clear()
    assert f"{film.folder}/gone" in run(film, DESK, "shots", "--json")[1]

    shutil.rmtree(film.folder / "gone")

    assert f"{film.folder}/gone" not in run(film, DESK, "shots", "--json")[1]
