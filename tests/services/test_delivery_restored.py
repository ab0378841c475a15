"""A job does not replace files that were written while its node was off, as far as its data folder knows."""

from __future__ import annotations

import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from mesh.api.bodies.exports import ShotPackageRequest
from mesh.jobs.results import digests, receipts
from mesh.model.delivery import Destination
from mesh.model.ids import short
from mesh.sched.events import DeleteJob, EditJobRegister, RerenderFrames
from mesh.services.delivery import baselines
from mesh.services.delivery.place import locate
from mesh.services.delivery.progress import DeliveryProgress
from mesh.services.delivery.record import DeliveryRecord, PackageOrder
from mesh.wire.jobs import EditName
from tests.services.test_delivery_extras import PassDesk, shown
from tests.support.desk import Desk
from tests.support.file_server import SECOND, YEAR, FileServer
from tests.week.painter import png_of

VOLUMES = {
    "local": {},
    "clock ahead": {"lead": YEAR},
    "clock behind": {"lead": -YEAR},
    "exFAT": {"tick_ns": 2 * SECOND, "change_times": False},
    "no change times": {"lead": -3600, "change_times": False},
}


@pytest.fixture
def server(request, tmp_path, monkeypatch):
    return FileServer(monkeypatch, tmp_path / "out", **VOLUMES[getattr(request, "param", "local")])


on_every_volume = pytest.mark.parametrize("server", VOLUMES, indirect=True)


@pytest.fixture
def desk(tmp_path, server):
    return Desk(tmp_path, "desk")


def back_up(desk: Desk) -> Path:
    return shutil.copytree(desk.home.parent, desk.out.with_name("backup"))


def restore(desk: Desk, backup: Path) -> None:
    shutil.rmtree(desk.home.parent)
    shutil.copytree(backup, desk.home.parent)
    desk.restart()


def held_job(desk: Desk, server: FileServer, frames: int = 1):
    """Its first frame is held."""
    job = desk.submit(frames, desk.destination(overwrite=True))
    server.write(desk.out / "1.png", b"newer")
    desk.restart()
    desk.render(*[b"a"] * frames)
    desk.wait()
    assert desk.state(job) == ("held", frames - 1)
    return job


def damage(file: Path, old: str, new: str) -> None:
    text = file.read_text()
    assert old in text
    file.write_text(text.replace(old, new))


def collect(desk: Desk, job, **flags) -> None:
    desk.call(desk.deliveries.deliver, job, desk.destination(**flags))
    desk.wait()


@on_every_volume
def test_frames_of_a_job_that_the_backup_does_not_know_are_held(desk, server):
    old = desk.submit(2, desk.destination(overwrite=True), "old")
    backup = back_up(desk)
    server.wait()
    lost = Desk(desk.out.parent, "desk")
    lost.submit(1, lost.destination(overwrite=True), "new")
    lost.render(b"n")
    lost.wait()
    server.wait()

    restore(desk, backup)
    desk.render(b"a", b"b")
    desk.wait()

    assert (desk.files(), desk.state(old)) == ({"1.png": b"n", "2.png": b"b"}, ("held", 1))
    assert desk.problem(old).startswith(f"{desk.out / '1.png'} was written while this node was off")
    assert f"`mesh collect {short(old)} --deliver --overwrite`" in desk.problem(old)

    collect(desk, old, overwrite=True)
    assert (desk.files(), desk.state(old)) == ({"1.png": b"a", "2.png": b"b"}, ("delivered", 2))


@on_every_volume
@pytest.mark.parametrize("has_digests", [True, False])
def test_an_ordinary_job_replaces_what_was_there_after_a_crash(desk, server, monkeypatch, has_digests):
    monkeypatch.setattr(baselines, "_MAX_READ_BYTES", has_digests << 20)
    server.write(desk.out / "1.png", b"old")
    server.write(desk.out / "2.png", b"from the future", server.now_ns + YEAR * SECOND)
    job = desk.submit(3, desk.destination(overwrite=True))
    server.change_permissions(desk.out / "1.png")
    desk.restart()
    server.write(desk.out / "3.png", b"saved while the node is on")

    desk.render(b"a", b"b", b"c")
    desk.wait()

    assert (set(desk.files().values()), desk.state(job)) == ({b"a", b"b", b"c"}, ("delivered", 3))


