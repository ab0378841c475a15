"""The versions and reasons that `mesh shots` lists after unusual requests."""

from __future__ import annotations

import re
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


@pytest.mark.parametrize("has_expired", [False, True])
def test_the_number_of_a_version_that_was_deleted_unrendered_is_not_given_again(film, has_expired):
    edit(film, "hall")
    send(film, "command", "hall", update=True, paused=True)
    succeed(film, "cancel", paused := rows(film, "hall")[0].job)
    settle(film)
    film.client(DESK).delete_jobs(paused)
    settle(film)
    if has_expired:
        (film.client(DESK).paths.recipes / f"{paused}.recipe").unlink()
    edit(film, "hall")

    send(film, "command", "hall", update=True)
    settle(film)

    assert numbers(film) == ([1, 3] if has_expired else [1, 2, 3])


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
        f"rendered, but not written yet; uses the results of job {job.short}",
    )


def own_rows(film):
    return {
        row["name"]: row for row in listed_shots(film) if row["destination"].startswith(f"{film.folder}/")
    }


@pytest.mark.parametrize("is_named", [True, False])
def test_a_shot_that_was_removed_from_a_watched_file_is_compared_with_its_recorded_options(film, is_named):
    def save(*shots, more=""):
        text = film.job_file(film.shots[shot] for shot in shots)
        text = text if is_named else re.sub(r"(?m)^name = .*\n", "", text)
        film.save("job.toml", f"update = true\n{text}{more}")

    def states():
        return {name: (row["state"], bool(row["film"])) for name, row in own_rows(film).items()}

    save("hall", "van")
    until(film, lambda: states() == {"hall": ("up-to-date", True), "van": ("up-to-date", True)})

    save("hall", more="priority = 3\n")
    assert states() == {"hall": ("unchecked", True), "van": ("up-to-date", False)}
    edit(film, "van")
    assert states()["van"] == ("stale", False)


@pytest.mark.parametrize("is_edited", [True, False])
def test_cut_frames_are_still_named_after_their_project_has_moved(film, is_edited):
    film.set_length("hall", 3)
    assert submit(film, ["hall"], "--update")[0] == 0
    film.set_length("hall", 2)
    if is_edited:
        edit(film, "hall")
    assert "hall.0003.png" in submit(film, ["hall"], "--update")[1]
    assert hall(film)["frames"] == "1-2"
    settle(film)

    film.move()

    for _ in range(2):
        code, output = submit(film, ["hall"], "--update")
        assert (code, "hall: up to date" in output, "hall.0003.png" in output) == (0, True, True), output
    assert (hall(film)["state"], hall(film)["frames"]) == ("up-to-date", "1-2")


def test_a_shot_that_is_cut_back_to_the_frames_of_its_first_job_is_short_again(film):
    for length in (3, 2):
        film.set_length("hall", length)
        file = film.save("film.toml", film.job_file([film.shots["hall"]]))
        succeed(film, "submit", file, "--update")
    settle(film)

    file.unlink()

    assert (hall(film)["state"], hall(film)["frames"]) == ("up-to-date", "1-2")


def test_a_dry_run_refuses_a_version_of_a_template_that_no_node_has(film):
    config = film.client(DESK).paths.config_file
    before, table = config.read_text(), "[engines.command.paint]\n"
    config.write_text(before.replace(table, f'{table}version = "2"\n'))
    try:
        code, output = submit(film, ["van"], "--dry-run")
    finally:
        config.write_text(before)

    assert code != 0
    assert "asks for paint 2" in output


@pytest.mark.parametrize("existing", ["update", "overwrite"])
def test_a_current_shot_with_a_waiting_request_is_waiting_and_an_update_says_that_it_cancels_it(
    film, existing
):
    send(film, "python", "van", paused=True)
    send(film, "command", "hall", after="van", wait_for_files=True, **{existing: True})
    (request,) = (row for row in rows(film, "hall") if row.is_request)
    assert hall(film)["state"] == "waiting"

    line = f"hall: up to date; cancels the waiting request {request.short}\n"
    assert line in submit(film, ["hall"], "--update", "--dry-run")[1]
    assert line in submit(film, ["hall"], "--update")[1]
    assert hall(film)["state"] == "up-to-date"


