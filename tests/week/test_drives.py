"""Cases on a simulated drive that the generated film does not reach."""

from __future__ import annotations

import errno
import json
import shutil
import sys
import time
from contextlib import closing
from unittest.mock import patch

import pytest

from mesh.config.paths import Paths
from mesh.model.verdict import Verdict
from tests.support.real_nodes import wait_for
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_rules import settle
from tests.week.film_steps import edit, left_to_do, run, submit, update_lights
from tests.week.model import DESK
from tests.week.waiting import send, until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("drives")) as running:
        yield running


@pytest.fixture
def film(farm):
    with closing(Film(farm, "drive")) as one:
        yield one


def test_a_job_loses_its_check_mark_to_one_that_spells_its_files_differently(film):
    assert submit(film, ["hall"])[0] == 0
    assert submit(film, ["van"], "--overwrite", "-o", film.folder / "out/HALL/Hall.####.png")[0] == 0
    wait_for(
        film.client(DESK),
        lambda mesh: (
            {job.name: job.verdict for job in mesh.jobs} == {"hall": Verdict.REPLACED, "van": Verdict.CURRENT}
        ),
    )


def test_frames_that_another_shot_has_replaced_in_another_spelling_are_not_current(film):
    assert submit(film, ["hall"], "--update")[0] == 0
    edit(film, "van")  # until then, both have the same pixels
    assert submit(film, ["van"], "--overwrite", "-o", film.folder / "out/hall/Hall.####.png")[0] == 0
    code, output = submit(film, ["hall"], "--update")
    assert (code, "stays stale" in output, "the job van" in output) == (1, True, True), output


@pytest.mark.parametrize("flags", [(), ("--deliver",)])
def test_nothing_is_collected_below_an_empty_mount_point(film, flags):
    assert submit(film, ["hall"])[0] == 0
    with film.drive.troubled("is unplugged"):
        code, output = run(film, DESK, "collect", "hall", "-o", film.folder / "out/copy", *flags)
    assert (code, "which is not mounted" in output) == (4, True), output


def test_records_in_the_spelling_that_was_typed_still_count(film):
    """Release 0.4.0 did not ask the volume."""
    (film.folder / "out/hall").mkdir()
    update = ("--update", "-o", film.folder / "out/HALL/hall.####.png")
    with patch("mesh.system.real_paths._listed_name", lambda _folder, name: name):
        assert submit(film, ["hall"], *update)[0] == 0
    before = film.files()
    assert submit(film, ["hall"], *update) == (0, "hall: up to date\n")
    edit(film, "hall")
    assert submit(film, ["hall"], *update)[0] == 0
    assert all(film.files()[path] != before[path] for path in before)


@pytest.mark.parametrize("record", ["a deleted job", "a delivery of 0.4.0"])
def test_a_drive_is_remembered(film, record):
    assert submit(film, ["hall"], "--update")[0] == 0
    if record == "a deleted job":
        film.farm.clear()
    else:
        drives = Paths.locate(film.farm.environment(DESK)).drives
        film.restart(DESK, kill=False, meanwhile=lambda: shutil.rmtree(drives))
    with film.drive.troubled("is unplugged"):
        code, output = submit(film, ["van"], "--overwrite")
    assert (code, f"on the drive at {film.drive.mount}, which is not mounted" in output) == (4, True), output


def test_a_held_delivery_follows_a_drive_that_is_forgotten(film):
    film.farm.set_rendering(False)
    submit(film, film.shots, "--update", "--deliver")
    film.drive.is_mounted = False
    film.farm.set_rendering(True)
    advice = f"mesh drives --forget {film.drive.mount}"
    wait_for(film.client(DESK), lambda mesh: any(job.delivery_waiting.endswith(advice) for job in mesh.jobs))
    assert run(film, DESK, *advice.split()[1:])[0] == 0
    settle(film)
    assert not left_to_do(film)


def _wait_for_advice(film):
    advice = f"mesh drives --forget {film.drive.mount}"

    def is_given(mesh):
        texts = (job.waiting or job.delivery_waiting for job in mesh.jobs)
        return any("another drive" in text and text.endswith(advice) for text in texts)

    wait_for(film.client(DESK), is_given)
    return advice.split()[1:]


@pytest.mark.parametrize("moment", ["before the update", "while rendering"])
def test_an_update_waits_for_its_own_drive(film, moment):
    assert submit(film, film.shots, "--update")[0] == 0
    before = film.files()
    edit(film, "hall")
    film.farm.set_rendering(False)
    if moment == "while rendering":
        submit(film, ["hall"], "--update", "--deliver")
    with film.drive.swapped():
        if moment == "before the update":
            submit(film, ["hall"], "--update", "--deliver")
        film.farm.set_rendering(True)
        _wait_for_advice(film)
        code, output = submit(film, ["van"], "--overwrite")
        assert (code, "belongs on another drive" in output) == (4, True), output
    settle(film)
    assert film.files() != before
    assert submit(film, ["hall"], "--update") == (0, "hall: up to date\n")


