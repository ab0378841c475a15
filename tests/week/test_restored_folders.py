"""A restored data folder on whole nodes: the routes and views that the generated weeks do not reach."""

from __future__ import annotations

import json
import re
import shlex
import sys
import time
from contextlib import closing
from dataclasses import replace

import pytest

from mesh.addon.render_mesh.view.rows import job_state
from mesh.api.convert import to_json
from mesh.config.node_files import NODE_ENTRIES
from mesh.jobs.results.polling import Poller
from mesh.model.verdict import Verdict
from mesh.services.delivery import guard
from mesh.services.requests.attempt import RequestAttempt
from mesh.system.volume_clock import read_clock
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_rules import settle
from tests.week.film_steps import edit, run, submit
from tests.week.model import DESK, RACK
from tests.week.waiting import Gate, rows, send, succeed, until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")

REASON = "written while this node was off"


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("restored")) as running:
        yield running


@pytest.fixture
def film(request, farm):
    with closing(Film(farm, getattr(request, "param", "local"))) as one:
        yield one


def deliver_newer_version(film, shot, *flags):
    """Its jobs are gone afterwards, as if they had expired. Returns the film's files."""
    before = {job.job for job in film.client(DESK).jobs()}
    edit(film, shot)
    assert submit(film, [shot], *(flags or ["--overwrite"]))[0] == 0
    film.client(DESK).delete_jobs(*({job.job for job in film.client(DESK).jobs()} - before))
    return film.files()


def verdicts(film):
    return [job.verdict for job in film.client(DESK).jobs() if job.destination]


def deliveries(film):
    """A movie whose frames are rendered again is outdated as well, so its verdict would not show the hold."""
    return [job.delivery for job in film.client(DESK).jobs() if job.destination]


def run_offered_commands(film):
    for job in [job for job in film.client(DESK).jobs() if job.destination]:
        (command,) = re.findall(r"`mesh ([^`]* --overwrite)`", job.delivery_waiting)
        succeed(film, *shlex.split(command))
    until(film, lambda: set(deliveries(film)) == {"delivered"})


def keep_the_lead_of_the_volume(film, monkeypatch):
    """Files get the real time, which falls behind the virtual clock. To a node, that is a server whose clock has been set back."""
    lead_ns = read_clock(film.folder).lead_ns

    def read_steady_clock(scratch):
        reading = read_clock(scratch)
        return replace(reading, volume_ns=reading.local_ns + lead_ns)

    monkeypatch.setattr(guard, "read_clock", read_steady_clock)


def are_all_replaced(film, files):
    return all(content != files[path] for path, content in film.files().items())


@pytest.mark.parametrize("route", ["command", "watched folder"])
def test_frames_and_movie_are_held_at_every_boot_and_every_view_says_why(film, route):
    send(film, route, "yard", overwrite=True, paused=True)
    until(film, lambda: len(verdicts(film)) == 2)
    (old,), image = rows(film, "yard"), film.back_up(DESK)
    newer = deliver_newer_version(film, "yard")

    film.restore_backup(DESK, image, kill=True)
    succeed(film, "resume", old.job)
    until(film, lambda: deliveries(film) == ["held"] * 2)
    film.restore_backup(DESK, image, kill=True)
    until(film, lambda: deliveries(film) == ["held"] * 2)

    assert film.files() == newer
    for words in (["jobs"], ["show", old.job], ["status", "--once"]):
        text = " ".join(succeed(film, *words).split())
        assert REASON in text and "✓" not in text, text
    assert "not written, held" in succeed(film, "jobs")
    status = next(job for job in json.loads(succeed(film, "jobs", "--json")) if job["job"] == old.job)
    assert (status["delivery"], REASON in status["verdict_reason"]) == ("held", True)
    in_panel = [fix["command"] for problem in status["problems"] for fix in problem["fixes"]]
    assert (job_state(status)[1], in_panel[0]) == ("ERROR", f"mesh collect {old.short} --deliver --overwrite")
    until(film, lambda: to_json(film.client(RACK).job(old.job).status)["verdict"] == "held")

    run_offered_commands(film)
    assert are_all_replaced(film, newer)


def verdict_everywhere(film, job):
    return {film.client(machine).job(job.job).status.verdict for machine in (DESK, RACK)}


def test_a_job_that_only_the_farm_remembers_has_no_check_mark_until_it_gets_a_destination(film):
    backup = film.back_up(DESK)
    assert submit(film, ["hall"], "--update")[0] == 0
    (job,) = settle(film)

    film.restore_backup(DESK, backup)

    until(film, lambda: rows(film, "hall") and verdict_everywhere(film, job) == {Verdict.RENDERED})
    film.restart(DESK, kill=False)
    assert verdict_everywhere(film, job) == {Verdict.RENDERED}
    assert "no longer knows where" in " ".join(succeed(film, "show", job.job).split())
    succeed(film, "collect", job.job, "--deliver", "-o", film.folder / "again")
    until(film, lambda: verdict_everywhere(film, job) == {Verdict.CURRENT})


