"""The routes of the Film view, on two nodes in one process."""

from __future__ import annotations

import io
import os
import re
import shutil
import sys
import time
from contextlib import closing, contextmanager
from dataclasses import replace
from types import SimpleNamespace
from zipfile import ZipFile

import pytest

from mesh.engines.contract import SceneContents
from mesh.jobs.planning import compared_files
from mesh.jobs.planning.checking import ShotCheck
from mesh.jobs.planning.outlines import remembered_outline
from mesh.jobs.spec.job_spec import BadSpec
from mesh.model.shots import ShotState
from mesh.services.shots import children, films, follower, index
from mesh.services.shots.caller import node_caller
from mesh.services.shots.following_worker import follow_shots
from tests.services.test_shots import change, checks, delete_jobs, job_file, shots, succeed, update
from tests.support.web_requests import WebUser
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_rules import settle
from tests.week.film_steps import run
from tests.week.model import DESK, RACK
from tests.week.page_steps import submit_alone
from tests.week.passes_engine import WithPasses

__all__ = ["checks"]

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


def film_id(film: Film) -> str:
    (summary,) = film.client(DESK).films().films
    return summary.film


def rows(film: Film, **wait: float) -> dict:
    return {row.status.name: row for row in film.client(DESK).film(film_id(film), **wait).shots}


def states(film: Film, **wait: float) -> dict[str, str]:
    return {name: row.status.state for name, row in rows(film, **wait).items()}


def test_a_save_is_followed_and_only_the_shots_that_it_concerns_are_compared(film, checks):
    update(film, "yard", "comp", "hall", "van")
    assert list(states(film).items()) == [(name, "up-to-date") for name in ("yard", "comp", "hall", "van")]
    checks.clear()
    change(film, "hall")
    found = {name: (row.status.state, row.status.reason) for name, row in rows(film).items()}
    assert found == {name: (shot["state"], shot["reason"]) for name, shot in shots(film).items()}
    assert (found["comp"], checks) == (("stale", "waits for hall"), [["comp", "hall"]])
    film.delete("yard.mp4")
    film.delete("out/van/van.0002.png")
    assert set(states(film).values()) == {"stale"}


def test_a_shot_that_is_updated_by_itself_stays_in_its_film_after_its_jobs_have_gone(film):
    update(film, "hall", "van")
    delete_jobs(film)
    change(film, "hall")

    keys = film.keys(film.shots["hall"])
    scene, output = film.folder / keys.pop("file"), film.folder / keys.pop("output")
    options = (f"--{key.replace('_', '-')}={value}" for key, value in keys.items())
    succeed(film, "submit", scene, *options, "-o", output, "--update")

    assert states(film) == {"hall": "up-to-date", "van": "up-to-date"}
    assert rows(film)["hall"].status.version == 2


def test_asking_causes_no_comparison_and_a_closed_page_not_even_a_look(film, checks, monkeypatch):
    update(film, "hall", "van")
    states(film)
    checks.clear()
    viewer, path = WebUser.of(film.client(DESK), "viewer"), f"/v1/films/{film_id(film)}"
    revision = viewer.get(path).json["revision"]
    for _ in range(3):
        assert viewer.get(f"{path}?known={revision}&wait=5").json["shots"] is None
        time.sleep(follower.DRIVE_SECONDS + 1)  # on the virtual clock
    assert checks == []

    looks = []
    monkeypatch.setattr(compared_files, "fingerprint_at", looks.append)
    change(film, "chair")
    update(film, "hall", "van")
    time.sleep(2 * children.RETRY_SECONDS)
    assert (checks, looks) == ([], [])


def test_a_film_is_listed_before_its_histories_are_read_and_has_no_check_mark_then(film, monkeypatch):
    update(film, "van", "hall")
    film.restart(DESK, kill=False)
    client, entry = film.client(DESK), index._entry
    monkeypatch.setattr(index, "_entry", lambda *arguments: time.sleep(1) or entry(*arguments))
    listed = client.film(client.shots().shots[0].film_id, wait=0).shots
    found = [(row.status.name, row.status.frames, row.status.state, row.is_checking) for row in listed]
    assert found == [(name, "1-2", "unchecked", True) for name in ("van", "hall")]


