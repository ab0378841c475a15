"""The submitter's node writes a job's frames to its destination, whatever happens to the machine, the disk or the job."""

from __future__ import annotations

import errno
import os
import shutil
from pathlib import Path

import pytest
import trio

from mesh.api.bodies.delivery import WrittenFrames
from mesh.api.bodies.exports import ShotPackageRequest
from mesh.config.paths import Paths
from mesh.jobs.results.digests import mark_at
from mesh.jobs.results.outputs import BadOutput, OutputExists
from mesh.jobs.results.ownership import DestinationBusy
from mesh.jobs.results.recipes import Input, JobRecipe, Records
from mesh.model.delivery import Destination
from mesh.model.ids import short
from mesh.sched.events import DeleteJob, EditJobRegister, RerenderFrames
from mesh.services.delivery.place import BadDestination, locate
from mesh.services.delivery.record import DeliveryRecord, PackageOrder
from mesh.services.delivery.service import NotSubmittedHere
from mesh.wire.effects import Send
from mesh.wire.jobs import EditName
from mesh.wire.messages import encode
from tests.support.desk import Desk
from tests.support.file_server import FileServer
from tests.support.sched_bench import A
from tools.sim.farm import manifest


@pytest.fixture
def desk(tmp_path: Path) -> Desk:
    return Desk(tmp_path)


def test_frames_are_written_as_they_come_and_across_a_restart(desk: Desk) -> None:
    job = desk.submit(3, desk.destination())
    assert desk.state(job) == ("pending", 0)
    desk.render(b"a")
    desk.wait(10)
    assert (desk.files(), desk.state(job)) == ({"1.png": b"a"}, ("pending", 1))

    desk.restart()
    desk.render(b"b", b"c")
    desk.wait()

    assert desk.files() == {"1.png": b"a", "2.png": b"b", "3.png": b"c"}
    assert [request.frame for request in desk.writer.written] == [1, 2, 3]
    assert desk.state(job) == ("delivered", 3)
    assert [one.frame for one in desk.deliveries.detail(job, 0).recent] == [2, 3]


def test_a_power_cut_while_a_frame_is_written_leaves_nothing_in_the_way(desk: Desk, monkeypatch) -> None:
    job = desk.submit(1, desk.destination())
    desk.render(b"a")
    write, at_the_cut = desk.writer.write, desk.home.with_name("at the cut")
    monkeypatch.setattr(
        desk.writer, "write", lambda one: shutil.copytree(desk.home, at_the_cut) and write(one)
    )
    desk.wait()
    monkeypatch.undo()
    (desk.out / f".mesh-{short(job)}").mkdir()
    shutil.rmtree(desk.home.with_name("owners"))  # the file has no receipt yet

    desk.home = at_the_cut
    desk.restart()
    desk.wait()

    assert (desk.files(), desk.state(job)) == ({"1.png": b"a"}, ("delivered", 1))


def test_other_nodes_learn_of_the_delivery_but_not_of_the_place(desk: Desk) -> None:
    job = desk.submit(1, desk.destination())
    desk.render(b"a")
    desk.bench.peer(A)
    desk.wait()

    said = b"".join(encode(one.message) for one in desk.bench.effects if isinstance(one, Send))
    assert b"delivered" in said
    assert bytes(desk.out.parent) not in said
    assert desk.views.manifest(job).features == 0


def test_a_full_disk_holds_the_delivery_until_there_is_room(desk: Desk) -> None:
    job = desk.submit(1, desk.destination())
    desk.render(b"a")
    desk.writer.error = OSError(errno.ENOSPC, "No space left on device")
    for _ in range(8):
        desk.wait(15)
    assert desk.state(job) == ("held", 0)
    assert desk.problem(job).startswith(f"The disk of {desk.out} is full. This node keeps trying")
    assert len(desk.warnings) == 1

    desk.writer.error = None
    desk.wait(15)

    assert (desk.files(), desk.state(job), desk.problem(job)) == ({"1.png": b"a"}, ("delivered", 1), "")


