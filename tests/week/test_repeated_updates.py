"""An update of a film that is already under way, by the same artist or by a colleague."""

from __future__ import annotations

import re
import shutil
import sys
import time
from contextlib import closing
from dataclasses import replace

import pytest

from mesh.jobs.planning import submitting
from mesh.jobs.results.recipes import Records
from mesh.services.requests import store
from mesh.services.requests.attempt import RequestAttempt
from tests.support.real_nodes import PATIENCE
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_rules import settle
from tests.week.film_steps import edit, run, submit, update_lights
from tests.week.model import DESK, RACK
from tests.week.routes import watched_status
from tests.week.waiting import Gate, make_wait, rows, send, succeed, until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("repeated")) as running:
        yield running


@pytest.fixture
def film(farm):
    with closing(Film(farm, "shared")) as studio:
        yield studio


def test_an_update_applies_the_controls_that_it_changes_and_keeps_other_edits(film):
    def update(*flags):
        output = submit(film, ["hall", "comp"], "--update", "--deliver", *flags)[1]
        controls = {(job.priority, job.max_nodes, job.state) for job in film.client(DESK).jobs()}
        return controls, output

    film.farm.set_rendering(False)
    update("--priority=2")
    succeed(film, "edit", "*", "--priority=9", "--max-nodes=4")
    succeed(film, "pause", "*")
    assert update("--priority=2")[0] == {(9, 4, "paused")}
    assert update("--priority=3", "--dry-run")[0] == {(9, 4, "paused")}

    controls, output = update("--priority=3")
    assert (controls, "sets --priority 3" in output) == ({(3, 4, "paused")}, True)

    succeed(film, "edit", "*", "--priority=8")
    assert update("--priority=3")[0] == {(8, 4, "paused")}


def test_an_update_that_only_makes_a_movie_applies_its_controls_to_that(film):
    def update(*flags):
        submit(film, ["yard"], "--update", "--deliver", *flags)
        movie = rows(film, "yard.mp4")[0]
        return movie.priority, movie.state

    submit(film, ["yard"], "--update")
    film.shots["yard"] = replace(film.shots["yard"], fps=25)
    film.farm.set_rendering(False)
    assert update("--priority=2", "--paused") == (2, "paused")
    assert update("--priority=5") == (5, "waiting")
    succeed(film, "edit", rows(film, "yard.mp4")[0].job, "--priority=9")
    assert update("--priority=5") == (9, "waiting")


def test_an_update_that_submits_a_waiting_shot_itself_keeps_its_id_and_its_edits(film, monkeypatch):
    # given a command that follows a shot, which the node has not got round to
    gate = Gate(monkeypatch, RequestAttempt, "run", "comp")
    file = film.save(".film.toml", film.job_file(map(film.shots.get, ("hall", "comp"))))
    command = film.start(DESK, "submit", file, "--update")
    until(film, lambda: gate.is_reached)
    (request,) = rows(film, "comp")
    succeed(film, "edit", "comp", "--priority=7", "--max-nodes=3")
    succeed(film, "pause", "comp")

    assert submit(film, ["comp"], "--update", "--deliver", "--max-nodes=2")[0] == 0
    gate.open()

    (job,) = rows(film, "comp")
    assert (job.priority, job.max_nodes, job.state) == (7, 2, "paused")
    assert film.client(DESK).job(request.job).status.job == job.job
    succeed(film, "resume", "comp")
    assert command.process.wait(PATIENCE) == 0, command.output()


def test_an_update_that_finds_a_waiting_shot_up_to_date_releases_its_readers(film):
    shots = ["hall", "comp", "grade"]
    submit(film, shots, "--update")
    edit(film, "hall")
    film.farm.set_rendering(False)
    submit(film, shots, "--update", "--deliver")
    film.versions["hall"] -= 1
    film.save_source("hall")

    assert "comp: up to date" in submit(film, shots[:2], "--update")[1]

    until(film, lambda: not any(job.is_request for job in film.client(DESK).jobs()))


def test_an_update_of_one_frame_leaves_the_other_frames_of_a_waiting_shot(film):
    film.farm.set_rendering(False)
    submit(film, ["hall", "comp"], "--update", "--deliver")
    for _ in range(2):
        submit(film, ["hall", "comp"], "--update", "--deliver", "--frames=1")
    assert [job.frames for job in rows(film, "comp")] == ["1", "1-2"]

    film.farm.set_rendering(True)

    until(film, lambda: [job.verdict for job in rows(film, "comp")] == ["current"])
    assert {"out/comp/comp.0001.png", "out/comp/comp.0002.png"} <= film.files().keys()


