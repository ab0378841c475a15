"""The node's deliveries keep to the owners of their files, whichever machine or command the other job comes from."""

from __future__ import annotations

import json
import os
import sys
import threading
from pathlib import Path

import pytest
import trio

from mesh.api.bodies.delivery import WrittenFrames
from mesh.config.delivery import DeliveryConfig
from mesh.config.paths import Paths
from mesh.config.volumes import Volume
from mesh.engines.protocol import Existing
from mesh.jobs.results.outputs import OutputPattern
from mesh.jobs.results.ownership import SHARED_RECORD, Owners
from mesh.jobs.results.recipes import JobRecipe, Records
from mesh.model.delivery import DeliveryState
from mesh.model.ids import JobId, short
from mesh.sched.events import DeleteJob, EditJobRegister, RerenderFrames
from mesh.services.delivery.threads import DiskThreads
from mesh.system import locations
from mesh.wire.jobs import EditName
from tests.support.desk import Desk
from tests.support.sched_bench import A
from tests.support.statuses import job_status
from tools.sim.farm import manifest


@pytest.fixture
def desk(tmp_path: Path) -> Desk:
    return Desk(tmp_path)


def on_share(folder: Path, machine: str) -> Desk:
    return Desk(folder, machine, volumes=(Volume("share", **{locations.SYSTEM: (folder.as_posix(),)}),))


def collect_another_job(desk: Desk, *frames: int) -> None:
    """What `mesh collect --overwrite` does on this machine, for a job of any machine."""
    pattern = OutputPattern(desk.out, "#", (".png",))
    Owners(desk.home.with_name("owners")).take("ab" * 32, pattern, frames, Existing.OVERWRITE)
    for frame in frames:
        pattern.files(frame)[0].write_bytes(b"new")


def cancel(desk: Desk, job: JobId) -> None:
    desk.bench.tell(EditJobRegister(job, EditName.CANCELLED, number=1))
    desk.wait()


def test_the_older_of_two_machines_does_not_replace_the_newer_frames(tmp_path: Path) -> None:
    ada, grace = on_share(tmp_path, "ada"), on_share(tmp_path, "grace")
    ada.bench.wait(3600.0)  # its clock is ahead
    old = ada.submit(2, ada.destination(overwrite=True), "old")
    new = grace.submit(1, grace.destination(overwrite=True), "new")
    grace.render(b"n")
    grace.wait()

    ada.render(b"a", b"b")
    ada.wait()

    assert ada.files() == {"1.png": b"n", "2.png": b"b"}
    assert (ada.state(old), grace.state(new)) == (("replaced", 1), ("delivered", 1))


def test_a_delivery_ends_when_its_remaining_frames_are_taken(desk: Desk) -> None:
    old = desk.submit(2, desk.destination(), "old")
    desk.render(b"a")
    desk.bench.tell(EditJobRegister(old, EditName.PAUSED, number=1))
    new = desk.submit(2, None, "new")
    desk.wait(30.0)

    desk.call(desk.deliveries.deliver, new, desk.destination(overwrite=True))
    desk.wait()

    assert desk.state(old) == ("replaced", 1)


def test_a_rerender_stays_out_of_a_sequence_that_was_collected_over_it_until_the_user_asks(
    desk: Desk,
) -> None:
    job = desk.submit(2, desk.destination())
    desk.render(b"a", b"b")
    desk.wait()
    collect_another_job(desk, 1, 2)

    desk.bench.tell(RerenderFrames(job, "2"))
    desk.bench.wait(5.0)
    desk.render(b"c")
    desk.wait()
    assert (desk.files(), desk.state(job)[0]) == ({"1.png": b"new", "2.png": b"new"}, "replaced")

    desk.call(desk.deliveries.deliver, job, desk.destination(overwrite=True))
    desk.wait()
    assert (desk.files(), desk.state(job)) == ({"1.png": b"a", "2.png": b"c"}, ("delivered", 2))