def test_nothing_is_written_below_an_empty_mount_point(desk: Desk, monkeypatch) -> None:
    mounts = {"/", str(desk.out.parent)}
    monkeypatch.setattr(os.path, "ismount", lambda path: str(path) in mounts)
    job = desk.submit(1, desk.destination())
    mounts.remove(str(desk.out.parent))
    desk.render(b"a")
    desk.wait()
    assert f"{desk.out.parent} is not mounted" in desk.problem(job)
    assert not desk.out.exists()

    mounts.add(str(desk.out.parent))
    desk.wait(15)

    assert desk.files() == {"1.png": b"a"}


def test_frames_deleted_midway_come_again_and_those_deleted_afterwards_only_on_request(desk: Desk) -> None:
    job = desk.submit(2, desk.destination())
    desk.render(b"a")
    desk.wait()
    shutil.rmtree(desk.out)
    desk.render(b"b")
    desk.wait()
    assert (desk.files(), desk.state(job)) == ({"1.png": b"a", "2.png": b"b"}, ("delivered", 2))

    shutil.rmtree(desk.out)
    desk.restart()
    desk.wait(60)
    assert not desk.out.exists()

    desk.call(desk.deliveries.deliver, job, desk.destination(frames="2"))
    desk.wait()
    assert (desk.files(), desk.state(job)) == ({"2.png": b"b"}, ("delivered", 2))


@pytest.mark.parametrize(("choice", "content"), [("skip_existing", b"painted"), ("overwrite", b"a")])
def test_a_file_that_appeared_after_the_submission_waits_for_a_decision(desk: Desk, choice, content) -> None:
    job = desk.submit(2, desk.destination())
    desk.out.mkdir()
    (desk.out / "1.png").write_bytes(b"painted")
    desk.render(b"a", b"b")
    desk.wait()
    assert (desk.files(), desk.state(job)[0]) == ({"1.png": b"painted", "2.png": b"b"}, "held")
    assert f"mesh collect {short(job)} --deliver --{choice.replace('_', '-')}" in desk.problem(job)

    desk.call(desk.deliveries.deliver, job, desk.destination(**{choice: True}))
    desk.wait()

    assert (desk.files(), desk.state(job)) == ({"1.png": content, "2.png": b"b"}, ("delivered", 2))


def test_the_newer_of_two_jobs_gets_the_files_if_it_may_overwrite(desk: Desk) -> None:
    old = desk.submit(2, desk.destination(), "old")
    desk.bench.tell(EditJobRegister(old, EditName.PAUSED, number=1))
    desk.render(b"a")
    with pytest.raises(DestinationBusy, match=r"old .* is still going to write frame 1 "):
        desk.submit(1, desk.destination(), "refused")

    new = desk.submit(1, desk.destination(overwrite=True), "new")
    desk.render(b"n")
    desk.wait()
    desk.restart()
    desk.bench.tell(EditJobRegister(old, EditName.PAUSED, number=0))
    desk.render(b"b")
    desk.wait()

    assert desk.files() == {"1.png": b"n", "2.png": b"b"}
    assert (desk.state(old), desk.state(new)) == (("replaced", 1), ("delivered", 1))
    assert desk.deliveries.detail(new, 0).displaced == (old.hex(),)


def test_a_job_is_displaced_even_if_it_reads_the_new_claim_first(desk: Desk, monkeypatch) -> None:
    old = desk.submit(1, desk.destination(), "old")
    install = desk.deliveries._install

    async def after_the_rivals_turn(deliverer) -> None:
        await desk.deliveries._deliverers[old].check_owners()
        await install(deliverer)

    monkeypatch.setattr(desk.deliveries, "_install", after_the_rivals_turn)
    new = desk.submit(1, desk.destination(overwrite=True), "new")

    assert desk.deliveries.detail(new, 0).displaced == (old.hex(),)