def test_a_shot_that_is_shortened_while_it_waits_ends_with_the_shorter_movie(film):
    film.set_length("yard", 3)
    submit(film, ["hall"], "--deliver", "--paused")
    submit(film, ["yard"], "--update", "--deliver", "--after=hall")
    film.set_length("yard", 2)
    submit(film, ["yard"], "--update", "--deliver", "--after=hall")

    succeed(film, "resume", "hall")

    until(film, lambda: not any(job.is_request for job in rows(film)))
    until(film, lambda: rows(film, "yard.mp4")[0].verdict == "current")
    assert len(film.files()["yard.mp4"]) == 2


def test_a_job_of_0_4_0_gets_only_controls_that_cannot_undo_an_edit(film):
    film.farm.set_rendering(False)
    submit(film, ["hall"], "--update", "--deliver", "--max-nodes=4")
    Records(film.client(DESK).paths).set_controls(rows(film, "hall")[0].job, {})
    submit(film, ["hall"], "--update", "--deliver", "--max-nodes=2", "--priority=5", "--paused")
    assert [(job.priority, job.max_nodes, job.state) for job in rows(film, "hall")] == [(5, 4, "waiting")]


def test_edit_and_cancel_take_the_only_unfinished_version_but_delete_does_not(film):
    submit(film, ["hall"], "--update")
    edit(film, "hall")
    submit(film, ["hall"], "--update", "--deliver", "--paused")
    assert "matches several jobs" in run(film, DESK, "delete", "hall")[1]
    succeed(film, "edit", "hall", "--priority=2")
    succeed(film, "cancel", "hall")
    assert [(job.state, job.priority) for job in rows(film, "hall")] == [("cancelled", 2), ("done", 1)]


@pytest.mark.parametrize("flags", [(), ("--new-version",)])
def test_two_updates_at_once_submit_each_shot_once(film, monkeypatch, flags):
    film.farm.set_rendering(False)
    shots = ["hall", "yard"] if flags else ["hall", "yard", "comp"]
    file = film.save(".film.toml", film.job_file(map(film.shots.get, shots)))
    gate = Gate(monkeypatch, submitting, "submit", "hall")
    commands = [film.start(DESK, "submit", file, "--update", "--deliver", *flags) for _ in range(2)]
    until(film, lambda: gate.is_reached)
    gate.open()

    assert [command.process.wait(PATIENCE) for command in commands] == [0, 0]
    assert [len(rows(film, name)) for name in (*shots, "yard.mp4")] == [1] * (len(shots) + 1)
    assert len(list(film.folder.glob("out/hall/v*"))) == len(flags)


@pytest.mark.parametrize("is_edited", [False, True])
@pytest.mark.parametrize("flags", [(), ("--deliver",), ("--dry-run",)])
def test_a_new_image_beside_an_old_pass_is_reported(film, is_edited, flags):
    submit(film, ["van"], "--update")
    film.delete("out/van/van.0002.png")
    edit(film, "van", int(is_edited))
    output = submit(film, ["van"], "--skip-existing", *flags)[1]
    assert ("mixes new files with old ones in frame 2" in output) == is_edited
    if "--deliver" in flags:
        assert ("mixes new files" in str(settle(film)[0].warnings)) == is_edited


def test_a_colleague_is_sent_to_the_machine_that_has_rendered_the_film(film, monkeypatch):
    monkeypatch.setattr("socket.gethostname", lambda: "annas-pc")
    submit(film, ["yard"], "--update")
    settle(film)
    for machine in (DESK, "annas-pc"):  # the second is what the receipts know once the jobs are gone
        output = submit(film, ["yard"], "--update", machine=RACK)[1]
        assert f"yard: rendered from {machine}, so update it there" in output
        assert not any(word in output.lower() for word in ("stale", "delete", "overwrite"))
        film.farm.clear()


def test_a_colleagues_shot_is_not_called_stale(film):
    submit(film, ["yard"], "--update")
    settle(film)
    file = film.folder / ".some.toml"

    assert re.search(rf"unchecked +rendered from {DESK}", run(film, RACK, "shots", file)[1])
    code, output = run(film, RACK, "encode", file, "-o", film.folder / "cut.mp4")
    assert (code, f"rendered from {DESK}" in output, "--update" in output) == (1, True, False), output


@pytest.mark.parametrize("disk", ["local", "shared"])
def test_a_colleagues_version_folder_counts_as_rendered(farm, disk):
    with closing(Film(farm, disk)) as film:
        file = film.save("versions.toml", f"new_version = true\n{film.job_file([film.shots['hall']])}")
        assert "not rendered yet" in run(film, RACK, "shots", file)[1]
        assert run(film, DESK, "submit", file, "--update")[0] == 0
        settle(film)
        for is_listed in (True, False):
            output = " ".join(run(film, RACK, "shots", file)[1].split())
            assert "v001" in output and "not rendered yet" not in output, output
            assert f"rendered from {DESK}" in output or not is_listed, output
            farm.clear()