def test_the_first_answer_about_a_long_film_does_not_wait_for_its_histories(film, monkeypatch):
    update(film, "van", "hall")
    film.restart(DESK, kill=False)
    monkeypatch.setattr(films, "_MAX_SHOTS_IN_GLANCE", 1)
    monkeypatch.setattr(films, "_GLANCE_SECONDS", 60)
    client = film.client(DESK)
    listed = client.film(client.shots().shots[0].film_id, wait=0).shots
    found = [(row.status.state, row.status.versions, row.is_checking) for row in listed]
    assert found == [("unchecked", (), True)] * 2
    assert states(film) == {"van": "up-to-date", "hall": "up-to-date"}


def test_a_drive_that_hangs_takes_the_check_marks_away(film, monkeypatch):
    update(film, "hall")
    assert states(film) == {"hall": "up-to-date"}
    with monkeypatch.context() as patch:
        patch.setattr(follower, "_with_changed_files", lambda _: time.sleep(3 * follower.DRIVE_SECONDS) or ())
        hall = rows(film, wait=2 * follower.DRIVE_SECONDS)["hall"].status
    assert (hall.state, hall.reason) == ("unchecked", "a drive that it needs does not answer")
    assert states(film) == {"hall": "up-to-date"}


def test_a_changed_job_file_leads_to_its_command(film):
    update(film, "hall")
    states(film)
    job_file(film, "hall", "van")
    hall = rows(film)["hall"]
    assert (hall.status.state, hall.command) == ("unchecked", "mesh submit film.toml --update")
    assert hall.obstacle.startswith("film.toml has changed since its last update. ")


@pytest.mark.parametrize("names", [("hall", "yard"), ("yard", "hall", "van"), ("yard",)])
def test_that_command_ends_it_even_if_nothing_was_stale(film, names):
    file = update(film, "hall", "yard")
    film.save("film.toml", "# a note\n" + job_file(film, *names).read_text())
    assert set(states(film).values()) == {"unchecked"}
    succeed(film, "submit", file, "--update")
    assert list(states(film).items()) == [(name, "up-to-date") for name in names]


def test_no_visitor_learns_a_folder_and_only_an_artist_the_details(film):
    update(film, "hall", "van")
    delete_jobs(film)
    (film.folder / "hall.txt").unlink()
    client = film.client(DESK)
    client.update_film(film_id(film))
    preview, hall = client.preview_film_update(own := film_id(film)).id, rows(film)["hall"].status.shot
    for role in ("viewer", "artist"):
        user = WebUser.of(client, role)
        assert film.folder.name not in user.get("/v1/films?wait=20").body.decode()
        for path in (f"films/{own}", f"shots/{hall}", f"films/{own}/preview", f"change-previews/{preview}"):
            text = user.get(f"/v1/{path}?wait=20").body.decode()
            assert (film.folder.name in text, "hall.txt" in text) == (False, role == "artist"), path


def test_another_machine_names_the_one_that_keeps_the_film(film):
    update(film, "hall")
    listed = film.client(RACK).films()
    assert (listed.films, listed.kept_by) == ((), (DESK,))


def test_a_failed_job_is_of_an_older_save_only_once_its_scene_has_changed(film):
    film.farm.set_conditions(film.model.take, [2])
    run(film, DESK, "submit", job_file(film, "hall"), "--update")
    (job,) = settle(film)
    film.farm.set_conditions(film.model.take, [])
    artist = WebUser.of(film.client(DESK), "artist")

    def older() -> list[tuple[str, str]]:
        answer = artist.post("/v1/shots/older-saves?wait=60", {"jobs": [job.job]}).json
        return [(save["job"], save["reason"]) for save in answer["jobs"]]

    assert (states(film), older()) == ({"hall": "failed"}, [])
    change(film, "chair")
    assert older() == [(job.job, "lib/chair.txt changed")]
    job_file(film, "hall", "van")
    assert artist.post("/v1/shots/older-saves?wait=60", {"jobs": [job.job]}).json["unchecked"] == [job.job]