def test_a_held_delivery_uses_another_drive_once_the_old_one_is_forgotten(film):
    film.farm.set_rendering(False)
    submit(film, ["hall"], "--update", "--deliver")
    film.drive.uuid = "another"
    shutil.rmtree(film.folder / "out/hall", ignore_errors=True)
    film.farm.set_rendering(True)
    assert run(film, DESK, *_wait_for_advice(film))[0] == 0
    settle(film)
    assert submit(film, ["hall"], "--update") == (0, "hall: up to date\n")


@pytest.mark.parametrize(
    ("uuid", "has_folder"),
    [("another", True), ("", False), (None, False)],
    ids=["a restored backup", "a share", "the same drive"],
)
def test_a_drive_is_accepted_without_firm_evidence_against_it(film, uuid, has_folder):
    assert submit(film, ["hall"], "--update")[0] == 0
    if uuid is not None:
        film.drive.uuid = uuid
    if not has_folder:
        shutil.rmtree(film.folder / "out/hall")
    edit(film, "hall")
    code, output = submit(film, ["hall"], "--update")
    assert (code, "frames written" in output) == (0, True), output


def test_another_drive_takes_folders_of_its_own(film):
    assert submit(film, ["hall"])[0] == 0
    film.drive.uuid = "another"
    shutil.rmtree(film.folder / "out/hall")
    assert submit(film, ["van"])[0] == 0


def test_a_server_that_was_mounted_over_an_old_job_holds_up_no_other_update(film):
    film.drive.is_mounted = False
    run(film, DESK, "drives", "--forget", film.drive.mount)
    assert submit(film, ["hall"], "--update")[0] == 0
    film.drive.is_mounted = True

    with film.drive.troubled("hangs"):
        update_lights(film, "sh010", "an edit")


def test_a_waiting_command_writes_the_other_frames_beside_a_viewer(film):
    assert submit(film, ["hall"])[0] == 0
    before, first, second = film.files(), *map(film.shots["hall"].path, (1, 2))
    edit(film, "hall")
    film.drive.open_files.add(film.folder / first)
    command = film.start(DESK, "submit", film.folder / ".some.toml", "--overwrite")
    time.sleep(20.0)
    assert [film.files()[path] == before[path] for path in (first, second)] == [True, False]
    film.drive.open_files.clear()
    assert command.process.wait(60.0) == 0, command.output()
    assert film.files()[first] != before[first]


@pytest.mark.parametrize(
    ("error", "message"),
    [
        (
            OSError(errno.ESTALE, "Stale file handle", "/mnt/nas/a"),
            "/mnt/nas/a cannot be read or written: Stale file",
        ),
        (OSError(errno.EIO, "Input/output error"), "A file cannot be read or written: Input/output error"),
        (OSError(errno.EBADF, "Bad file descriptor"), "This is a bug"),
    ],
)
def test_an_unexpected_error_of_a_share_is_not_called_a_bug(film, error, message):
    with patch("mesh.jobs.planning.planner.frames_to_write", side_effect=error):
        code, output = submit(film, ["hall"])
    assert (code, message in output) == (4, True), output


def update_at(film, mount, *flags):
    return submit(film, ["hall"], "--update", "-o", mount / "hall/hall.####.png", *flags)


@pytest.mark.parametrize("is_undone", [False, True])
def test_frames_from_another_mount_point_are_not_taken_for_retouches(film, is_undone):
    usual, other = film.drive.mount, film.folder / "out1"
    edit(film, "hall", 3 + 2 * is_undone)  # no other test's folder has the same frames
    assert update_at(film, usual)[0] == 0
    with film.drive.mounted_at(other):
        edit(film, "hall")
        assert update_at(film, other)[0] == 0
    if is_undone:
        edit(film, "hall", -1)
    code, output = update_at(film, usual)
    assert (code, output == "hall: up to date\n") == (0, not is_undone), output
    files = film.files()
    assert all(
        film.is_clean(film.shots["hall"], n, files[f"out/hall/hall.000{n}.png"], files) for n in (1, 2)
    )


def start_paused(film, mount, *flags):
    output = ("-o", mount / "hall/hall.####.png")
    assert submit(film, ["hall"], *flags, *output, "--deliver", "--paused")[0] == 0
    (job,) = film.client(DESK).jobs()
    return job.job


def finish(film, job):
    assert run(film, DESK, "resume", job)[0] == 0
    ended = (Verdict.CURRENT, Verdict.REPLACED)
    wait_for(film.client(DESK), lambda _: film.client(DESK).job(job).status.verdict in ended)
    return film.client(DESK).job(job).status.verdict


@pytest.mark.parametrize("flag", ["--overwrite", "--update"])
def test_an_unfinished_job_leaves_the_frames_that_a_later_one_wrote_under_another_mount_point(film, flag):
    old = start_paused(film, film.drive.mount, flag)
    with film.drive.mounted_at(other := film.folder / "out1"):
        edit(film, "hall")
        assert update_at(film, other)[0] == 0
    (film.drive.mount / "hall/hall.0002.png").unlink()
    newer = film.files()

    assert finish(film, old) is Verdict.REPLACED
    assert film.files() == newer


