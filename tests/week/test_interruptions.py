"""Something happens while a request or its job is under way: a crash, another update, a rerender, or trouble with its folder."""

from __future__ import annotations

import sys
import time
from contextlib import closing

import pytest

from mesh.engines.command.session import CommandSession
from mesh.jobs.planning import submitting
from mesh.model.status import JobState
from mesh.model.verdict import Verdict
from mesh.services.requests.attempt import RequestAttempt
from tests.support.real_nodes import PATIENCE
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_steps import submit
from tests.week.model import DESK
from tests.week.routes import watched_status
from tests.week.waiting import SHOT, Gate, make_wait, rows, send, succeed, until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("interruptions")) as running:
        yield running


@pytest.fixture
def film(request, farm):
    with closing(Film(farm, getattr(request, "param", "local"))) as studio:
        farm.set_conditions(0, ())
        yield studio


def unfinished(film):
    return [job for job in rows(film) if job.state not in (JobState.CANCELLED, JobState.DONE)]


@pytest.mark.parametrize(
    ("reason", "command"),
    [("files", "cancel"), ("files of an update", "cancel"), ("files of an update", "delete")],
)
def test_a_request_is_stopped_with_the_job_that_it_created_before_a_crash(film, monkeypatch, reason, command):
    request, release = make_wait(film, monkeypatch, "command", reason)
    film.farm.set_rendering(False)
    submission = Gate(monkeypatch, submitting, "attach_movie", SHOT)
    release()
    until(film, lambda: submission.is_reached)
    next_attempt = Gate(monkeypatch, RequestAttempt, "run", SHOT)
    film.restart(DESK, kill=True)
    until(film, lambda: next_attempt.is_reached)

    succeed(film, command, request)
    submission.open()
    next_attempt.open()

    until(film, lambda: not unfinished(film))


def test_a_watched_shot_is_stopped_with_the_job_that_it_created_before_a_crash(film, monkeypatch):
    def crash(*_arguments):
        raise SystemExit

    request, release = make_wait(film, monkeypatch, "watched folder", "files")
    film.farm.set_rendering(False)
    release()
    with monkeypatch.context() as patch:
        patch.setattr(submitting, "attach_movie", crash)
        with pytest.raises(SystemExit):
            film.scan()
    assert len(unfinished(film)) == 2

    succeed(film, "cancel", request)

    until(film, lambda: not unfinished(film))


def test_the_upload_of_a_film_holds_up_no_update_of_another_shot(film, monkeypatch):
    film.farm.set_rendering(False)
    upload = Gate(monkeypatch, submitting, "submit", "hall")
    file = film.save(".film.toml", film.job_file([film.shots["hall"]]))
    command = film.start(DESK, "submit", file, "--update", "--deliver")
    until(film, lambda: upload.is_reached)

    assert (
        submit(film, ["van"], "--update", "--deliver", "--name", "sh074")[0] == 0
    )  # its group of locks is the hall's

    upload.open()
    assert command.process.wait(PATIENCE) == 0


def test_a_rerender_discards_the_result_of_the_frame_that_is_running(film, monkeypatch):
    def render_and_linger(session, unit, control):
        done = render(session, unit, control)
        rendered.append(unit.frame)
        while not may_finish:
            time.sleep(0.5)
        return done

    render, rendered, may_finish = CommandSession.render, [], False
    monkeypatch.setattr(CommandSession, "render", render_and_linger)
    send(film, "command", "hall", frames="1")
    until(film, lambda: rendered)
    film.farm.set_conditions(7, ())

    succeed(film, "rerender", "hall", "--frames", 1)
    may_finish = True

    until(film, lambda: rows(film, "hall")[0].verdict is Verdict.CURRENT)
    assert ([stamp.take for stamp in film.files().values()], rendered) == ([7], [1, 1])


def test_a_watched_folder_that_was_renamed_is_not_created_again(film):
    film.farm.set_rendering(False)
    send(film, "watched folder")
    until(film, lambda: rows(film))
    renamed = film.folder.rename(film.folder.with_name("renamed"))

    film.farm.set_rendering(True)
    until(film, lambda: rows(film)[0].state is JobState.DONE)
    time.sleep(60)  # of the virtual clock, in which its movie is encoded too

    assert not film.folder.exists()
    assert f"the watched folder {film.folder} is missing" in rows(film)[0].delivery_waiting
    renamed.rename(film.folder)
    until(film, lambda: watched_status(film, ".")["state"] == "done")
    assert len(film.files()) == 3


@pytest.mark.parametrize("film", ["drive"], indirect=True)
@pytest.mark.parametrize("route", ["command", "watched folder"])
def test_an_update_that_waits_for_a_read_only_drive_asks_for_its_repair(film, route):
    assert submit(film, ["van"])[0] == 0
    with film.drive.troubled("is read-only"):
        with film.drive.troubled("is unplugged"):
            send(film, route, "hall", update=True)
        until(film, lambda: any("ead-only" in row.waiting for row in rows(film, "hall")))
        (row,) = rows(film, "hall")

    assert row.waiting.endswith(f"{film.folder}/out/hall is read-only. Repair it, or mount it for writing")
    until(film, lambda: [job.verdict for job in rows(film, "hall")] == [Verdict.CURRENT])


def test_watched_entries_that_differ_only_in_their_frames_keep_their_own_rows(film):
    def save(*frames):
        entry = film.job_file([film.shots["hall"]]) + "wait-for-files = true\n"
        film.save("job.toml", "".join(entry.replace('"1-2"', f'"{frame}"') for frame in frames))

    def states():
        return sorted((job.frames, job.is_request, job.state == "paused") for job in rows(film, "hall"))

    (film.folder / "hall.txt").unlink()
    save(1, 2)
    until(film, lambda: [frames for frames, *_ in states()] == ["1", "2"])
    succeed(film, "pause", next(job.job for job in rows(film, "hall") if job.frames == "2"))

    save(2, 3)
    film.save_source("hall")

    until(film, lambda: states() == [("2", False, True), ("3", False, False)])


def test_the_status_of_a_watched_file_says_why_a_job_is_cancelled(film):
    send(film, "watched folder", "hall", paused=True)
    until(film, lambda: rows(film, "hall"))

    succeed(film, "cancel", "hall")

    until(film, lambda: watched_status(film, ".")["state"] == "cancelled")
    assert "was cancelled" in watched_status(film, ".")["jobs"][0]["message"]