def test_skip_existing_does_not_count_another_job_s_files(desk: Desk, monkeypatch) -> None:
    monkeypatch.setattr("mesh.jobs.results.outputs.is_complete", Path.exists)
    job = desk.submit(1, desk.destination())
    desk.out.mkdir()
    collect_another_job(desk, 1)
    desk.render(b"a")

    desk.call(desk.deliveries.deliver, job, desk.destination(skip_existing=True))
    desk.wait()

    assert (desk.files(), desk.state(job)) == ({"1.png": b"new"}, ("replaced", 0))


def test_a_file_that_a_command_was_to_replace_and_kept_is_not_delivered(desk: Desk) -> None:
    job = desk.submit(2, None)
    desk.render(b"a", b"b")
    first = WrittenFrames(desk.destination(overwrite=True), "1", claimed=True)
    second = WrittenFrames(desk.destination(skip_existing=True), "1-2", kept="1-2", claimed=True)
    for report in (first, second):
        desk.call(desk.deliveries.note_written, job, report)
    assert desk.state(job) == ("partial", 1)


@pytest.mark.parametrize("end", [lambda job: EditJobRegister(job, EditName.CANCELLED, number=1), DeleteJob])
def test_a_job_that_ends_before_it_wrote_anything_gives_its_names_back(desk: Desk, end) -> None:
    old = desk.submit(1, desk.destination(), "old")
    rendering = desk.bench.render()
    new = desk.submit(1, desk.destination(overwrite=True), "new")
    assert desk.state(old) == ("replaced", 0)

    desk.bench.tell(end(new))
    desk.bench.wait(1.0)
    desk.bench.finish(rendering, b"a")
    desk.wait()

    assert (desk.files(), desk.state(old)) == ({"1.png": b"a"}, ("delivered", 1))


@pytest.mark.parametrize(("newer", "content"), [(False, b"s"), (True, b"new")])
def test_the_successor_of_a_cancelled_job_replaces_what_that_job_could(desk: Desk, newer, content) -> None:
    desk.submit(1, desk.destination(), "first")
    desk.render(b"a")
    desk.wait()
    second = desk.submit(1, desk.destination(overwrite=True), "second")
    cancel(desk, second)
    if newer:
        collect_another_job(desk, 1)

    successor = desk.submit(1, None, "successor")
    desk.call(desk.deliveries.inherit, successor, second)
    desk.render(b"s")
    desk.wait()

    assert desk.files() == {"1.png": content}


def test_a_successor_replaces_the_files_of_its_whole_chain(desk: Desk) -> None:
    old = desk.submit(2, desk.destination(), "v1")
    desk.render(b"a", b"b")
    desk.wait()
    for name, pixels in (("v2", [b"c"]), ("v3", [b"x", b"y", b"z"])):
        new = desk.submit(len(pixels), None, name)
        desk.call(desk.deliveries.inherit, new, old)
        desk.bench.tell(EditJobRegister(old, EditName.SUCCESSOR, words=(new.hex(),)))
        desk.render(*pixels)
        desk.wait()
        old = new
    assert (desk.files(), desk.state(new)) == (
        {"1.png": b"x", "2.png": b"y", "3.png": b"z"},
        ("delivered", 3),
    )


def test_frames_that_a_successor_adds_are_taken_over_with_its_flags(desk: Desk) -> None:
    old = desk.submit(1, desk.destination(overwrite=True), "v1")
    desk.render(b"a")
    desk.wait()
    collect_another_job(desk, 1, 2)
    new = desk.submit(2, None, "v2")
    desk.call(desk.deliveries.inherit, new, old)
    desk.render(b"x", b"y")
    desk.wait()
    assert desk.files() == {"1.png": b"new", "2.png": b"y"}


def test_frames_that_a_command_left_are_written_when_they_come_but_replace_nothing(desk: Desk) -> None:
    job = desk.submit(2, None)
    desk.call(
        desk.deliveries.note_written, job, WrittenFrames(desk.destination(), "", left="1-2", claimed=True)
    )
    desk.out.mkdir()
    (desk.out / "2.png").write_bytes(b"painted")
    desk.restart()
    desk.render(b"a", b"b")
    desk.wait()
    assert (desk.files(), desk.state(job)[0]) == ({"1.png": b"a", "2.png": b"painted"}, "held")