@pytest.mark.parametrize("server", ["local", "clock ahead", "clock behind"], indirect=True)
def test_a_file_from_an_earlier_run_is_replaced_but_one_from_between_two_runs_is_not(desk, server):
    job = desk.submit(2, desk.destination(overwrite=True))
    server.write(desk.out / "1.png", b"on", server.now_ns + YEAR * SECOND)
    desk.stop()
    server.write(desk.out / "2.png", b"off")
    for _ in range(2):
        desk.restart()
        server.wait()
        desk.stop()
    desk.restart()

    desk.render(b"a", b"b")
    desk.wait()

    assert (desk.files(), desk.state(job)) == ({"1.png": b"a", "2.png": b"off"}, ("held", 1))


@on_every_volume
@pytest.mark.parametrize("made", ["as the old file", "while the node was on"])
def test_a_copy_is_held_although_it_has_kept_an_earlier_time(desk, server, made):
    file = desk.out / "1.png"
    server.write(file, b"old")
    job = desk.submit(1, desk.destination(overwrite=True))
    server.wait()
    modified_ns = file.stat().st_mtime_ns if made == "as the old file" else server.now_ns
    server.wait()
    desk.stop()
    server.write(file, b"new", modified_ns)
    desk.restart()

    desk.render(b"a")
    desk.wait()

    assert (desk.files(), desk.state(job)) == ({"1.png": b"new"}, ("held", 0))


@pytest.mark.parametrize("lead", [-YEAR, -180, 180, YEAR])
@pytest.mark.parametrize("is_corrected", [True, False])
def test_a_server_whose_clock_is_set_while_the_node_is_off_hides_nothing(desk, server, lead, is_corrected):
    job = desk.submit(1, desk.destination(overwrite=True))
    desk.stop()
    server.lead = lead
    server.write(desk.out / "1.png", b"new")
    server.lead = 0 if is_corrected else lead
    desk.restart()

    desk.render(b"a")
    desk.wait()

    assert (desk.files(), desk.state(job)) == ({"1.png": b"new"}, ("held", 0))


@pytest.mark.parametrize("server", ["local", "clock behind"], indirect=True)
def test_a_crash_loses_only_the_time_since_the_node_last_had_work(desk, server):
    job = desk.submit(3, desk.destination(overwrite=True))
    server.write(desk.out / "2.png", b"on")
    desk.render(b"a")
    desk.wait()
    server.write(desk.out / "3.png", b"unknown")
    desk.restart()

    desk.render(b"b", b"c")
    desk.wait()

    assert (desk.files(), desk.state(job)) == (
        {"1.png": b"a", "2.png": b"b", "3.png": b"unknown"},
        ("held", 2),
    )


def test_a_clock_that_is_set_later_does_not_move_a_file_into_an_earlier_run(desk, server):
    job = desk.submit(1, desk.destination(overwrite=True))
    server.wait(600)
    desk.stop()
    server.write(desk.out / "1.png", b"new")
    server.lead = 300
    desk.restart()

    desk.render(b"a")
    desk.wait()

    assert (desk.files(), desk.state(job)) == ({"1.png": b"new"}, ("held", 0))


def test_a_clock_that_is_set_back_does_not_make_an_extra_file_older_than_the_request(tmp_path, server):
    desk = PassDesk(tmp_path)
    job = desk.shot("v1", overwrite=True)
    server.lead = -YEAR
    server.write(desk.mask, png_of([9] * 5))
    desk.restart()

    desk.finish()

    assert (shown(desk.mask), desk.state(job)) == (9, ("held", 0))


def test_a_resubmission_is_no_new_request(desk, server):
    server.local_ns = 500 * SECOND + 1  # the desk submits at 1001, when the file is older than both jobs
    old = desk.submit(1, desk.destination(overwrite=True), "old")
    server.write(desk.out / "1.png", b"newer")
    desk.restart()

    new = desk.submit(1, None, "new")
    server.wait(600)
    desk.call(desk.deliveries.inherit, new, old)
    desk.bench.tell(DeleteJob(old))
    desk.bench.wait(60)
    desk.render(b"a")
    desk.wait()

    assert (desk.files(), desk.state(new)) == ({"1.png": b"newer"}, ("held", 0))


def test_new_permissions_do_not_hide_when_a_file_was_written(desk, server):
    job = desk.submit(1, desk.destination(overwrite=True))
    server.write(desk.out / "1.png", b"new")
    desk.restart()
    server.change_permissions(desk.out / "1.png")

    desk.render(b"a")
    desk.wait()

    assert desk.state(job) == ("held", 0)


def test_a_hold_outlasts_restarts_a_request_for_missing_frames_and_new_times(desk, server):
    job = held_job(desk, server)

    desk.stop()
    desk.restart()
    collect(desk, job)
    server.write(desk.out / "1.png", b"newer")
    desk.wait(60)

    assert (desk.files(), desk.state(job)) == ({"1.png": b"newer"}, ("held", 0))