def test_a_forgotten_job_loses_its_check_mark_if_a_held_one_fills_its_gap(film):
    send(film, "command", "hall", overwrite=True, paused=True)
    (old,), backup = rows(film, "hall"), film.back_up(DESK)
    edit(film, "hall")
    assert submit(film, ["hall"], "--overwrite")[0] == 0
    (newer,) = (job for job in rows(film, "hall") if job.job != old.job)
    until(film, lambda: verdict_everywhere(film, newer) == {Verdict.CURRENT})
    film.restore_backup(DESK, backup)
    film.delete("out/hall/hall.0002.png")

    succeed(film, "resume", old.job)
    until(film, lambda: film.client(DESK).job(old.job).status.frames_delivered == 1)

    assert len({stamp.version for stamp in film.files().values()}) == 2
    until(film, lambda: verdict_everywhere(film, newer) == {Verdict.RENDERED})


def test_a_forgotten_job_loses_its_check_mark_to_a_job_with_another_name(film):
    backup = film.back_up(DESK)
    assert submit(film, ["hall"], "--update")[0] == 0
    (forgotten,) = settle(film)
    film.restore_backup(DESK, backup)
    until(film, lambda: rows(film, "hall"))

    assert submit(film, ["van"], "--overwrite", "-o", film.folder / "out/hall/hall.####.png")[0] == 0

    until(film, lambda: verdict_everywhere(film, forgotten) == {Verdict.RENDERED})


def test_a_job_that_was_finished_in_the_backup_loses_its_check_mark_with_its_files(film):
    assert submit(film, ["hall"], "--update")[0] == 0
    (old,), backup = settle(film), film.back_up(DESK)
    newer = deliver_newer_version(film, "hall")
    film.restore_backup(DESK, backup)

    assert submit(film, ["hall"], "--update")[0] == 1, "it has seen that the files are not the job's"

    until(film, lambda: verdict_everywhere(film, old) == {Verdict.RENDERED})
    film.restart(DESK, kill=True)
    assert (verdict_everywhere(film, old), film.files()) == ({Verdict.RENDERED}, newer)
    succeed(film, "collect", old.job, "--deliver", "--overwrite")
    until(film, lambda: verdict_everywhere(film, old) == {Verdict.CURRENT})
    assert are_all_replaced(film, newer)


def test_a_retouch_while_the_node_is_on_leaves_the_check_mark(film):
    assert submit(film, ["hall"], "--update")[0] == 0
    (old,) = settle(film)
    film.retouch("out/hall/hall.0001.png")
    film.client(DESK).check_written(old.job)
    assert film.client(DESK).job(old.job).status.verdict is Verdict.CURRENT


def test_collect_reports_what_happens_to_held_frames(film):
    send(film, "command", "hall", overwrite=True, paused=True)
    (old,), backup = rows(film, "hall"), film.back_up(DESK)
    newer = deliver_newer_version(film, "hall")
    film.restore_backup(DESK, backup)
    succeed(film, "resume", old.job)
    until(film, lambda: "frames 1-2" in rows(film, "hall")[0].delivery_waiting)

    output = succeed(film, "collect", old.job, "--deliver")
    assert "still holds frames 1-2" in output and "writes" not in output
    until(film, lambda: "--skip-existing" in succeed(film, *output.rpartition("run: mesh ")[2].split()))

    output = succeed(film, "collect", old.job, "--deliver", "--skip-existing", "--frames=1")
    assert "keeps the existing files of frame 1" in output and "still holds frame 2" in output
    until(film, lambda: rows(film, "hall")[0].frames_delivered == 1)
    output = succeed(film, "collect", old.job, "--deliver", "--skip-existing")
    assert "keeps the existing files of frame 2" in output and "writes" not in output
    until(film, lambda: deliveries(film) == ["delivered"])
    assert film.files() == newer
    assert re.search(
        r"^ *kept +the existing files of frames 1-2$", succeed(film, "show", old.job), re.MULTILINE
    )


def test_a_job_that_the_farm_has_seen_delivered_loses_its_check_mark(film):
    send(film, "command", "hall", overwrite=True, paused=True)
    (old,), backup = rows(film, "hall"), film.back_up(DESK)
    succeed(film, "resume", old.job)
    until(film, lambda: film.client(RACK).job(old.job).status.verdict is Verdict.CURRENT)
    edit(film, "hall")
    film.retouch("out/hall/hall.0001.png")
    newer = film.files()

    film.restore_backup(DESK, backup)

    until(
        film, lambda: {film.client(one).job(old.job).status.verdict for one in (DESK, RACK)} == {Verdict.HELD}
    )
    assert film.files() == newer


