"""The commands that messages propose, run as printed after a data folder was restored."""

from __future__ import annotations

import re
import shlex
import sys
from contextlib import chdir, closing
from pathlib import Path

import pytest

from mesh.api.errors import from_node
from mesh.engines.protocol import Existing
from mesh.jobs.planning import submitting
from mesh.jobs.results.destination import delivered_pattern
from mesh.jobs.results.ownership import Owners
from mesh.model.verdict import Verdict
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_rules import settle
from tests.week.film_steps import edit, run, submit
from tests.week.model import DESK, RACK
from tests.week.test_restored_folders import are_all_replaced, deliver_newer_version, deliveries
from tests.week.waiting import rows, send, succeed, until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")

LOST = "no longer knows"


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    """Its commands run in a temporary folder, because some write to ./renders."""
    with (
        chdir(tmp_path_factory.mktemp("current")),
        virtual_farm(tmp_path_factory.mktemp("advice")) as running,
    ):
        yield running


@pytest.fixture
def film(farm):
    with closing(Film(farm, "local")) as one:
        yield one


def proposed(text, folder=""):
    """The words of the last `mesh collect` in the text."""
    command = re.findall(r"mesh (collect [^`\n]*)", text)[-1]
    return [str(folder) if word == "FOLDER" else word for word in shlex.split(command)]


def verdicts_of(film, job):
    return {film.client(machine).job(job.job).status.verdict for machine in (DESK, RACK)}


def stop_a_waiting_submit(film):
    """Return its paused job and its output."""
    before = {job.job for job in rows(film, "hall")}
    job_file = film.save(".old.toml", film.job_file([film.shots["hall"]]))
    command = film.start(DESK, "submit", job_file, "--overwrite", "--paused")
    until(film, lambda: "it is paused" in command.output())
    film.restart(DESK, kill=False, meanwhile=lambda: command.process.wait(600))
    (job,) = [job for job in rows(film, "hall") if job.job not in before]
    return job, command.output()


def forget_a_job(film, **keys):
    """Submit the hall after a backup, and restore that."""
    backup = film.back_up(DESK)
    send(film, "command", "hall", **keys)
    (job,) = rows(film, "hall")
    delivery = "pending" if keys.get("paused") else "delivered"
    until(
        film, lambda: [one.delivery for one in film.client(RACK).jobs() if one.job == job.job] == [delivery]
    )
    film.restore_backup(DESK, backup)
    until(film, lambda: rows(film, "hall"))
    return job


@pytest.mark.parametrize("route", ["stopped submit", "detached submit"])
def test_a_proposed_command_replaces_the_files_that_were_there_before(film, route):
    submit(film, ["hall"], "--overwrite")
    film.retouch("out/hall/hall.0001.png")
    older = film.files()
    edit(film, "hall")
    if route == "stopped submit":
        job, output = stop_a_waiting_submit(film)
        succeed(film, "resume", job.job)
    else:
        output = submit(film, ["hall"], "--overwrite", "--detach")[1]

    succeed(film, *proposed(output))

    assert are_all_replaced(film, older)


@pytest.mark.parametrize("route", ["stopped submit", "detached submit", "rerender"])
def test_a_proposed_command_replaces_no_newer_frames(film, route):
    if route == "stopped submit":
        job, output = stop_a_waiting_submit(film)
    else:
        output = submit(film, ["hall"], "--overwrite", "--detach")[1]
        (job,) = rows(film, "hall")
    words = proposed(output)
    if route == "rerender":
        until(film, lambda: rows(film, "hall")[0].frames_done == 2)
        words = [
            *proposed(succeed(film, "rerender", job.job, "--frames=all")),
            "-o",
            film.folder / "out/hall",
        ]
    backup = film.back_up(DESK)
    newer = deliver_newer_version(film, "hall")
    film.restore_backup(DESK, backup)
    run(film, DESK, "resume", job.job)

    for more in ((), ("--deliver",)):
        code, output = run(film, DESK, *words, *more)
        assert film.files() == newer
        assert code != 0 and "frames 1-2" in output and "may be newer" in output, output

    succeed(film, *("--overwrite" if word == "--overwrite-older" else word for word in words))
    assert are_all_replaced(film, newer)


def test_the_command_for_a_movie_that_was_not_submitted_names_the_one_that_it_replaces(film, monkeypatch):
    def refuse(*_arguments):
        raise from_node("The movie is refused.", "BadTerms", 1)

    submit(film, ["yard"], "--overwrite")
    older = film.files()
    (film.folder / "yard.txt").unlink()
    job_file = film.save(".late.toml", film.job_file([film.shots["yard"]]))
    with monkeypatch.context() as patch:
        patch.setattr(submitting, "attach_movie", refuse)
        command = film.start(DESK, "submit", job_file, "--overwrite", "--wait-for-files")
        until(film, lambda: any(job.is_request for job in rows(film)))
        edit(film, "yard", 7)  # the other tests need versions for which this machine has no receipts
        command.process.wait(600)

    advice = f"Replace {film.folder / 'yard.mp4'} with: mesh "
    assert advice in command.output()
    succeed(film, *shlex.split(command.output().partition(advice)[2]))
    assert are_all_replaced(film, older)