def test_frames_beyond_a_limit_are_delivered_once_it_is_lifted(desk: Desk) -> None:
    job = desk.submit(2, desk.destination())
    desk.bench.tell(EditJobRegister(job, EditName.LIMIT, words=("1",)))
    desk.render(b"a")
    desk.wait(10)
    assert desk.state(job) == ("pending", 1)

    desk.bench.tell(EditJobRegister(job, EditName.LIMIT))
    desk.render(b"b")
    desk.wait()

    assert desk.state(job) == ("delivered", 2)


def test_a_rerendered_frame_replaces_its_file_even_if_the_pixels_are_the_same(
    tmp_path: Path, monkeypatch
) -> None:
    server, desk = FileServer(monkeypatch, tmp_path / "out"), Desk(tmp_path)
    job = desk.submit(2, desk.destination(skip_existing=True))
    desk.render(b"a", b"b")
    desk.wait()
    for name in ("1.png", "2.png"):
        server.write(desk.out / name, b"painted")
    desk.stop()

    desk.bench.tell(RerenderFrames(job, "2"))
    assert desk.state(job) == ("pending", 1), "other nodes know this even while the submitter is off"
    desk.bench.wait(5.0)
    desk.render(b"b")
    desk.restart()
    desk.wait()

    assert (desk.files(), desk.state(job)) == ({"1.png": b"painted", "2.png": b"b"}, ("delivered", 2))


def test_a_successor_replaces_the_files_of_the_job_that_it_succeeds(desk: Desk) -> None:
    old = desk.submit(2, desk.destination(), "old")
    desk.render(b"a")
    desk.wait()
    desk.bench.tell(EditJobRegister(old, EditName.CANCELLED, number=1))
    desk.wait()
    assert desk.state(old) == ("partial", 1)

    new = desk.submit(2, None, "new")
    desk.call(desk.deliveries.inherit, new, old)
    desk.render(b"x", b"y")
    desk.wait()

    assert (desk.files(), desk.state(new)) == ({"1.png": b"x", "2.png": b"y"}, ("delivered", 2))


def test_a_second_successor_replaces_the_frames_of_the_first(desk: Desk) -> None:
    old = desk.submit(2, desk.destination(), "old")
    desk.render(b"a", b"b")
    desk.wait()
    first = desk.submit(2, None, "first")
    desk.call(desk.deliveries.inherit, first, old)
    desk.render(b"f")
    desk.bench.tell(EditJobRegister(first, EditName.CANCELLED, number=1))
    desk.wait()

    second = desk.submit(2, None, "second")
    desk.call(desk.deliveries.inherit, second, old)
    desk.render(b"x", b"y")
    desk.wait()

    assert desk.files() == {"1.png": b"x", "2.png": b"y"}


def test_frames_that_a_command_wrote_count_and_the_node_writes_none_itself(desk: Desk) -> None:
    job = desk.submit(2, desk.destination(deliver=False))
    desk.render(b"a")
    desk.wait()
    assert (desk.state(job), desk.out.exists()) == (("none", 0), False)

    desk.call(desk.deliveries.note_written, job, WrittenFrames(desk.destination(), "1-2"))
    assert desk.state(job) == ("partial", 1), "frame 2 is not rendered, so its file is another job's"
    desk.render(b"b")
    desk.call(desk.deliveries.note_written, job, WrittenFrames(desk.destination(), "1-2"))
    desk.wait()

    assert (desk.state(job), desk.writer.written) == (("delivered", 2), [])


def test_a_copy_elsewhere_does_not_move_or_end_a_delivery(desk: Desk) -> None:
    job = desk.submit(1, desk.destination())
    desk.render(b"a")
    desk.call(desk.deliveries.note_written, job, WrittenFrames(Destination(str(desk.out / "copy")), "1"))
    desk.wait()
    assert desk.files() == {"1.png": b"a"}