def test_a_comparison_that_has_seen_a_job_in_a_passing_stage_is_repeated(film, monkeypatch):
    update(film, "hall")

    def while_it_writes_again(paths, names):
        (shot,) = follow_shots(paths, names)
        return (replace(shot, status=replace(shot.status, state=ShotState.RENDERING, jobs=("ab",))),)

    with monkeypatch.context() as patch:
        patch.setattr(follower, "follow_in_child", while_it_writes_again)
        assert states(film) == {"hall": "rendering"}
    time.sleep(children.RETRY_SECONDS + 1)  # on the virtual clock
    assert states(film) == {"hall": "up-to-date"}


def test_a_film_is_downloaded_from_its_jobs_and_from_the_files_that_match_their_receipts(film):
    file = update(film, "hall", "yard")
    delete_jobs(film)
    film.delete("out/hall/hall.0002.png")
    succeed(film, "submit", file, "--update")
    film.retouch("out/yard/yard.0001.png")
    with ZipFile(io.BytesIO(b"".join(film.client(DESK).download_film(film_id(film))))) as archive:
        frames = {name: archive.read(name) for name in archive.namelist()}
    assert frames.pop("INCOMPLETE.txt") == b"yard lacks frame 1.\n"
    names = ("hall/hall.0001.png", "hall/hall.0002.png", "yard/yard.0002.png")
    assert frames == {name: (film.folder / "out" / name).read_bytes() for name in names}


@pytest.mark.parametrize("is_paused", [True, False])
def test_an_unfinished_job_of_a_reverted_change_makes_its_shot_stale(film, is_paused):
    file, original = update(film, "hall"), (film.folder / "hall.txt").read_text()
    frames = {path: path.read_bytes() for path in film.folder.glob("out/hall/*.png")}
    change(film, "hall")
    film.farm.set_rendering(False)
    try:
        succeed(film, "submit", file, "--update", "--deliver", *["--paused"] * is_paused)
        assert states(film)["hall"] != "stale"
        film.save("hall.txt", original)
        hall = rows(film)["hall"].status
        assert (hall.state, hall.due.is_continued, shots(film)["hall"]["state"]) == ("stale", False, "stale")
        film.client(DESK).update_film(film_id(film))
    finally:
        film.farm.set_rendering(True)
    settle(film)
    assert states(film) == {"hall": "up-to-date"}
    assert {path: path.read_bytes() for path in frames} == frames


def test_a_stale_shot_names_the_retouched_file_that_an_update_leaves(film):
    file = update(film, "hall")
    film.retouch("out/hall/hall.0002.png")
    change(film, "hall")
    run(film, DESK, "submit", file, "--update")
    settle(film)
    hall = rows(film)["hall"].status
    assert hall.reason == "an update may not replace hall.0002.png, so it stays stale"
    assert (hall.state, hall.due, shots(film)["hall"]["reason"]) == ("stale", None, hall.reason)
    assert ["Move or delete" in text and "--overwrite" not in text for text in hall.details] == [True]


def test_the_zips_and_the_player_have_the_gap_of_a_shot_that_has_become_longer(film, monkeypatch):
    update(film, "hall")

    def with_a_longer_scene(paths, names):
        return [replace(one, status=replace(one.status, frames="1-3")) for one in follow_shots(paths, names)]

    monkeypatch.setattr(follower, "follow_in_child", with_a_longer_scene)
    viewer, (hall,) = WebUser.of(film.client(DESK), "viewer"), film.client(DESK).shots().shots
    for path in (f"shots/{hall.shot}", f"films/{hall.film_id}"):
        answer = viewer.get(f"/v1/{path}/frames.zip")
        assert "_incomplete.zip" in str(answer.headers)
    assert ZipFile(io.BytesIO(answer.body)).read("INCOMPLETE.txt") == b"hall lacks frame 3.\n"
    (reel,) = viewer.get(f"/v1/reels?film={hall.film_id}").json["reels"]
    assert (reel["frames"], reel["versions"][0]["available"]) == ("1-3", "1-2")