@pytest.mark.parametrize("route", ["command", "add-on"])
def test_a_stored_request_covers_only_the_files_of_its_own_time(film, monkeypatch, route):
    gate = Gate(monkeypatch, RequestAttempt, "run", "yard")
    if route == "command":
        (film.folder / "yard.txt").unlink()
    send(film, route, "yard", overwrite=True, wait_for_files=True)
    (old,), backup = rows(film, "yard"), film.back_up(DESK)
    keep_the_lead_of_the_volume(film, monkeypatch)
    succeed(film, "delete", old.job)
    newer = deliver_newer_version(film, "yard")
    edit(film, "yard")

    film.restore_backup(DESK, backup)
    gate.open()

    until(film, lambda: deliveries(film) == ["held"] * 2)
    assert film.files() == newer


def test_an_update_keeps_the_newer_frames_and_offers_to_replace_them(film):
    send(film, "command", "hall", update=True, paused=True)
    (old,), backup = rows(film, "hall"), film.back_up(DESK)
    newer = deliver_newer_version(film, "hall")

    film.restore_backup(DESK, backup)
    succeed(film, "resume", old.job)

    until(film, lambda: "has kept the files of frames 1-2" in rows(film, "hall")[0].delivery_waiting)
    assert (film.files(), verdicts(film)) == (newer, [Verdict.RENDERED])
    assert "may be newer" in rows(film, "hall")[0].delivery_waiting
    run_offered_commands(film)
    assert are_all_replaced(film, newer)


@pytest.mark.parametrize("film", ["shared"], indirect=True)
def test_on_a_shared_volume_the_claim_of_an_expired_job_keeps_its_frames(film):
    send(film, "command", "hall", overwrite=True, paused=True)
    (old,), backup = rows(film, "hall"), film.back_up(DESK)
    newer = deliver_newer_version(film, "hall")

    film.restore_backup(DESK, backup)
    succeed(film, "resume", old.job)

    until(film, lambda: rows(film, "hall")[0].frames_done == 2)
    assert (film.files(), verdicts(film)) == (newer, [Verdict.REPLACED])
    (command,) = re.findall(r"with these frames, run: mesh (.*)", succeed(film, "show", old.job))
    succeed(film, *command.split())
    until(film, lambda: verdicts(film) == [Verdict.CURRENT])
    assert are_all_replaced(film, newer)


@pytest.mark.parametrize("film", ["shared"], indirect=True)
@pytest.mark.parametrize("has_earlier_version", [False, True])
def test_an_update_does_not_send_the_user_to_the_machine_that_it_runs_on(film, has_earlier_version):
    if has_earlier_version:
        submit(film, ["hall"], "--update")
    backup = film.back_up(DESK)
    newer = deliver_newer_version(film, "hall", "--update")
    film.restore_backup(DESK, backup)

    code, output = submit(film, ["hall"], "--update")

    assert (code, film.files()) == (1, newer)
    assert "restored from a backup" in output and "use --overwrite" in output, output
    assert "there" not in output
    assert submit(film, ["hall"], "--overwrite")[0] == 0
    assert submit(film, ["hall"], "--update") == (0, "hall: up to date\n")


@pytest.mark.parametrize("film", ["drive"], indirect=True)
@pytest.mark.parametrize("trouble", ["is unplugged", "hangs"])
def test_frames_are_held_on_a_drive_that_answers_only_after_the_start(film, trouble):
    send(film, "command", "hall", overwrite=True, paused=True)
    (old,), backup = rows(film, "hall"), film.back_up(DESK)
    newer = deliver_newer_version(film, "hall")

    with film.drive.troubled(trouble):
        film.restore_backup(DESK, backup)
        succeed(film, "resume", old.job)
        until(film, lambda: rows(film, "hall")[0].frames_done == 2)

    until(film, lambda: REASON in rows(film, "hall")[0].delivery_waiting)
    assert film.files() == newer


def test_a_command_that_was_suspended_through_a_restore_replaces_nothing(film, monkeypatch):
    job_file = film.save(".old.toml", film.job_file([film.shots["hall"]]))
    suspended, wait = [], Poller.wait

    def suspend_the_first(poller, seconds):
        suspended.append(suspended[0] if suspended else poller)
        while poller is suspended[0] and not is_resumed:
            time.sleep(1.0)
        wait(poller, seconds)

    is_resumed = False
    monkeypatch.setattr(Poller, "wait", suspend_the_first)
    command = film.start(DESK, "submit", job_file, "--overwrite", "--paused")
    until(film, lambda: suspended)
    (old,), backup = rows(film, "hall"), film.back_up(DESK)
    newer = deliver_newer_version(film, "hall")

    film.restore_backup(DESK, backup)
    assert run(film, DESK, "resume", old.job)[0] == 0
    is_resumed = True

    assert command.process.wait(600) != 0
    assert ("was restarted" in command.output(), film.files()) == (True, newer), command.output()


def test_all_that_a_node_stores_counts_as_its_own(film):
    """Any other file would go along with a project that contains the data folder, and make its shots stale."""
    assert submit(film, ["hall"], "--update")[0] == 0
    stored = {entry.name for client in film.farm.clients.values() for entry in client.paths.home.iterdir()}
    assert stored - set(NODE_ENTRIES) == {"mesh.toml", "node.out"}  # the tests write these two