def test_no_machine_says_that_a_forgotten_job_is_being_written(film):
    job = forget_a_job(film, paused=True)
    succeed(film, "resume", job.job)

    until(film, lambda: verdicts_of(film, job) == {Verdict.RENDERED})
    film.restart(DESK, kill=False)

    for words in (["jobs"], ["show", job.job], ["status", "--once"]):
        assert LOST in " ".join(succeed(film, *words).split())
    succeed(film, *proposed(rows(film, "hall")[0].delivery_waiting, film.folder / "out/hall"))
    until(film, lambda: verdicts_of(film, job) == {Verdict.CURRENT})
    assert (len(film.files()), rows(film, "hall")[0].delivery_waiting) == (2, "")


def test_a_damaged_record_ends_its_delivery_too(film):
    send(film, "command", "hall", paused=True)
    (job,) = rows(film, "hall")
    record = film.client(DESK).paths.deliveries / f"{job.job}.json"

    film.restart(DESK, kill=False, meanwhile=lambda: record.write_text("damaged"))
    succeed(film, "resume", job.job)

    until(film, lambda: verdicts_of(film, job) == {Verdict.RENDERED})
    assert LOST in rows(film, "hall")[0].delivery_waiting


def test_a_rerender_of_a_forgotten_job_promises_no_files(film):
    job = forget_a_job(film)
    assert (rows(film, "hall")[0].delivery, rows(film, "hall")[0].delivery_waiting) == ("delivered", "")

    output = succeed(film, "rerender", job.job, "--frames=1")

    assert "No node writes its frames" in output, output
    until(film, lambda: verdicts_of(film, job) == {Verdict.RENDERED})
    succeed(film, *proposed(output, film.folder / "again"))
    until(film, lambda: verdicts_of(film, job) == {Verdict.CURRENT})


def test_a_copy_in_the_default_folder_gives_a_forgotten_job_no_check_mark(film):
    job = forget_a_job(film, paused=True)
    succeed(film, "resume", job.job)

    for flag in ("--overwrite", "--skip-existing"):
        output = succeed(film, "collect", job.job, flag)
        assert LOST in output and "only writes a copy" in output
        assert rows(film, "hall")[0].verdict is Verdict.RENDERED
    assert len(list(Path("renders").glob("*.png"))) == 2
    assert "becomes its destination" in succeed(film, "collect", job.job, "--deliver", "--skip-existing")


def test_a_forgotten_job_has_no_check_mark_until_the_user_names_a_folder(film):
    job = forget_a_job(film)
    edit(film, "hall")
    submit(film, ["hall"], "--overwrite")
    until(film, lambda: verdicts_of(film, job) == {Verdict.RENDERED})

    succeed(film, "collect", job.job, "--overwrite")
    code, output = run(film, DESK, "collect", job.job, "--deliver")

    assert (code, verdicts_of(film, job)) == (2, {Verdict.RENDERED})
    succeed(film, *proposed(output, film.folder / "again"))
    until(film, lambda: verdicts_of(film, job) == {Verdict.CURRENT})


def test_the_update_of_a_film_with_a_comp_proposes_only_what_works(film):
    shots = ["hall", "comp"]
    submit(film, shots, "--update")
    backup, before = film.back_up(DESK), {job.job for job in film.client(DESK).jobs()}
    edit(film, "hall")
    submit(film, shots, "--update")
    film.client(DESK).delete_jobs(*({job.job for job in film.client(DESK).jobs()} - before))
    film.restore_backup(DESK, backup)

    for shot in shots:  # in the second round, the comp waits for the hall
        code, output = submit(film, shots, "--update")
        assert code == 1 and "Move or delete them and update again" in output, output
        assert "--overwrite" not in output
        assert "Once you have followed the advice above, run: mesh submit" in output, output
        for path in film.shots[shot].files:
            film.delete(path)

    assert submit(film, shots, "--update")[0] == 0