def test_a_shot_that_has_begun_is_waiting_while_its_machines_are_drained(film):
    film.set_length("hall", 6)
    edit(film, "hall")
    send(film, "command", "hall", update=True, deliver=True, scout="1")
    until(film, lambda: any(job.scouting and job.scouting.finished for job in rows(film, "hall")))
    film.farm.set_rendering(False)
    succeed(film, "resume", "hall")

    until(film, lambda: any(job.state is JobState.RUNNING and job.waiting for job in rows(film, "hall")))

    assert (hall(film)["state"], "drained" in hall(film)["reason"]) == ("waiting", True)


def test_a_dry_run_names_the_job_of_cut_frames_that_it_would_cancel(film):
    film.set_length("hall", 3)
    submit(film, ["hall"], "--update", "--deliver", "--paused")
    (paused,) = (row for row in rows(film, "hall") if row.state is JobState.PAUSED)
    film.set_length("hall", 2)

    assert (
        f"hall: up to date; cancels job {paused.short}\n"
        in submit(film, ["hall"], "--update", "--dry-run")[1]
    )


def test_a_watched_entry_whose_new_scene_gives_it_the_same_name_has_not_left_its_film(film):
    text = "update = true\n" + film.job_file([film.shots["van"]])
    film.save("job.toml", text)
    until(film, lambda: own_rows(film).get("van", {}).get("state") == "up-to-date")

    film.save("job.toml", re.sub(r"(?m)^name = .*\n", "", text).replace('"van.txt"', '"van.text"'))

    row = own_rows(film)["van"]
    assert (row["state"] != "up-to-date", bool(row["film"])) == (True, True), row


@pytest.mark.parametrize("is_edited", [False, True])
def test_a_paused_job_is_not_cut_by_one_entry_if_another_has_its_frames(film, is_edited):
    film.set_length("hall", 3)
    if is_edited:
        edit(film, "hall")
    submit(film, ["hall"], "--update", "--deliver", "--paused")
    entry = film.job_file([film.shots["hall"]])
    file = film.save("film.toml", entry.replace('"1-3"', '"1-2"') + entry.replace('"1-3"', '"3"'))

    output = succeed(film, "submit", file, "--update", "--deliver")
    settle(film)

    assert (film.folder / film.shots["hall"].path(3)).exists(), output


@pytest.mark.parametrize("moves", [1, 2])
def test_an_old_frame_is_no_retouch_although_its_file_was_missing_when_the_project_moved(film, moves):
    path = film.shots["hall"].path(1)
    old = (film.folder / path).read_bytes()
    edit(film, "hall")
    submit(film, ["hall"], "--update")
    new = (film.folder / path).read_bytes()
    for _ in range(moves):
        (film.folder / path).unlink()
        film.move()
        submit(film, ["hall"], "--update")
    settle(film)

    (film.folder / path).write_bytes(old)

    assert hall(film)["state"] == "stale"
    assert submit(film, ["hall"], "--update")[0] == 0
    assert (film.folder / path).read_bytes() == new


def test_a_change_before_the_first_frame_is_the_only_reason_of_the_next_version(film):
    assert submit(film, ["van"], "--update", "--deliver", "--start-at", NEXT_MONTH)[0] == 0
    edit(film, "van")

    assert submit(film, ["van"], "--update")[0] == 0

    (row,) = (row for row in listed_shots(film, "van") if row["destination"].startswith(f"{film.folder}/"))
    assert (row["versions"][-1]["reason"], row["versions"][-1]["changes"]) == ("van.txt changed", ["van.txt"])