def test_the_destination_passes_to_a_successor_from_another_machine(desk: Desk) -> None:
    old = desk.submit(1, desk.destination(), "old")
    desk.render(b"a")
    desk.wait()
    desk.bench.peer(A)
    new = desk.bench.offered(manifest("new", frames=1, buckets=1), by=A)

    desk.bench.tell(EditJobRegister(old, EditName.SUCCESSOR, words=(new.hex(),)))
    desk.wait()

    status = desk.deliveries.describe(job_status(job=new.hex(), submitter_node=A.hex()))
    assert (status.delivery, status.destination) == (DeliveryState.PENDING, str(desk.out / "#.png"))
    assert EditName.DELIVERED not in [edit.name for edit in desk.views.edits(new)], "only A may report on it"


def test_a_deleted_job_leaves_no_work_folder(tmp_path: Path) -> None:
    desk = on_share(tmp_path, "ada")
    job = desk.submit(1, desk.destination())
    for name in (short(job), job.hex()[:32]):
        (desk.out / f".mesh-{name}").mkdir()
    desk.bench.tell(DeleteJob(job))
    desk.bench.wait(1.0)
    desk.wait()
    assert os.listdir(desk.out) == [SHARED_RECORD]


def test_the_hook_gets_the_paths_once_for_each_delivery(tmp_path: Path) -> None:
    log = tmp_path / "log"
    script = f"import os, sys; open({str(log)!r}, 'a').write(sys.stdin.read()); sys.exit(len(os.environ['MESH_JOB_NAME']))"
    desk = Desk(tmp_path, hook=DeliveryConfig((sys.executable, "-c", script)))
    job = desk.submit(2, desk.destination())
    desk.render(b"a")
    desk.wait()
    assert not log.exists()
    desk.render(b"b")
    desk.wait()
    desk.restart()
    desk.wait(60)

    (line,) = log.read_text().splitlines()
    assert json.loads(line) == {
        "job": job.hex(),
        "job_name": "shot",
        "frames": "1-2",
        "output": str(desk.out / "#.png"),
        "folder": str(desk.out),
        "files": [str(desk.out / "1.png"), str(desk.out / "2.png")],
    }
    assert desk.warnings == ["the [delivery] command failed for shot: it ended with exit status 4"]

    desk.bench.tell(RerenderFrames(job, "2"))
    desk.bench.wait(5.0)
    desk.render(b"c")
    desk.wait()
    assert len(log.read_text().splitlines()) == 2


def test_a_share_that_hangs_blocks_neither_another_disk_nor_the_shutdown() -> None:
    answers = threading.Event()

    async def run() -> str:
        threads = DiskThreads()
        async with trio.open_nursery() as nursery:
            for _ in range(50):
                nursery.start_soon(threads.run, "/mnt/hung", answers.wait)
            await trio.testing.wait_all_tasks_blocked()
            result = await threads.run("/", lambda: "written")
            nursery.cancel_scope.cancel()
        return result

    try:
        assert trio.run(run) == "written"
    finally:
        answers.set()


@pytest.mark.parametrize("is_deleted", [False, True])
def test_resubmitting_an_old_job_again_replaces_the_files_of_its_successor(desk: Desk, is_deleted) -> None:
    old = desk.submit(1, desk.destination(), "a")
    desk.render(b"a")
    desk.wait()
    for name in ("b", "c"):
        new = desk.submit(1, None, name)
        desk.call(desk.deliveries.inherit, new, old)
        desk.render(name.encode())
        desk.wait()
        assert (desk.files(), desk.state(new)) == ({"1.png": name.encode()}, ("delivered", 1))
        if is_deleted:
            desk.bench.tell(DeleteJob(new))
            desk.bench.wait(1.0)
            desk.wait()
        desk.restart()


@pytest.mark.parametrize("is_past", [False, True])
def test_another_machine_s_successor_may_replace_only_the_frames_that_the_user_named(
    desk: Desk, is_past
) -> None:
    old = desk.submit(1, desk.destination(overwrite=True), "old")
    desk.bench.peer(A)
    new = desk.bench.offered(manifest("new", frames=2, buckets=1), by=A)
    desk.bench.tell(EditJobRegister(old, EditName.SUCCESSOR, words=(new.hex(),)))
    if is_past:
        desk.restart()
    desk.wait()

    deliverer = desk.deliveries._deliverers.get(new)
    flags = deliverer and [deliverer.record.existing(frame) for frame in (1, 2)]
    assert flags == (None if is_past else [Existing.OVERWRITE, Existing.REFUSE])


