"""The web page's Update, on two nodes in one process."""

from __future__ import annotations

import os
import shutil
import sys
from contextlib import closing
from dataclasses import replace

import pytest

from mesh.config.load import load_config
from mesh.config.watch import WatchConfig
from mesh.jobs.planning import inspecting
from mesh.jobs.results.recipes import Records
from mesh.services.shots import caller
from mesh.services.shots.update_task import UpdateMode, UpdateTask
from mesh.services.shots.updating_worker import update_shots
from tests.services.test_shots import change, delete_jobs, job_file, shots, states, succeed, update
from tests.support.web_requests import WebUser
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_rules import settle
from tests.week.model import DESK

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("films")) as running:
        yield running


@pytest.fixture
def film(farm):
    with closing(Film(farm, "local")) as opened:
        yield opened
    shutil.rmtree(farm.clients[DESK].paths.recipes, ignore_errors=True)


def press_update(film: Film, *names: str) -> dict:
    """Returns the outcome of each shot by its name, once the farm is idle."""
    client = film.client(DESK)
    known = {shot.name: shot for shot in client.shots().shots}
    (film_id,) = {shot.film_id for shot in known.values()}
    outcomes = client.update_film(film_id, *(known[name].shot for name in names)).shots
    settle(film)
    return {
        name: outcome for name, shot in known.items() for outcome in outcomes if outcome.shot == shot.shot
    }


def recorded_requests(film: Film) -> set:
    records = Records(film.client(DESK).paths)
    requests = (records.recipe(path.stem).request for path in records.paths.recipes.glob("*.recipe"))
    return {repr((request.spec, request.origin, request.film)) for request in requests if request}


def test_a_comp_waits_for_its_plate_and_both_are_scanned_for_somebody_else(film, monkeypatch):
    update(film, "comp", "hall", "van")
    requests = recorded_requests(film)
    change(film, "chair")
    scans, prepare = set(), inspecting.prepare
    monkeypatch.setattr(
        inspecting, "prepare", lambda job: scans.add((job.name, job.wish.access.is_guarded)) or prepare(job)
    )
    outcomes = press_update(film)
    assert {name: outcome.reason for name, outcome in outcomes.items()} == {
        "comp": "waits for hall",
        "hall": "lib/chair.txt changed",
        "van": "up to date",
    }
    assert {("comp", True), ("hall", True)} <= scans and all(is_guarded for _, is_guarded in scans)
    assert {state for _, _, state in states(film)} == {"up-to-date"}
    assert recorded_requests(film) == requests


def test_one_shot_is_updated_whole_after_a_test_of_one_frame_and_without_its_overwrite(film):
    file = update(film, "hall", "yard")
    change(film, "chair")
    succeed(film, "submit", file, "--overwrite", "--frames", "1")
    delete_jobs(film)
    film.retouch("out/hall/hall.0001.png")
    press_update(film, "hall")
    assert [(job.name, job.frames) for job in film.client(DESK).jobs()] == [("hall", "2")]
    assert states(film) == [("hall", "1-2", "up-to-date"), ("yard", "1-2", "stale")]


def test_a_shot_with_version_folders_gets_the_next_one(film):
    file = film.save("film.toml", "new-version = true\n" + job_file(film, "hall").read_text())
    succeed(film, "submit", file, "--update")
    change(film, "chair")
    press_update(film)
    assert "/v002/" in shots(film)["hall"]["destination"]


def test_a_changed_job_file_is_not_followed(film):
    update(film, "hall")
    delete_jobs(film)
    change(film, "chair")
    job_file(film, "hall", "van")
    hall = press_update(film)["hall"]
    assert (hall.stage, hall.command) == ("refused", "mesh submit film.toml --update")
    assert "film.toml has changed" in hall.reason
    assert not film.client(DESK).jobs()


@pytest.mark.parametrize("missing", ["hall.txt", "lib/chair.txt"])
def test_a_refused_shot_holds_up_no_other_and_names_no_folder(film, missing):
    update(film, "hall", "van")
    change(film, "tree")
    (film.folder / missing).unlink()
    outcomes = press_update(film)
    assert {name: outcome.stage for name, outcome in outcomes.items()} == {
        "hall": "refused",
        "van": "submitted",
    }
    assert missing in outcomes["hall"].reason
    assert film.folder.name not in outcomes["hall"].reason


@pytest.mark.parametrize("replaced", ["lib/chair.txt", "hall.txt"])
def test_a_link_that_leaves_the_project_is_not_uploaded(film, tmp_path, replaced):
    succeed(film, "submit", job_file(film, "hall"), "--update", "--allow-outside")
    delete_jobs(film)
    (secret := tmp_path / "secret.txt").write_text("7")
    (film.folder / replaced).unlink()
    (film.folder / replaced).symlink_to(secret)
    client = film.client(DESK)
    assert press_update(film)["hall"].stage == "refused"
    (previewed,) = client.preview_film_update(client.shots().shots[0].film_id).shots
    assert (previewed.state, previewed.job) == ("not-previewed", "")
    assert not client.jobs()
    succeed(film, "submit", film.folder / "film.toml", "--update", "--allow-outside")