def test_a_download_says_that_the_frames_are_gone(film):
    update(film, "hall")
    delete_jobs(film)
    viewer, (hall,) = WebUser.of(film.client(DESK), "viewer"), film.client(DESK).shots().shots
    assert "_incomplete" not in str(viewer.get(f"/v1/films/{hall.film_id}/frames.zip").headers)
    shutil.rmtree(film.folder / "out/hall")
    assert "_incomplete.zip" in str(viewer.get(f"/v1/films/{hall.film_id}/frames.zip").headers)
    error = viewer.get(f"/v1/shots/{hall.shot}/frames.zip").json["error"]
    assert "neither the farm nor its folder has frames 1-2" in error


def test_a_preview_has_the_saves_of_a_shot_until_one_of_its_files_is_saved_again(film):
    update(film, "hall", "comp", "van")
    change(film, "chair")
    preview = film.client(DESK).preview_film_update(film_id(film))
    previewed = {shot.name: shot.saves for shot in preview.shots if shot.saves}

    def saves() -> dict[str, str]:
        return {name: row.status.due.saves for name, row in rows(film).items() if row.status.due}

    assert "hall" in previewed and saves() == previewed
    change(film, "chair")
    assert saves()["hall"] != previewed["hall"]


def downloaded(film: Film, film_id: str) -> tuple[bool, dict[str, bytes]]:
    """Whether the zip's name says that it is incomplete, and its files."""
    answer = WebUser.of(film.client(DESK), "viewer").get(f"/v1/films/{film_id}/frames.zip")
    with ZipFile(io.BytesIO(answer.body)) as archive:
        files = {name: archive.read(name) for name in archive.namelist()}
    return "_incomplete.zip" in str(answer.headers), files


def test_a_shot_that_was_cut_from_the_job_file_is_in_no_part_of_the_film(film):
    update(film, "hall", "van")
    client, name = film.client(DESK), film_id(film)
    van = rows(film)["van"].status.shot
    update(film, "hall")
    is_incomplete, files = downloaded(film, name)
    assert (is_incomplete, list(files)) == (False, ["hall/hall.0001.png", "hall/hall.0002.png"])
    assert (client.film(name).film.shots, client.films().films[0].shots) == (1, 1)
    viewer, (hall,) = WebUser.of(client, "viewer"), client.update_film(name).shots
    assert [reel["name"] for reel in viewer.get(f"/v1/reels?film={name}").json["reels"]] == ["hall"]
    assert viewer.get(f"/v1/shots/{hall.shot}").json["next"] == ""
    assert viewer.get(f"/v1/shots/{van}").json["shot"]["status"]["name"] == "van"
    update(film, "hall", "van")
    assert list(states(film)) == ["hall", "van"]


def test_the_name_of_a_films_zip_says_that_it_lacks_a_retouched_frame_or_an_added_shot(film):
    update(film, "hall")
    name = film_id(film)
    job_file(film, "hall", "van")
    is_incomplete, files = downloaded(film, name)
    assert is_incomplete
    assert files["INCOMPLETE.txt"].startswith(b"film.toml has changed since its last update")
    job_file(film, "hall")
    delete_jobs(film)
    assert not downloaded(film, name)[0]
    film.retouch("out/hall/hall.0001.png")
    is_incomplete, files = downloaded(film, name)
    assert (is_incomplete, files["INCOMPLETE.txt"]) == (True, b"hall lacks frame 1.\n")


def agreed(film: Film) -> dict[str, str]:
    """The states of the page, whose rows must be those of `mesh shots film.toml`."""
    client, listed = film.client(DESK), shots(film, film.folder / "film.toml")
    shown = {row.status.name: row.status for row in client.film(next(iter(listed.values()))["film_id"]).shots}
    assert {name: (status.state, status.reason) for name, status in shown.items()} == {
        name: (shot["state"], shot["reason"]) for name, shot in listed.items()
    }
    return {name: status.state for name, status in shown.items()}