@pytest.mark.parametrize(
    ("shot", "keys"),
    [
        ("hall", {"update": True, "paused": True}),
        ("hall", {"overwrite": True, "paused": True}),
        ("hall", {"update": True}),
        ("yard", {"update": True, "paused": True}),
    ],
    ids=["kept", "held", "finished", "kept movie"],
)
def test_an_old_job_leaves_the_newer_files_that_an_update_has_recognised(film, shot, keys):
    send(film, "command", shot, **keys)
    (old,) = rows(film, shot) if "paused" in keys else settle(film)
    jobs, backup = [job.job for job in film.client(DESK).jobs() if job.destination], film.back_up(DESK)
    run(film, DESK, "resume", old.job)
    settle(film)
    edit(film, shot, 11)  # the other tests need versions for which this machine has no receipts
    assert submit(film, [shot], "--update")[0] == 0
    settle(film)
    newer, count = film.files(), len(film.client(DESK).jobs())
    film.restore_backup(DESK, backup)
    run(film, DESK, "resume", old.job)
    until(film, lambda: [job.state for job in film.client(DESK).jobs()] == ["done"] * count)
    if "paused" in keys:
        until(film, lambda: all(film.client(DESK).job(job).status.delivery_waiting for job in jobs))
    before = succeed(film, "jobs")

    code, output = submit(film, [shot], "--update")

    assert code == 0 and "frames written" not in output, output
    until(film, lambda: Verdict.CURRENT not in verdicts_of(film, old))
    after = succeed(film, "jobs")
    for job in jobs:
        code, output = run(film, DESK, "collect", job, "--deliver")
        assert code == 0 or "--overwrite" in output, output
    run(film, DESK, "rerender", old.job, "--frames=all")
    settle(film)
    assert film.files() == newer
    assert "Write them with" not in before + after
    succeed(film, "collect", old.job, "--deliver", "--overwrite")
    until(film, lambda: film.files() != newer)


def forget_a_newer_version(film, version):
    """Return the older job of the hall, and its destination."""
    send(film, "command", "hall", update=True)
    (old,), backup = settle(film), film.back_up(DESK)
    edit(film, "hall", version)
    assert submit(film, ["hall"], "--update")[0] == 0
    settle(film)
    count = len(film.client(DESK).jobs())
    film.restore_backup(DESK, backup)
    until(film, lambda: [job.state for job in film.client(DESK).jobs()] == ["done"] * count)
    return old, delivered_pattern(film.client(DESK).delivery(old.job))


def test_a_dry_run_restores_neither_claims_nor_receipts(film):
    forget_a_newer_version(film, 12)
    folder = film.client(DESK).paths.owners

    def records():
        return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file()}

    before = records()
    code, output = submit(film, ["hall"], "--update", "--dry-run")

    assert code == 0 and "up to date" in output, output
    assert records() == before


def test_an_update_leaves_the_names_of_a_job_that_it_does_not_know_yet(film):
    """A job claims its names before it is listed, and an update lists the jobs only once."""
    old, pattern = forget_a_newer_version(film, 13)
    owners, new = Owners(film.client(DESK).paths.owners), "ab" * 32
    frames = owners.of(old.job, pattern, range(100)).own
    owners.take(new, pattern, frames, Existing.OVERWRITE)

    submit(film, ["hall"], "--update")

    assert frames and owners.of(new, pattern, frames).own == frames
    newer = film.files()
    run(film, DESK, "collect", old.job, "--deliver")
    run(film, DESK, "rerender", old.job, "--frames=all")
    settle(film)
    assert film.files() == newer


def hold(film, shot):
    send(film, "command", shot, overwrite=True, paused=True)
    (job,), backup = rows(film, shot), film.back_up(DESK)
    newer = deliver_newer_version(film, shot)
    film.restore_backup(DESK, backup)
    succeed(film, "resume", job.job)
    until(film, lambda: set(deliveries(film)) == {"held"})
    return job, newer


def test_the_decision_about_frames_names_the_movie_that_is_still_held(film):
    job, newer = hold(film, "yard")

    output = succeed(film, "collect", job.job, "--deliver", "--overwrite")

    assert "yard.mp4 is still held" in output
    succeed(film, *re.findall(r"`mesh ([^`]* --overwrite)`", output)[0].split())
    until(film, lambda: set(deliveries(film)) == {"delivered"})
    assert are_all_replaced(film, newer)


@pytest.mark.parametrize("shots", [["yard"], ["hall", "comp"]])
def test_an_update_does_not_wait_for_the_decision_about_a_held_job(film, shots):
    job, newer = hold(film, shots[0])
    edit(film, shots[0], -1)

    code, output = submit(film, shots, "--update")

    assert (code, film.files()) == (1, newer)
    assert f"mesh collect {job.short} --deliver --overwrite" in output, output


def test_an_update_calls_a_kept_movie_by_its_name(film):
    send(film, "command", "yard", update=True, paused=True)
    (job,), backup = rows(film, "yard"), film.back_up(DESK)
    deliver_newer_version(film, "yard")
    film.restore_backup(DESK, backup)
    succeed(film, "resume", job.job)

    until(film, lambda: rows(film, "yard.mp4")[0].delivery_waiting)

    assert f"has kept {film.folder / 'yard.mp4'}, which" in rows(film, "yard.mp4")[0].delivery_waiting