def test_a_link_to_another_scene_in_the_same_folder_is_followed(film):
    update(film, "hall")
    (film.folder / "hall.txt").unlink()
    (film.folder / "hall.txt").symlink_to(film.save("hall_v2.txt", "7"))
    assert press_update(film)["hall"].stage == "submitted"


def test_a_project_behind_its_owner_s_link_is_updated_until_that_leads_elsewhere(film, tmp_path):
    (link := tmp_path / "project").symlink_to(film.folder)
    job_file(film, "hall")
    succeed(film, "submit", link / "film.toml", "--update")
    change(film, "chair")
    assert press_update(film)["hall"].stage == "submitted"
    other = shutil.copytree(film.folder, tmp_path / "other")
    (other / "hall.txt").write_text("7")
    link.unlink()
    link.symlink_to(other)
    assert press_update(film)["hall"].stage == "refused"


def test_subtitles_that_a_link_has_replaced_are_not_uploaded(film, tmp_path):
    cue = "1\n00:00:00,000 --> 00:00:00,050\n{}\n"
    subtitles = film.save("yard.en.srt", cue.format("Hello"))
    file = film.save("film.toml", job_file(film, "yard").read_text() + 'subtitles = "yard.en.srt"\n')
    succeed(film, "submit", file, "--update")
    (private := tmp_path / "private.srt").write_text(cue.format("Private"))
    subtitles.unlink()
    subtitles.symlink_to(private)
    yard = press_update(film)["yard"]
    assert (yard.stage, "leads out of its project" in yard.reason) == ("refused", True)


def test_a_viewer_starts_nothing_and_an_artist_needs_no_permission_for_paths(film):
    update(film, "hall")
    delete_jobs(film)
    change(film, "chair")
    client = film.client(DESK)
    path = f"/v1/films/{client.shots().shots[0].film_id}/update?wait=60"
    assert WebUser.of(client, "viewer").post(path, {}).status == 403
    assert not client.jobs()
    (outcome,) = WebUser.of(client, "artist").post(path, {}).json["shots"]
    assert (outcome["stage"], outcome["jobs"]) == ("submitted", [job.job for job in client.jobs()])


def test_a_template_needs_its_permission(film):
    update(film, "hall")
    change(film, "chair")
    client = film.client(DESK)
    task = UpdateTask(UpdateMode.UPDATE, (client.shots().shots[0].shot,), allowed=())
    (outcome,) = update_shots(client.paths, task)
    assert (outcome.stage, 'add "commands"' in outcome.reason) == ("refused", True)


def test_a_watched_film_is_left_to_its_watcher_and_only_if_it_asks_for_an_update(film, monkeypatch):
    config = replace(load_config(film.client(DESK).paths.config_file), watch=(WatchConfig(str(film.folder)),))
    monkeypatch.setattr(caller, "load_config", lambda _file: config)

    def save_and_change(key: str) -> None:
        file = film.save("job.toml", f"{key} = true\n{film.job_file([film.shots['hall']])}")
        os.utime(file, (0, len(key)))  # a watcher tells two saves apart by their seconds
        film.scan()
        settle(film)
        change(film, "chair")

    save_and_change("overwrite")
    hall = press_update(film)["hall"]
    assert (hall.stage, "Add update = true" in hall.reason) == ("refused", True)

    save_and_change("update")
    assert press_update(film)["hall"].stage == "watcher"
    assert states(film) == [("hall", "1-2", "stale")]
    film.scan()
    settle(film)
    assert states(film) == [("hall", "1-2", "up-to-date")]

    client = film.client(DESK)
    own = client.films().films[0].film
    change(film, "chair")
    (hall,) = client.film(own).shots
    assert (hall.status.state, hall.update) == ("stale", None)  # the watcher has done what it was asked
    film.save("job.toml", (film.folder / "job.toml").read_text() + '[[job]]\nfile = "absent.txt"\n')
    (hall,) = client.film(own).shots
    assert "its watcher has not submitted that save" in hall.obstacle


def test_a_job_file_that_changes_after_its_digest_was_checked_is_not_followed(film, monkeypatch):
    file = update(film, "hall")
    change(film, "chair")

    def change_afterwards(_film) -> str:
        file.write_text(job_file(film, "hall").read_text() + 'movie = "other.mp4"\n')
        return ""

    monkeypatch.setattr("mesh.jobs.planning.recorded_route._why_film_differs", change_afterwards)
    press_update(film)
    assert "other.mp4" in file.read_text()
    assert not (film.folder / "other.mp4").exists()