def test_a_held_frame_is_fetched_again_only_if_its_file_changes(desk, server):
    job = held_job(desk, server)
    server.wait()
    desk.wait(60)
    assert len(desk.writer.written) == 1

    (desk.out / "1.png").unlink()
    server.wait()
    desk.wait(60)

    assert (desk.files(), desk.state(job)) == ({"1.png": b"a"}, ("delivered", 1))


def test_the_user_can_keep_the_held_files(desk, server):
    job = held_job(desk, server, 2)
    assert "--deliver --skip-existing`" in desk.problem(job)

    collect(desk, job, skip_existing=True)

    assert (desk.files(), desk.state(job)) == ({"1.png": b"newer", "2.png": b"a"}, ("delivered", 2))


def test_a_file_that_the_user_has_kept_is_not_held_again_with_a_later_frame(desk, server):
    job = desk.submit(2, desk.destination(overwrite=True))
    for name in ("1.png", "2.png"):
        server.write(desk.out / name, b"newer")
    desk.restart()
    desk.render(b"a")
    desk.wait()
    collect(desk, job, skip_existing=True)

    desk.render(b"b")
    desk.wait(60)

    assert desk.state(job) == ("held", 1)
    assert desk.problem(job).startswith(f"{desk.out / '2.png'} was written")


def test_replacing_some_frames_releases_no_others(desk, server):
    job = desk.submit(2, desk.destination(overwrite=True))
    for name in ("1.png", "2.png"):
        server.write(desk.out / name, b"newer")
    desk.restart()

    collect(desk, job, overwrite=True, frames="2")
    desk.render(b"a", b"b")
    desk.wait()

    assert (desk.files(), desk.state(job)) == ({"1.png": b"newer", "2.png": b"b"}, ("held", 1))


def test_the_offered_command_leaves_out_the_frames_that_another_job_owns(desk, server):
    job = held_job(desk, server, 2)
    desk.submit(2, desk.destination(overwrite=True, frames="2"), "other")
    desk.wait(60)

    assert re.findall(r"--frames (\S+) --overwrite", desk.problem(job)) == ["1"]


def test_the_offered_command_replaces_only_the_files_that_the_message_names(desk, server):
    job = desk.submit(2, desk.destination(overwrite=True))
    for name in ("1.png", "2.png"):
        server.write(desk.out / name, b"newer")
    desk.restart()
    desk.render(b"a")
    desk.wait()

    (frames,) = re.findall(r"--deliver (?:--frames (\S+) )?--overwrite", desk.problem(job))
    collect(desk, job, overwrite=True, frames=frames)
    desk.render(b"b")
    desk.wait()

    assert (desk.files(), desk.state(job)) == ({"1.png": b"a", "2.png": b"newer"}, ("held", 1))


def test_a_file_that_matches_the_result_or_a_receipt_is_no_obstacle(desk, server):
    desk.submit(1, desk.destination(), "first")
    desk.render(b"1")
    desk.wait()
    server.write(desk.out / "1.png", b"retouched")
    job = desk.submit(2, desk.destination(overwrite=True), "second")
    server.write(desk.out / "1.png", b"1")
    server.write(desk.out / "2.png", b"b")
    desk.restart()

    desk.render(b"a", b"b")
    desk.wait()

    assert (desk.files(), desk.state(job)) == ({"1.png": b"a", "2.png": b"b"}, ("delivered", 2))


@on_every_volume
def test_a_rerender_of_a_finished_job_is_held_with_its_other_lost_frames(desk, server):
    job = desk.submit(3, desk.destination())
    desk.render(b"a", b"b", b"c")
    desk.wait()
    for name in ("1.png", "2.png"):
        server.write(desk.out / name, b"newer")
    desk.restart()

    desk.bench.tell(RerenderFrames(job, "2"))
    desk.bench.wait(5.0)
    desk.render(b"B")
    desk.wait()
    desk.wait(5.0)
    assert ("frames 1-2" in desk.problem(job), desk.state(job)) == (True, ("held", 1))

    collect(desk, job, overwrite=True)
    assert desk.files() == {"1.png": b"a", "2.png": b"B", "3.png": b"c"}


def half_written_job(desk: Desk, **flags):
    job = desk.submit(2, desk.destination(**flags))
    desk.render(b"a")
    desk.wait()
    return job