def test_a_forged_claim_does_not_give_an_older_job_its_frames_back(tmp_path: Path) -> None:
    desk = on_share(tmp_path, "ada")
    old = desk.submit(1, desk.destination(overwrite=True), "old")
    desk.bench.tell(EditJobRegister(old, EditName.PAUSED, number=1))
    desk.render(b"a")
    new = desk.submit(1, None, "as if from another machine")
    desk.render(b"n")
    pattern = OutputPattern(desk.out, "#", (".png",))
    Owners(None).take(new.hex(), pattern, (1,), Existing.OVERWRITE)
    (desk.out / "1.png").write_bytes(b"n")
    desk.wait()

    Owners(None).take(old.hex(), pattern, (1,), Existing.OVERWRITE)
    desk.restart()
    desk.wait()

    assert (desk.files(), desk.state(old)[0]) == ({"1.png": b"n"}, "replaced")


def overwritten(desk: Desk, job: JobId) -> str:
    return desk.deliveries.describe(job_status(job=job.hex())).overwritten


def test_a_job_counts_as_replaced_only_once_the_newer_job_has_frames(desk: Desk) -> None:
    old = desk.submit(1, desk.destination(), "old")
    desk.render(b"o")
    desk.wait()
    cancel(desk, desk.submit(1, desk.destination(overwrite=True), "cancelled"))
    desk.submit(1, desk.destination(overwrite=True), "new")
    desk.wait()
    assert overwritten(desk, old) == ""
    desk.render(b"n")
    desk.wait()
    desk.restart()
    assert (desk.files(), overwritten(desk, old)) == ({"1.png": b"n"}, "1")


def test_a_takeover_is_noticed_later_if_the_claims_cannot_be_read_at_once(desk: Desk, monkeypatch) -> None:
    old = desk.submit(1, desk.destination(), "old")
    desk.render(b"o")
    desk.wait()
    desk.submit(1, desk.destination(overwrite=True), "new")
    desk.render(b"n")
    read = Owners.of

    def fail_for_the_old_job(owners, job, *arguments, **options):
        if job == old.hex():
            raise OSError("the share is busy")
        return read(owners, job, *arguments, **options)

    with monkeypatch.context() as patch:
        patch.setattr(Owners, "of", fail_for_the_old_job)
        desk.wait()
    assert (desk.files(), overwritten(desk, old)) == ({"1.png": b"n"}, "")
    desk.wait(600)
    assert overwritten(desk, old) == "1"


def test_a_node_notices_at_its_start_what_another_machine_has_replaced(tmp_path: Path) -> None:
    ada, grace = on_share(tmp_path, "ada"), on_share(tmp_path, "grace")
    old = ada.submit(1, ada.destination(), "old")
    ada.render(b"o")
    ada.wait()
    grace.submit(1, grace.destination(overwrite=True), "new")
    grace.render(b"n")
    grace.wait()
    ada.restart()
    ada.wait()
    assert overwritten(ada, old) == "1"


@pytest.mark.parametrize("mount", ["disk", "link"])
def test_a_takeover_on_a_volume_is_noticed_without_a_report(tmp_path: Path, mount: str) -> None:
    (tmp_path / "disk").mkdir()
    (tmp_path / "link").symlink_to(tmp_path / "disk")
    volume = Volume("share", **{locations.SYSTEM: ((tmp_path / mount).as_posix(),)})
    ada, grace = (Desk(tmp_path / "disk", name, volumes=(volume,)) for name in ("ada", "grace"))
    old = ada.submit(2, ada.destination(overwrite=True), "old")
    ada.render(b"o")
    ada.wait()
    grace.submit(2, grace.destination(overwrite=True), "new")
    grace.render(b"n", b"n")
    grace.wait()
    ada.wait(120)
    assert overwritten(ada, old) == "1"
    ada.render(b"p")
    ada.wait()
    assert ada.files() == {"1.png": b"n", "2.png": b"n"}