def test_a_colleague_who_has_begun_a_version_is_not_sent_to_the_other_machine(film):
    file = film.save("versions.toml", f"new_version = true\n{film.job_file([film.shots['hall']])}")
    run(film, DESK, "submit", file, "--update")
    settle(film)
    film.farm.set_rendering(False)
    run(film, RACK, "submit", file, "--update", "--deliver")

    output = " ".join(run(film, RACK, "submit", file, "--update", "--preview")[1].split())

    assert "already has a job for this version" in output, output


def test_a_colleague_adds_no_frames_to_a_shot_of_another_machine(film):
    submit(film, ["yard"], "--update")
    film.set_length("yard", 3)
    before = film.files()

    code, output = submit(film, ["yard"], "--update", machine=RACK)

    assert (code, film.files()) == (1, before)
    assert f"yard: rendered from {DESK}, so update it there" in output
    assert submit(film, ["yard"], "--update")[0] == 0


def test_a_shot_that_two_machines_have_written_has_a_way_out(film):
    submit(film, ["hall"], "--update")
    edit(film, "hall")
    submit(film, ["hall"], "--overwrite", "--frames=2", machine=RACK)
    assert "submit it there with --overwrite" in submit(film, ["hall"], "--update")[1]
    submit(film, ["hall"], "--overwrite")
    assert submit(film, ["hall"], "--update") == (0, "hall: up to date\n")


def test_a_colleague_is_not_told_to_delete_files_on_a_volume_that_is_not_listed(farm):
    with closing(Film(farm, "local")) as film:
        submit(film, ["yard"], "--update")
        settle(film)
        for machine in (DESK, "another machine"):  # the second once the jobs are gone
            output = submit(film, ["yard"], "--update", machine=RACK)[1]
            assert f"If {machine} has written them, run the update there" in output
            assert (f"yard: rendered from {DESK}" in output) == (machine == DESK)
            assert "delete" not in output.lower()
            farm.clear()


def test_a_team_updates_one_film_by_saving_its_watched_job_file(film):
    """It follows docs/films.md."""

    def save_and_wait():
        film.save("job.toml", f"update = true\n{film.job_file(map(film.shots.get, ('hall', 'comp', 'van')))}")
        until(film, lambda: watched_status(film, ".")["state"] == "done")
        return film.files()

    before = save_and_wait()
    edit(film, "chair")
    after = save_and_wait()
    assert {path.split("/")[1] for path in after if after[path] != before[path]} == {"hall", "comp"}


@pytest.mark.parametrize("earlier", ["none", "done", "cancelled"])
def test_the_status_of_a_watched_film_names_what_a_shot_waits_for(film, earlier):
    def save(*keys):
        shots = film.job_file(map(film.shots.get, ("hall", "comp")))
        film.save("job.toml", "\n".join(("update = true", shots, *keys)))
        film.scan()

    if earlier != "none":
        save(f"paused = {str(earlier == 'cancelled').lower()}")
        until(
            film, lambda: rows(film, "comp")[0].verdict != "waiting" and not rows(film, "comp")[0].is_request
        )
        if earlier == "cancelled":
            succeed(film, "cancel", "comp")
        until(film, lambda: watched_status(film, ".")["state"] == earlier)
    film.farm.set_rendering(False)
    edit(film, "hall")
    save()

    status = watched_status(film, ".")
    comps = [(job["state"], job["message"]) for job in status["jobs"] if job["name"] == "comp"]
    assert (comps, status["errors"]) == ([("waiting", "it waits for hall")], ["comp waits for hall."])
    film.farm.set_rendering(True)
    until(film, lambda: watched_status(film, ".")["state"] == "done")


def test_the_records_move_to_a_new_laptop_with_two_folders(film):
    """It follows docs/films.md."""
    old, new = (film.client(machine).paths.home for machine in (DESK, RACK))

    def copy():
        for folder in ("recipes", "owners"):
            shutil.copytree(old / folder, new / folder, dirs_exist_ok=True)

    submit(film, ["yard", "van"], "--update")
    settle(film)
    film.restart(RACK, kill=False, meanwhile=copy)
    edit(film, "chair")

    code, output = submit(film, ["yard", "van"], "--update", machine=RACK)
    assert (code, "van: up to date" in output) == (0, True), output
    assert film.files()["yard.mp4"][0].version == film.files()["out/yard/yard.0001.png"].version == 33


