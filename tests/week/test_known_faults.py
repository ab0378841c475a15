"""Known faults, each as a test of the right behaviour. When one is mended, move its test to the file of its topic."""

from __future__ import annotations

import sys
import time
from contextlib import closing

import pytest

from mesh.model.verdict import Verdict
from tests.support.known_faults import expect, known_fault
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_rules import settle
from tests.week.film_steps import edit, submit
from tests.week.model import DESK
from tests.week.test_restored_folders import deliver_newer_version
from tests.week.waiting import rows, send, succeed, until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")

SETTLING_SECONDS = 60
"""Of the virtual clock. The nodes do all that is due in that time."""


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("faults")) as running:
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


def row_of(film, job):
    return next(line for line in succeed(film, "jobs").splitlines() if job.short in line)


# --- can replace or mislead -------------------------------------------------------------------------------


@known_fault
def test_a_job_that_has_filled_the_gaps_between_stale_frames_has_no_check_mark(film):
    update(film)
    film.delete("out/hall/hall.0002.png")
    edit(film, "hall")
    assert submit(film, ["hall"], "--skip-existing")[0] == 0
    partial = settle(film)[0]
    assert len({stamp.version for stamp in film.files().values()}) == 2

    expect("✓" not in row_of(film, partial), row_of(film, partial))


# --- restored data folders --------------------------------------------------------------------------------


@known_fault
def test_a_job_that_was_finished_in_the_backup_loses_its_check_mark_with_its_files(film):
    update(film)
    (old,), backup = settle(film), film.back_up(DESK)
    deliver_newer_version(film, "hall")

    film.restore_backup(DESK, backup)
    assert submit(film, ["hall"], "--update")[0] == 1, "it has seen that the files are not the job's"
    time.sleep(SETTLING_SECONDS)

    expect(film.client(DESK).job(old.job).status.verdict is not Verdict.CURRENT)


@known_fault
def test_a_forgotten_job_loses_its_check_mark_if_a_held_one_fills_its_gap(film):
    send(film, "command", "hall", overwrite=True, paused=True)
    (old,), backup = rows(film, "hall"), film.back_up(DESK)
    edit(film, "hall")
    assert submit(film, ["hall"], "--overwrite")[0] == 0
    (newer,) = (job for job in rows(film, "hall") if job.job != old.job)
    until(film, lambda: film.client(DESK).job(newer.job).status.verdict is Verdict.CURRENT)
    film.restore_backup(DESK, backup)
    film.delete("out/hall/hall.0002.png")

    succeed(film, "resume", old.job)
    until(film, lambda: film.client(DESK).job(old.job).status.frames_delivered == 1)
    time.sleep(SETTLING_SECONDS)

    assert len({stamp.version for stamp in film.files().values()}) == 2
    expect(film.client(DESK).job(newer.job).status.verdict is not Verdict.CURRENT)


@known_fault
def test_a_forgotten_job_loses_its_check_mark_to_a_job_with_another_name(film):
    backup = film.back_up(DESK)
    update(film)
    (forgotten,) = settle(film)
    film.restore_backup(DESK, backup)
    until(film, lambda: rows(film, "hall"))

    assert submit(film, ["van"], "--overwrite", "-o", film.folder / "out/hall/hall.####.png")[0] == 0
    time.sleep(SETTLING_SECONDS)

    expect(film.client(DESK).job(forgotten.job).status.verdict is not Verdict.CURRENT)


@known_fault
def test_show_lists_the_held_frames_that_were_kept(film):
    send(film, "command", "hall", overwrite=True, paused=True)
    (old,), backup = rows(film, "hall"), film.back_up(DESK)
    deliver_newer_version(film, "hall")
    film.restore_backup(DESK, backup)
    succeed(film, "resume", old.job)
    until(film, lambda: "frames 1-2" in rows(film, "hall")[0].delivery_waiting)

    succeed(film, "collect", old.job, "--deliver", "--skip-existing")
    until(film, lambda: rows(film, "hall")[0].delivery == "delivered")

    shown = succeed(film, "show", old.job)
    expect(any("kept" in line.lower() and "1-2" in line for line in shown.splitlines()), shown)