@on_every_volume
@pytest.mark.parametrize("flag", ["overwrite", "skip_existing"])
def test_an_unfinished_job_holds_a_written_frame_that_was_replaced(desk, server, flag):
    job = half_written_job(desk)
    server.write(desk.out / "1.png", b"newer")
    desk.restart()

    desk.render(b"b")
    desk.wait()
    assert (desk.files(), desk.state(job)) == ({"1.png": b"newer", "2.png": b"b"}, ("held", 1))

    collect(desk, job, **{flag: True})
    desk.restart()
    desk.wait()
    expected = b"a" if flag == "overwrite" else b"newer"
    assert (desk.files()["1.png"], desk.state(job)) == (expected, ("delivered", 2))


def test_written_frames_are_checked_if_the_backup_has_only_the_last_step_left(desk, server, monkeypatch):
    job = half_written_job(desk)
    desk.render(b"b")
    with monkeypatch.context() as patch:
        patch.setattr(DeliveryProgress, "is_unverified", lambda _self: False)
        desk.wait()
    server.write(desk.out / "1.png", b"newer")

    desk.restart()
    desk.wait()

    assert (desk.files()["1.png"], desk.state(job)) == (b"newer", ("held", 1))


def test_replacing_a_file_in_the_way_leaves_no_mix_of_two_versions(desk, server):
    job = half_written_job(desk)
    for name in ("1.png", "2.png"):
        server.write(desk.out / name, b"newer")
    desk.restart()
    desk.render(b"b")
    desk.wait()

    collect(desk, job, overwrite=True)

    assert (desk.files(), desk.state(job)) == ({"1.png": b"a", "2.png": b"b"}, ("delivered", 2))


def test_an_unfinished_update_does_not_count_a_written_frame_that_was_replaced(desk, server):
    job = half_written_job(desk, update=True)
    server.write(desk.out / "1.png", b"newer")
    desk.restart()

    desk.render(b"b")
    desk.wait()

    assert (desk.files()["1.png"], desk.state(job)) == (b"newer", ("partial", 1))
    assert desk.problem(job).startswith("--update has kept the files of frame 1")


@on_every_volume
def test_a_frame_that_was_retouched_while_the_node_was_on_stays_delivered(desk, server):
    job = half_written_job(desk, overwrite=True)
    server.write(desk.out / "1.png", b"retouched")
    desk.stop()
    desk.restart()

    desk.render(b"b")
    desk.wait()

    assert (desk.files()["1.png"], desk.state(job)) == (b"retouched", ("delivered", 2))


def test_neither_a_cancellation_nor_a_rerender_holds_other_frames(desk, server):
    finished = desk.submit(2, desk.destination(output=str(desk.out / "done.#.png")), "finished")
    desk.render(b"a", b"b")
    cancelled = half_written_job(desk)
    for name in ("1.png", "done.1.png"):
        server.write(desk.out / name, b"retouched")
    desk.restart()

    desk.bench.tell(EditJobRegister(cancelled, EditName.CANCELLED, number=1))
    desk.bench.tell(RerenderFrames(finished, "2"))
    desk.bench.wait(5.0)
    desk.render(b"B")
    desk.wait()

    assert (desk.state(finished), desk.state(cancelled)) == (("delivered", 2), ("partial", 1))


@on_every_volume
def test_a_restart_reads_no_written_frame_although_its_receipt_has_no_mark(desk, server, monkeypatch):
    """Such receipts are those of frames that rendering nodes have written to a shared volume."""
    monkeypatch.setattr(receipts, "mark_at", lambda _path: "")
    job = half_written_job(desk, overwrite=True)
    (desk.out / "1.png").stat()  # the server gives a file its times when it first sees it
    desk.home.with_name("uptime.json").unlink()
    server.wait()
    desk.restart()
    read: list[str] = []
    monkeypatch.setattr(digests, "read_digest", lambda path: read.append(path) or "")

    desk.render(b"b")
    desk.wait()

    assert (read, desk.state(job)) == ([], ("delivered", 2))


@on_every_volume
@pytest.mark.parametrize("is_newer", [True, False])
def test_an_extra_file_whose_name_is_unknown_until_it_is_rendered(tmp_path, server, is_newer):
    desk = PassDesk(tmp_path)
    server.write(desk.mask, png_of([8] * 5))
    job = desk.shot("v1", overwrite=True)
    if is_newer:
        server.write(desk.mask, png_of([9] * 5))
    server.wait()
    desk.restart()

    desk.finish()

    expected = (9, False, ("held", 0)) if is_newer else (1, True, ("delivered", 1))
    assert (shown(desk.mask), (desk.out / "v1.1.png").exists(), desk.state(job)) == expected