@pytest.mark.parametrize("is_named", [True, False])
def test_a_shot_that_another_job_file_has_submitted_last_keeps_its_row(film, checks, is_named):
    def entries(*names: str) -> str:
        text = film.job_file(film.shots[name] for name in names)
        return text if is_named else re.sub(r"(?m)^name = .*\n", "", text)

    succeed(film, "submit", file := film.save("film.toml", entries("hall", "van", "yard")), "--update")
    client, own = film.client(DESK), film_id(film)
    succeed(film, "submit", film.save("trailer.toml", entries("van")), "--update")
    hall, van, yard = client.film(own).shots
    assert [row.status.state for row in (hall, van, yard)] == ["up-to-date", "unchecked", "up-to-date"]
    assert (van.status.name, van.status.reason) == ("van", "trailer.toml has submitted it last")
    is_incomplete, files = downloaded(film, own)
    assert (van.command, is_incomplete) == ("mesh submit film.toml --update", True)
    assert files["INCOMPLETE.txt"] == b"van is left out: trailer.toml has submitted it last.\n"
    succeed(film, "submit", file, "--update")
    assert set(agreed(film).values()) == {"up-to-date"}


@pytest.mark.parametrize("name", ["van", "hall"], ids=["another shot", "a namesake"])
def test_a_shot_whose_only_job_was_deleted_keeps_its_row(film, name):
    file = update(film, "hall")
    client, own = film.client(DESK), film_id(film)
    film.save("film.toml", file.read_text() + film.job_file([film.shots[name]]).replace("out/", "other/"))
    succeed(film, "submit", file, "--update", "--deliver", "--paused")
    (new,) = (job.job for job in client.jobs() if job.state == "paused")
    succeed(film, "cancel", new)
    succeed(film, "delete", new)
    film.restart(DESK, kill=False)
    found = [(row.status.name, row.status.state) for row in film.client(DESK).film(own).shots]
    assert (found, downloaded(film, own)[0]) == ([("hall", "up-to-date"), (name, "stale")], True)


def test_a_shorter_cut_does_not_call_the_frames_of_another_job_file_spare(film):
    entry = update(film, "hall").read_text()
    output = succeed(film, "submit", film.save("trailer.toml", entry.replace('"1-2"', '"1"')), "--update")
    assert "trailer.toml does not ask for it, but another job file may" in " ".join(output.split())


def test_a_film_says_that_its_job_file_is_gone(film):
    file = update(film, "hall")
    client, own = film.client(DESK), film_id(film)
    before = client.film(own)
    file.rename(file.with_name("renamed.toml"))
    after = client.film(own)
    assert (before.film.is_gone, after.film.is_gone, client.films().films[0].is_gone) == (False, True, True)
    file.with_name("renamed.toml").rename(file)
    assert not client.film(own).film.is_gone


@pytest.mark.parametrize("was_compared", [False, True])
@pytest.mark.parametrize("fault", ["late", "failed"])
def test_a_films_zip_says_that_its_shots_are_unknown_without_a_comparison(
    film, monkeypatch, fault, was_compared
):
    def fail(_paths, _names):
        raise children.CheckFailed("it has crashed")

    update(film, "hall")
    if was_compared:
        assert not downloaded(film, film_id(film))[0]
        change(film, "hall")
    if fault == "late":
        monkeypatch.setattr(films, "_COMPARE_SECONDS", 1)
        monkeypatch.setattr(films, "_FIRST_COMPARE_SECONDS", 1)
        monkeypatch.setattr(follower.ShotFollower, "_is_due", lambda _follower, _shot: False)
    else:
        monkeypatch.setattr(follower, "follow_in_child", fail)
    is_incomplete, files = downloaded(film, film_id(film))
    assert is_incomplete
    assert files["INCOMPLETE.txt"].startswith(b"The shots could not be compared with film.toml")


@pytest.mark.parametrize("output", ["", "final/hall.####.png"])
def test_a_shot_with_several_entries_has_one_row(film, output):
    entry = film.job_file([film.shots["hall"]])
    file = film.save("film.toml", entry.replace('"1-2"', '"1"') + entry.replace('"1-2"', '"2"'))
    succeed(film, "submit", file, "--update", *(("-o", film.folder / output) if output else ()))
    assert [row.status.name for row in film.client(DESK).film(film_id(film)).shots] == ["hall"]