def test_a_successor_overwrites_only_the_frames_that_the_user_has_named(desk: Desk) -> None:
    old = desk.submit(2, None, "old")
    desk.render(b"a", b"b")
    desk.out.mkdir()
    (desk.out / "1.png").write_bytes(b"painted")
    desk.call(desk.deliveries.deliver, old, desk.destination(overwrite=True, frames="2"))
    desk.wait()
    new = desk.submit(2, None, "new")
    desk.call(desk.deliveries.inherit, new, old)
    desk.render(b"x", b"y")
    desk.wait()
    assert desk.files() == {"1.png": b"painted", "2.png": b"y"}
    assert "already exists" in desk.problem(new)


@pytest.mark.parametrize("cause", ["outdated", "resubmitted", "replaced"])
def test_the_hook_does_not_run_for_a_job_without_a_check_mark(tmp_path: Path, cause: str) -> None:
    log = tmp_path / "log"
    desk = Desk(tmp_path, hook=DeliveryConfig((sys.executable, "-c", f"open({str(log)!r}, 'a')")))
    job = desk.submit(2, desk.destination())
    desk.render(b"a")
    desk.wait()
    desk.render(b"b")
    if cause == "outdated":
        desk.bench.tell(EditJobRegister(job, EditName.OUTDATED, words=("bg",)))
    elif cause == "resubmitted":
        desk.bench.tell(EditJobRegister(job, EditName.SUCCESSOR, words=(desk.submit(2, None).hex(),)))
    else:
        collect_another_job(desk, 1)
    desk.wait()
    assert (desk.state(job), log.exists()) == (("delivered", 2), False)


def test_two_requests_at_once_both_add_their_frames(desk: Desk) -> None:
    job = desk.submit(3, desk.destination(frames="1"))
    desk.render(b"a", b"b", b"c")

    async def ask_twice() -> None:
        async with trio.open_nursery() as nursery:
            for frames in "23":
                nursery.start_soon(desk.deliveries.deliver, job, desk.destination(frames=frames))

    desk.call(ask_twice)
    desk.wait()
    assert desk.state(job) == ("delivered", 3)


@pytest.mark.parametrize("output", ["{}.#.png", "{}/#.png"])
def test_names_that_differ_only_in_their_unicode_form_have_one_owner(desk: Desk, output: str) -> None:
    jobs = []
    for name in ("caf\u00e9", "cafe\u0301"):
        jobs.append(
            desk.submit(1, desk.destination(output=str(desk.out / output.format(name)), overwrite=True))
        )
        desk.render(b"a")
        desk.wait()
    assert [overwritten(desk, job) for job in jobs] == ["1", ""]


def test_an_existing_frame_is_looked_for_in_either_unicode_form(tmp_path: Path) -> None:
    (tmp_path / "cafe\u0301.2.png").touch()
    assert OutputPattern(tmp_path, "caf\u00e9.#", (".png",)).listed((1, 2)) == [2]


@pytest.mark.parametrize(("name", "is_outdated"), [("#.png", True), ("other.#.png", False)])
def test_replacing_the_files_of_a_deleted_job_outdates_its_comp(desk: Desk, name, is_outdated) -> None:
    plate = desk.submit(1, desk.destination(), "plate")
    desk.render(b"o")
    desk.wait()
    comp = desk.submit(1, None, "comp")
    records = Records(Paths(desk.home.parent, desk.home.parent))
    draft = records.draft(JobRecipe("comp", inputs=records.inputs([("1.png", desk.out / "1.png")])))
    desk.call(desk.deliveries.verdicts.add, comp, draft)
    desk.render(b"c")
    desk.bench.tell(DeleteJob(plate))
    desk.submit(1, desk.destination(output=str(desk.out / name), overwrite=True), "plate")
    desk.wait()
    assert not desk.views.graph.outdated(comp)
    desk.render(b"n")
    desk.wait()
    assert bool(desk.views.graph.outdated(comp)) == is_outdated