@pytest.mark.parametrize("stopped", ["hall", "comp"])
def test_a_watched_film_stops_with_a_cancelled_shot_until_it_is_saved_again(film, stopped):
    def save():
        film.save(
            "job.toml", f"update = true\n{film.job_file(map(film.shots.get, ('hall', 'comp', 'grade')))}"
        )
        film.scan()

    film.farm.set_rendering(False)
    save()
    assert "only in" in run(film, DESK, "edit", "grade", "--after=none")[1]
    succeed(film, "edit", "grade", "--priority=6")
    succeed(film, "cancel", stopped)
    until(
        film,
        lambda: f"{stopped} has failed or was cancelled. Save job.toml" in rows(film, "grade")[0].waiting,
    )

    save()
    film.farm.set_rendering(True)
    until(film, lambda: watched_status(film, ".")["state"] == "done")
    assert [(job.state, job.priority) for job in rows(film, "grade")] == [("done", 6)]


def test_a_watched_shot_keeps_its_edits_while_its_file_has_a_typing_error(film):
    film.farm.set_rendering(False)
    text = f"update = true\n{film.job_file(map(film.shots.get, ('hall', 'comp')))}"
    film.save("job.toml", text)
    until(film, lambda: rows(film, "comp"))
    succeed(film, "pause", "comp")

    film.save("job.toml", f"{text}prority = 3\n")
    until(film, lambda: "job.toml was refused" in rows(film, "comp")[0].waiting)
    film.save("job.toml", text)
    until(film, lambda: rows(film, "comp")[0].blocker == "jobs")

    assert [job.state for job in rows(film, "comp")] == ["paused"]


@pytest.mark.parametrize("command", ["cancel", "delete"])
def test_a_watched_shot_that_was_stopped_does_not_return_when_old_jobs_expire(film, monkeypatch, command):
    _, release = make_wait(film, monkeypatch, "watched folder", "files")
    succeed(film, command, "yard")
    with monkeypatch.context() as later:
        later.setattr(store, "unix_ms", lambda: time.time_ns() // 1_000_000 + 1000 * 86_400_000)
        film.restart(DESK, kill=False)

    release()
    film.scan()

    assert "was cancelled" in watched_status(film, ".")["errors"][0]
    assert all(job.is_request for job in rows(film))


def test_a_changed_key_of_a_watched_job_does_not_undo_other_edits(film):
    film.farm.set_rendering(False)
    send(film, "watched folder", "hall", priority=2)
    film.scan()
    succeed(film, "edit", "hall", "--priority=9")
    succeed(film, "pause", "hall")

    send(film, "watched folder", "hall", priority=2, category="night")
    film.scan()

    assert [(job.priority, job.category, job.state) for job in rows(film, "hall")] == [(9, "night", "paused")]


def test_the_waiting_shots_of_a_watched_file_go_with_it(film):
    film.farm.set_rendering(False)
    file = film.save("job.toml", f"update = true\n{film.job_file(map(film.shots.get, ('hall', 'comp')))}")
    until(film, lambda: rows(film, "comp"))
    file.unlink()
    film.scan()
    assert not rows(film, "comp")


def test_namesakes_keep_their_shots_when_their_project_moves_within_a_shared_volume(film):
    for shots, change in (
        ("sh010 sh020", "nothing"),
        ("sh010", "a move"),
        ("sh020", "an edit"),
        ("sh010", "Save As"),
    ):
        update_lights(film, shots, change)
    assert sorted(film.lights.files()) == ["sh010-light.0001.png", "sh020-light.0001.png"]


@pytest.mark.parametrize("failing", [[], [2]])
def test_a_shortened_shot_is_restored_by_a_job_that_has_lost_its_other_frames(film, failing):
    for change in (0, 1, -1):  # the first version's job takes both frames back from the second
        edit(film, "hall", change)
        film.farm.set_conditions(film.model.take, failing if change == 1 else [])
        submit(film, ["hall"], "--update")
    film.set_length("hall", 1)
    edit(film, "hall")
    code, output = submit(film, ["hall"], "--update")
    assert code == 0 and re.search("(continues|uses the results of) job", output), output
    film.delete("out/hall/hall.0001.png")
    code, output = submit(film, ["hall"], "--update")
    assert code == 0 and re.search("(continues|uses the results of) job", output), output
    files = film.files()
    assert film.is_clean(film.shots["hall"], 1, files["out/hall/hall.0001.png"], files)


@pytest.mark.parametrize("output", ["out/hall/hall.####.png", "again"])
def test_the_update_of_an_archive_renders_no_frame_twice(film, output):
    assert submit(film, ["hall"], "--update")[0] == 0
    succeed(film, "archive", "hall", film.folder / "hall.zip")
    words = ("submit", film.folder / "hall.zip", "-o", film.folder / output, "--template=paint", "--update")
    if output == "again":
        succeed(film, *words)

    assert "hall: up to date" in succeed(film, *words)