def test_a_shot_that_another_machine_has_rendered_is_not_called_unrendered(film):
    assert run(film, RACK, "submit", job_file(film, "van"), "--update")[0] == 0
    run(film, DESK, "submit", job_file(film, "hall", "van"), "--update")
    van = rows(film)["van"].status
    assert (van.state, RACK in van.reason) == ("unchecked", True)


def test_a_draft_gets_no_check_mark_and_its_row_names_the_option(film):
    file = update(film, "hall")
    succeed(film, "submit", file, "--update", "--resolution", "6x4")
    hall = rows(film)["hall"]
    assert (agreed(film), hall.command) == ({"hall": "stale"}, "mesh submit film.toml --update")
    assert "film.toml does not have: --resolution" in hall.obstacle
    (outcome,) = film.client(DESK).update_film(film_id(film)).shots
    assert (outcome.stage, outcome.command) == ("refused", hall.command)
    succeed(film, "submit", file, "--update", "--priority", "5")
    assert states(film) == {"hall": "up-to-date"}
    change(film, "hall")
    (outcome,) = film.client(DESK).update_film(film_id(film)).shots
    assert [job.priority for job in settle(film) if job.job in outcome.jobs] == [5]


@pytest.mark.parametrize(
    ("stated", "changes"),
    [
        ("", {"movie": None, "fps": None}),
        ("", {"frames": "1"}),
        ("new-version = true\n", {"movie": None, "fps": None}),
    ],
    ids=["no movie", "one frame", "no version folder"],
)
def test_the_job_file_decides_after_a_shot_was_submitted_alone(film, stated, changes):
    file = film.save("film.toml", stated + job_file(film, "yard").read_text())
    succeed(film, "submit", file, "--update")
    change(film, "chair")
    assert submit_alone(film, "yard", **changes)[0] == 0
    settle(film)
    assert agreed(film) == {"yard": "stale"}
    film.client(DESK).update_film(film_id(film))
    settle(film)
    assert agreed(film) == {"yard": "up-to-date"}


def test_a_film_that_was_submitted_to_another_folder_is_compared_and_updated_there(film):
    succeed(film, "submit", job_file(film, "hall"), "--update", "-o", film.folder / "final/hall.####.png")
    assert states(film) == {"hall": "up-to-date"}
    change(film, "hall")
    film.client(DESK).update_film(film_id(film))
    settle(film)
    assert (states(film), list(film.folder.glob("out/hall/*"))) == ({"hall": "up-to-date"}, [])


def test_a_frame_from_a_backup_is_shown_as_the_version_that_it_is(film):
    update(film, "hall")
    frame = film.folder / "out/hall/hall.0001.png"
    backup = frame.read_bytes()
    change(film, "hall")
    update(film, "hall")
    frame.write_bytes(backup)
    hall = rows(film)["hall"].status
    assert (hall.state, [version.held for version in hall.versions]) == ("stale", ["1", "2"])
    viewer = WebUser.of(film.client(DESK), "viewer")
    (reel,) = viewer.get(f"/v1/reels?film={hall.film_id}").json["reels"]
    assert [version["shown"] for version in reel["versions"]] == ["1", "2"]
    assert viewer.get(f"/v1/shots/{hall.shot}/frames/1/picture?version=1").status == 200
    update(film, "hall")
    assert [version.held for version in rows(film)["hall"].status.versions] == ["", "1-2"]


def test_a_shot_that_is_stale_in_spite_of_its_job_never_gets_the_state_of_that_job(film, monkeypatch):
    file, original = update(film, "hall"), (film.folder / "hall.txt").read_text()
    change(film, "hall")
    succeed(film, "submit", file, "--update", "--deliver", "--paused")
    film.save("hall.txt", original)
    assert states(film) == {"hall": "stale"}
    with monkeypatch.context() as patch:
        patch.setattr(follower, "follow_in_child", lambda *asked: time.sleep(20) or follow_shots(*asked))
        film.save("hall.txt", original)
        hall = rows(film, wait=5)["hall"]
        assert (hall.status.state, hall.is_checking) == ("unchecked", True)
    assert states(film) == {"hall": "stale"}