def test_a_copy_elsewhere_does_not_move_a_destination_whose_frame_is_rendered_again(desk: Desk) -> None:
    job = desk.submit(1, desk.destination(deliver=False))
    desk.render(b"a")
    desk.call(desk.deliveries.note_written, job, WrittenFrames(desk.destination(), "1"))
    desk.bench.tell(RerenderFrames(job, "1"))
    desk.bench.wait(5.0)
    desk.wait()

    desk.render(b"b")
    desk.call(desk.deliveries.note_written, job, WrittenFrames(Destination(str(desk.out / "copy")), "1"))
    desk.wait()

    assert desk.files() == {"1.png": b"b"}


def test_a_deleted_job_leaves_its_files_and_no_record(desk: Desk) -> None:
    job = desk.submit(2, desk.destination())
    desk.render(b"a")
    desk.wait()
    desk.bench.tell(DeleteJob(job))
    desk.bench.wait(1.0)
    desk.wait()
    assert (desk.files(), desk.files(desk.home)) == ({"1.png": b"a"}, {})


def test_a_damaged_record_is_reported(desk: Desk) -> None:
    desk.submit(1, desk.destination())
    (file,) = desk.home.iterdir()
    file.write_bytes(file.read_bytes().replace(b"out", b"put"))
    desk.restart()
    assert desk.warnings[0].startswith("the destination of a job is lost")


@pytest.mark.parametrize(
    ("changes", "error"),
    [
        ({"output": "relative"}, BadOutput),
        ({"output": "/a\0b"}, BadOutput),
        ({"formats": ("gif",)}, BadDestination),
        ({"overwrite": True, "skip_existing": True}, BadDestination),
        ({}, OutputExists),
    ],
)
def test_a_bad_destination_is_refused_before_there_is_a_job(desk: Desk, changes, error) -> None:
    desk.out.mkdir()
    (desk.out / "1.png").write_bytes(b"painted")
    with pytest.raises(error):
        desk.submit(1, desk.destination(**changes))
    assert desk.views.jobs() == ()


def test_a_job_of_another_machine_gets_no_destination_here(desk: Desk) -> None:
    desk.bench.peer(A)
    job = desk.bench.offered(manifest(frames=1), by=A)
    with pytest.raises(NotSubmittedHere):
        desk.call(desk.deliveries.deliver, job, desk.destination())
    desk.call(desk.deliveries.note_written, job, WrittenFrames(desk.destination(), ""))
    assert desk.deliveries.detail(job, 0).destination is None


def test_deleting_a_job_stops_the_writing_of_its_package(tmp_path: Path) -> None:
    async def write_package(_record, _report) -> bool:
        desk.bench.tell(DeleteJob(job))
        desk.bench.wait(60)
        async with trio.open_nursery() as nursery:
            desk.deliveries.dispatch(nursery)
        await trio.lowlevel.checkpoint()
        written.append(job)
        return True

    desk, written = Desk(tmp_path, write_package=write_package), []
    job, destination = desk.submit(1, None), desk.destination(overwrite=True)
    order = PackageOrder(ShotPackageRequest("imf", str(desk.out)))
    record = DeliveryRecord(job, destination, locate(destination, "shot", 1, ()), package=order)
    desk.call(desk.deliveries.deliver_package, record)
    desk.render(b"a")
    desk.wait()

    assert (desk.views.manifest(job), written) == (None, [])


def test_inputs_that_were_not_read_before_a_restart_are_read_after_it(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("mesh.jobs.results.digests.is_settled", lambda _: True)
    desk, cache = Desk(tmp_path), tmp_path / "cache.abc"
    job, paths = desk.submit(1, desk.destination()), Paths(desk.home.parent, desk.home.parent)
    cache.write_bytes(b"large")
    Records(paths).save(
        job.hex(), JobRecipe("shot", inputs=(Input("cache", str(cache), mark_at(str(cache))),))
    )

    desk.restart()
    desk.wait()

    assert Records(paths).recipe(job.hex()).inputs[0].digest