def test_an_extra_file_that_the_plan_names_needs_no_times(tmp_path, monkeypatch):
    server = FileServer(monkeypatch, tmp_path / "out", **VOLUMES["exFAT"])
    desk = PassDesk(tmp_path)
    job = desk.shot("v1", overwrite=True, beside=("passes/mask#.png",))
    server.write(desk.mask, png_of([9] * 5), server.now_ns - YEAR * SECOND)
    desk.restart()

    desk.finish()

    assert (shown(desk.mask), desk.state(job)) == (9, ("held", 0))


@on_every_volume
def test_a_job_of_an_earlier_release_is_judged_by_the_time_of_its_submission(desk, server):
    server.local_ns = 800 * SECOND + 1  # the desk submits at 1001
    server.write(desk.out / "1.png", b"older")
    server.wait(81)
    job = desk.submit(2, desk.destination(overwrite=True))
    shutil.rmtree(desk.home.with_name("baselines"))
    server.write(desk.out / "2.png", b"newer")
    desk.restart()

    desk.render(b"a", b"b")
    desk.wait()

    assert (desk.files(), desk.state(job)) == ({"1.png": b"a", "2.png": b"newer"}, ("held", 1))


@pytest.mark.parametrize("is_newer", [True, False])
def test_a_package_is_held_like_a_frame(tmp_path, server, is_newer):
    async def write_package(record, _report):
        written.append(record.job)
        return True

    desk, written, package = Desk(tmp_path, write_package=write_package), [], tmp_path / "out" / "film"
    server.write(package / "ASSETMAP.xml", b"older")
    job, destination = desk.submit(1, None), Destination(str(package), overwrite=True)
    place = replace(locate(Destination(f"{desk.out}/"), "", 1, ()), stem="film", extensions=("",))
    order = PackageOrder(ShotPackageRequest((f"imf={package}", "title=Film", "overwrite=true")))
    desk.call(desk.deliveries.deliver_package, DeliveryRecord(job, destination, place, package=order))
    if is_newer:
        server.write(package / "ASSETMAP.xml", b"newer")
    desk.restart()

    desk.render(b"a")
    desk.wait()

    if is_newer:
        assert (written, desk.state(job)) == ([], ("held", 0))
        assert f"`mesh collect {short(job)} --deliver --overwrite`" in desk.problem(job)
        collect(desk, job, overwrite=True)
    assert written == [job]


def test_neither_a_restart_nor_a_baseline_looks_at_files_that_are_not_due(desk, server):
    desk.submit(1, desk.destination(output=str(desk.out / "done.#.png")), "done")
    desk.render(b"d")
    desk.wait()
    server.write(desk.out / "other.1.png", b"other")
    server.looked_at.clear()

    desk.submit(1, desk.destination(overwrite=True))
    assert {Path(path).name for path in server.looked_at if path.endswith("1.png")} == {"1.png"}

    server.looked_at.clear()
    desk.stop()
    desk.restart()
    assert not server.looked_at


def test_a_deleted_job_leaves_no_baseline(desk, server):
    job = held_job(desk, server)

    desk.bench.tell(DeleteJob(job))
    desk.bench.wait(60)
    desk.wait()

    assert not list(desk.home.with_name("baselines").iterdir())


def test_a_lost_delivery_leaves_no_baseline(desk, server):
    lost, kept = (desk.submit(1, desk.destination(overwrite=True), name) for name in ("lost", "kept"))
    (desk.home / f"{lost.hex()}.json").write_text("damaged")

    desk.restart()

    assert [file.stem for file in desk.home.with_name("baselines").iterdir()] == [kept.hex()]


def test_a_damaged_baseline_counts_as_missing(desk, server):
    job = desk.submit(2, desk.destination(overwrite=True))
    (file,) = desk.home.with_name("baselines").iterdir()
    damage(file, '"1-2"', '"1/2"')
    desk.restart()

    desk.render(b"a", b"b")
    desk.wait()

    assert desk.state(job) == ("delivered", 2)


def test_a_damaged_record_of_the_runs_hides_no_file(desk, server):
    job = desk.submit(1, desk.destination(overwrite=True))
    desk.stop()
    file, end_ns = desk.home.with_name("uptime.json"), server.local_ns
    damage(file, f'"end_ns": {end_ns}', f'"end_ns": {end_ns + 100 * SECOND}')
    server.write(desk.out / "1.png", b"newer")
    desk.restart()

    desk.render(b"a")
    desk.wait()

    assert (desk.files(), desk.state(job)) == ({"1.png": b"newer"}, ("held", 0))