def test_a_draft_in_another_folder_makes_no_shot_stale(film):
    file = update(film, "hall")
    succeed(
        film, "submit", file, "--update", "--resolution", "6x4", "-o", film.folder / "draft/hall.####.png"
    )
    found = film.client(DESK).film(film_id(film)).shots
    assert [(row.status.state, row.obstacle) for row in found] == [("up-to-date", "")] * 2


@pytest.fixture
def outlines(film, monkeypatch) -> list[str]:
    """The cameras of hall.txt are those in cameras.txt. The list gets an item whenever they are read."""
    found, inputs = [], [film.keys(film.shots["hall"])["with"], "van.txt"]

    def outline(_engine, wish):
        found.append(wish.scene.name)
        cameras = (film.folder / "cameras.txt").read_text().split()
        return (SceneContents("Scene", is_default=True, cameras=tuple(cameras)),)

    monkeypatch.setattr(WithPasses, "outline", outline)
    monkeypatch.setattr(WithPasses, "batch_options", lambda *_: {"extra": inputs})
    return found


def set_cameras(film: Film, names: str) -> None:
    film.save("cameras.txt", names)
    change(film, "hall")


def update_batch(film: Film, cameras: str = '"all"') -> None:
    entry = film.job_file([film.shots["hall"]]).replace("hall.####.png", "")
    text = f"{entry}cameras = {cameras}\n"
    if not (file := film.folder / "film.toml").exists() or file.read_text() != text:
        film.save("film.toml", text)
    succeed(film, "submit", file, "--update")


def test_a_batch_shows_the_cameras_that_it_has_gained_and_not_those_that_it_has_lost(film, outlines):
    set_cameras(film, "near far")
    update_batch(film)
    assert agreed(film) == {"hall-near": "up-to-date", "hall-far": "up-to-date"}
    own = film_id(film)
    set_cameras(film, "near top")
    outcomes = film.client(DESK).update_film(own).shots  # no comparison has found the change yet
    assert sorted(outcome.stage for outcome in outcomes) == ["refused", "submitted"]
    settle(film)
    assert agreed(film) == {"hall-near": "up-to-date", "hall-top": "stale"}
    top = rows(film)["hall-top"]
    assert (bool(top.obstacle), top.command) == (True, "mesh submit film.toml --update")
    assert WebUser.of(film.client(DESK), "viewer").get(f"/v1/shots/{top.status.shot}").status == 200
    artist = WebUser.of(film.client(DESK), "artist")
    previewed = artist.post(f"/v1/films/{own}/preview?wait=60", {}).json["shots"]
    assert [shot["stage"] for shot in previewed] == ["submitted"]  # a refusal would be the whole preview's
    is_incomplete, files = downloaded(film, own)
    assert (is_incomplete, files["INCOMPLETE.txt"]) == (True, b"hall-top has not been rendered yet.\n")
    update_batch(film)
    assert agreed(film) == {"hall-near": "up-to-date", "hall-top": "up-to-date"}


def test_a_watched_batch_shows_a_new_camera_but_none_of_a_scene_outside_its_folder(film, outlines, tmp_path):
    film.save("cameras.txt", "near")
    entry = film.job_file([film.shots["hall"]]).replace("hall.####.png", "")
    film.save("job.toml", f'update = true\n{entry}cameras = "all"\n')
    film.scan()
    settle(film)
    set_cameras(film, "near top")
    assert list(rows(film)) == ["hall-near", "hall-top"]
    outlines.clear()
    film.save("cameras.txt", "near private")
    scene = film.folder / "hall.txt"
    scene.symlink_to(shutil.move(scene, tmp_path))
    assert ("hall-private" in rows(film), outlines) == (False, [])


def test_a_camera_that_was_cut_from_the_job_file_leaves_the_film_with_its_update(film, outlines):
    set_cameras(film, "near far")
    update_batch(film)
    film.save("film.toml", (film.folder / "film.toml").read_text().replace('"all"', '["near"]'))
    assert set(states(film).values()) == {"unchecked"}
    update_batch(film, '["near"]')
    assert agreed(film) == {"hall-near": "up-to-date"}