def test_an_old_job_that_is_collected_on_purpose_replaces_frames_from_another_mount_point(film):
    edit(film, "hall", 5)
    assert submit(film, ["hall"], "-o", film.folder / "elsewhere/hall.####.png")[0] == 0
    (old,) = film.client(DESK).jobs()
    with film.drive.mounted_at(other := film.folder / "out1"):
        edit(film, "hall")
        assert update_at(film, other)[0] == 0
    frame, wanted = film.drive.mount / "hall/hall.0001.png", film.folder / "elsewhere/hall.0001.png"
    assert frame.read_bytes() != wanted.read_bytes()

    output = ("-o", film.drive.mount / "hall/hall.####.png")
    assert run(film, DESK, "collect", old.job, "--deliver", "--overwrite", *output)[0] == 0

    until(film, lambda: frame.read_bytes() == wanted.read_bytes())


@pytest.mark.parametrize("more", [{"update": True}, {"overwrite": True}])
@pytest.mark.parametrize("trouble", ["is unplugged", "is read-only", "fails"])
def test_a_watched_job_file_waits_for_its_drive(film, trouble, more):
    assert submit(film, ["hall"], "--update")[0] == 0
    frame, status = film.drive.mount / "hall/hall.0001.png", film.folder / "job.toml.status.json"
    old = frame.read_bytes()
    edit(film, "hall")

    def state():
        return json.loads(status.read_bytes())["state"] if status.exists() else ""

    with film.drive.troubled(trouble):
        send(film, "watched folder", "hall", **more)
        until(film, lambda: state() not in ("", "submitting"))
        assert state() == "waiting", status.read_text()

    until(film, lambda: frame.read_bytes() != old)


def test_a_later_job_in_a_folder_of_the_same_name_on_another_drive_takes_no_frames(film):
    old = start_paused(film, film.drive.mount, "--overwrite")
    with film.drive.mounted_at(other := film.folder / "out1"):
        edit(film, "hall")
        assert update_at(film, other)[0] == 0
        shutil.rmtree(other / "hall")  # the drive that returns has none of these frames

    assert finish(film, old) is Verdict.CURRENT
    assert "out/hall/hall.0002.png" in film.files()


def test_a_frame_that_is_copied_in_from_another_folder_stays_a_retouch(film):
    frame, elsewhere = "hall/hall.0001.png", film.drive.mount / "take2"
    edit(film, "hall", 7)
    assert submit(film, ["hall"], "-o", elsewhere / "hall/hall.####.png")[0] == 0
    edit(film, "hall")
    assert update_at(film, film.drive.mount)[0] == 0
    chosen = (elsewhere / frame).read_bytes()
    (film.drive.mount / frame).write_bytes(chosen)
    assert update_at(film, film.drive.mount)[0] == 0
    assert (film.drive.mount / frame).read_bytes() == chosen


def test_frames_whose_receipts_were_lost_with_a_restored_data_folder_are_no_retouches(film, tmp_path):
    paths = film.client(DESK).paths

    def restore():
        for folder in (paths.owners, paths.recipes):
            shutil.rmtree(folder)
            shutil.copytree(tmp_path / folder.name, folder)

    def back_up():
        for folder in (paths.owners, paths.recipes):
            shutil.copytree(folder, tmp_path / folder.name)

    edit(film, "hall", 12)  # no other test's drive has receipts for these versions
    assert update_at(film, film.drive.mount)[0] == 0
    film.farm.restart(DESK, kill=False, meanwhile=back_up)
    edit(film, "hall")
    assert update_at(film, film.drive.mount)[0] == 0
    film.farm.restart(DESK, kill=False, meanwhile=restore)
    edit(film, "hall", -1)

    code, output = update_at(film, film.drive.mount)

    assert code == 1 and "restored from a backup" in output, output


@pytest.mark.parametrize("flags", [("--update",), ()])
def test_a_comp_whose_plate_is_on_an_absent_drive_names_the_drive(film, flags):
    assert submit(film, ["hall"], "--update")[0] == 0

    with film.drive.troubled("is unplugged"):
        code, output = submit(film, ["comp"], *flags, "-o", film.folder / "local/comp.####.png")

    assert (code, f"on the drive at {film.drive.mount}, which is not mounted" in output) == (4, True), output


def test_another_mount_point_needs_no_new_version(film):
    edit(film, "hall", 9)
    assert update_at(film, film.drive.mount, "--new-version")[0] == 0
    with film.drive.mounted_at(other := film.folder / "out1"):
        assert update_at(film, other, "--new-version") == (0, "hall: up to date\n")
        assert [folder.name for folder in (other / "hall").iterdir()] == ["v001"]


def test_a_new_version_waits_for_the_drive_of_the_earlier_ones(film):
    assert update_at(film, film.drive.mount, "--new-version")[0] == 0
    with film.drive.swapped():
        code, output = submit(film, ["hall"], "--new-version")
    assert (code, "belongs on another drive" in output) == (4, True), output