def test_the_cameras_of_an_unchanged_scene_are_listed_once(film, outlines):
    set_cameras(film, "near far")
    update_batch(film)
    states(film)
    outlines.clear()
    (near,) = follow_shots(film.client(DESK).paths, ["hall-near"])
    assert (near.status.state, outlines) == ("up-to-date", [])


def test_a_page_that_opens_gets_the_film_that_was_last_submitted(film, monkeypatch):
    update(film, "hall")
    states(film)
    entry = film.job_file([film.shots["hall"]]).replace("out/", "other/")
    succeed(film, "submit", film.save("other.toml", entry), "--update")
    read = index.RecipeNames.read
    monkeypatch.setattr(index.RecipeNames, "read", lambda *arguments: time.sleep(0.5) or read(*arguments))
    listed = WebUser.of(film.client(DESK), "viewer").get("/v1/films").json["films"]
    assert [summary["name"] for summary in listed] == ["other.toml", "film.toml"]


def test_a_cut_shot_does_not_return_while_a_restarted_node_compares_its_film(film, monkeypatch):
    update(film, "hall", "van")
    name = film_id(film)
    update(film, "hall")
    assert list(states(film)) == ["hall"]
    film.restart(DESK, kill=False)
    monkeypatch.setattr(follower, "follow_in_child", lambda *asked: time.sleep(20) or follow_shots(*asked))
    client = film.client(DESK)
    assert [row.status.name for row in client.film(name, wait=0).shots] == ["hall"]
    assert client.films().films[0].shots == 1


def test_a_numbered_camera_is_not_taken_for_the_one_that_it_was_copied_from(film, outlines):
    set_cameras(film, "cam cam.001")
    update_batch(film)
    paths = film.client(DESK).paths
    with ShotCheck(node_caller(paths, film.client(DESK)), (), is_owner=False) as check:
        assert [shot.stated.spec.name for shot in check.named(["hall-cam.001"])] == ["hall-cam.001"]
    set_cameras(film, "cam")
    update_batch(film)
    assert agreed(film) == {"hall-cam": "up-to-date"}


def test_a_batch_whose_shots_keep_their_earlier_names_has_neither_lost_nor_gained_any(film, outlines):
    set_cameras(film, "near")
    update_batch(film)
    shutil.copytree(film.folder, film.folder.with_name("other"), ignore=shutil.ignore_patterns("out"))
    file = film.folder / "film.toml"
    text = re.sub(r"(?m)^name = .*\n", "", file.read_text())
    film.save("film.toml", text.replace('"hall.txt"', '["hall.txt", "../other/hall.txt"]'))
    succeed(film, "submit", file, "--update")
    assert agreed(film) == {"hall-near": "up-to-date", "other-hall-near": "up-to-date"}


def test_a_batch_is_listed_once_by_a_shared_renderer_even_if_that_fails(film, outlines, monkeypatch):
    set_cameras(film, "near far")
    update_batch(film)
    change(film, "hall")
    events = []

    def outline(*_arguments):
        events.append("outline")
        raise BadSpec(reason="It is damaged.")

    @contextmanager
    def inspecting(_engine):
        yield
        events.append("closed")

    monkeypatch.setattr(WithPasses, "outline", outline)
    monkeypatch.setattr(WithPasses, "inspecting", inspecting)
    found = follow_shots(film.client(DESK).paths, ["hall-near", "hall-far"])
    assert [shot.status.details for shot in found] == [("It is damaged.",)] * 2
    assert events[:2] == ["outline", "closed"]
    assert events.count("outline") == 1


def test_only_the_newest_lists_of_cameras_are_kept(tmp_path, monkeypatch):
    monkeypatch.setattr("mesh.jobs.planning.outlines._MAX_RECORDS", 2)
    paths, folder = SimpleNamespace(spool=tmp_path), tmp_path / "outlines"
    for name in "abc":
        remembered_outline(paths, tmp_path / name, (), tuple)
        for record in folder.iterdir():
            os.utime(record, (0, record.stat().st_mtime - 10))
    assert len(list(folder.iterdir())) == 2
    for name in "bc":
        remembered_outline(paths, tmp_path / name, (), pytest.fail)
