"""Jobs that wait for their files: what is said of them, how they begin, and what they survive."""

from __future__ import annotations

import json
import threading
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field, replace
from pathlib import Path

import pytest
import trio
import trio.testing

from mesh.api.bodies.core import FramePage, PendingRequest, SceneFile, SubmitRequest
from mesh.api.convert import to_json
from mesh.api.terms import JobTerms
from mesh.blocks.errors import DiskFull
from mesh.engines.builtin.settings import Options
from mesh.engines.contract import Needed
from mesh.engines.options import pack
from mesh.engines.playback_files import PLAYBACK_FILE
from mesh.engines.registry import engine
from mesh.jobs.spec.job_spec import JobSpec
from mesh.model.ids import Digest, JobId
from mesh.model.status import JobState
from mesh.node.errors import JobHasEnded
from mesh.scenes.arrival import Arrival, FileCheck
from mesh.services.jobs.pending import NotBegun, PendingJobs
from mesh.services.jobs.pending_start import Host, NothingToFollow, Pauses
from tests.support.checking import look_through_here
from tests.support.real_nodes import PATIENCE

SCENE = {
    "asset": {"version": "2.0"},
    "scene": 0,
    "scenes": [{"nodes": []}],
    "images": [{"uri": "wood.png"}],
}
NOTE = "some unused images cannot be read: wood.png is damaged or is not a PNG, JPEG or WebP image"
BEGUN = JobId(b"b" * 32)
QUICK = Pauses(look=0.005, settle=0.0, again=0.01)


@pytest.fixture(autouse=True)
def in_this_process(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("mesh.engines.builtin.examine.look_through", look_through_here)


@dataclass
class Node:
    """What a node does for them, in memory. `refusals` are raised one after the other instead of a check."""

    submitted: list[tuple[SubmitRequest, int]] = field(default_factory=list)
    stored: list[str] = field(default_factory=list)
    said: list[tuple[str, str, JobId]] = field(default_factory=list)
    refusals: list[Exception] = field(default_factory=list)
    warned: list[str] = field(default_factory=list)
    while_storing: Callable[[], Awaitable[None]] = trio.lowlevel.checkpoint
    changed: trio.Event = field(default_factory=trio.Event)

    def host(self) -> Host:
        return Host(
            lambda _prepared: "builtin-1",
            self.store,
            self.check,
            self.submit,
            self.say,
            self.touch,
            self.warned.append,
        )

    async def store(self, files, _purpose) -> tuple[SceneFile, ...]:
        return tuple([SceneFile(file.tree_path, *await self.put_file(file.local)) for file in files])

    async def put_file(self, path: Path) -> tuple[Digest, int]:
        self.stored.append(path.name)
        data = await trio.Path(path).read_bytes()
        await self.while_storing()
        return Digest(data.ljust(32, b".")[:32]), len(data)

    def check(self, request: SubmitRequest) -> None:
        assert not request.files
        if self.refusals:
            raise self.refusals.pop(0)

    async def submit(self, request: SubmitRequest, submitted_ms: int) -> JobId:
        self.submitted.append((request, submitted_ms))
        return BEGUN

    def say(self, kind: str, sentence: str, job: JobId) -> None:
        self.said.append((kind, sentence, job))

    def touch(self) -> None:
        self.changed.set()
        self.changed = trio.Event()

    async def until(self, wanted: Callable[[], bool]) -> None:
        with trio.fail_after(PATIENCE):
            while not wanted():
                await self.changed.wait()


def a_request(folder: Path, **changes: object) -> PendingRequest:
    facts = {
        "name": "shot",
        "submitter": "ada@desk",
        "scene": str(folder / "shot.gltf"),
        "folder": str(folder),
        "frames": (1, 2, 3),
        "size": (960, 540),
        "engine": "builtin",
        "options": pack(Options()),
        "terms": JobTerms(priority=4),
    }
    return PendingRequest(**(facts | changes))  # type: ignore[arg-type]


def write_scene(folder: Path) -> None:
    (folder / "shot.gltf").write_text(json.dumps(SCENE))


def write_all(folder: Path) -> None:
    (folder / "wood.png").write_bytes(b"wood")
    write_scene(folder)


def living(
    folder: Path, node: Node, body: Callable[[PendingJobs], Awaitable[None]], keep_days: float = 7.0
) -> None:
    """One life of a node's pending jobs, kept in `folder`."""

    async def main() -> None:
        pending = PendingJobs(folder / "pending", keep_days, node.host(), QUICK)
        async with trio.open_nursery() as nursery:
            await nursery.start(pending.run)
            await body(pending)
            nursery.cancel_scope.cancel()

    trio.run(main)


def test_it_says_what_it_waits_for_and_begins_by_itself(tmp_path: Path) -> None:
    node = Node()

    async def life(pending: PendingJobs) -> None:
        # given a job whose scene is not there
        job = await pending.add(a_request(tmp_path))
        status = pending.status(job)
        assert (status.state, status.name, status.frames, status.priority) == (
            JobState.WAITING,
            "shot",
            "1-3",
            4,
        )
        assert status.waiting == f"it starts when a file is there: {tmp_path}/shot.gltf"
        assert [one.job for one in pending.statuses()] == [job.hex()]
        assert [each.frames for each in pending.frames(job, 0).frames] == ["1-3"]
        assert pending.frames(job, 3) == FramePage((), 3)
        assert pending.page(job).entries == ()
        with pytest.raises(NotBegun):
            pending.check_begun(job)
        # when its files come one after the other
        write_scene(tmp_path)
        await node.until(lambda: "wood.png" in pending.status(job).waiting)
        assert not node.submitted
        (tmp_path / "wood.png").write_bytes(b"wood")
        # then it is submitted with all of them, as of the time when somebody asked for it
        await node.until(lambda: pending.become(job) == BEGUN)
        ((request, submitted_ms),) = node.submitted
        assert [(file.path, file.size) for file in request.files] == [
            ("shot.gltf", (tmp_path / "shot.gltf").stat().st_size),
            ("wood.png", 4),
        ]
        assert (request.name, request.frames, request.terms.priority) == ("shot", (1, 2, 3), 4)
        assert submitted_ms == status.submitted_ms
        # and is no longer listed as one that waits
        assert not list(pending.statuses())
        assert pending.name(job) is None
        pending.check_begun(job)
        assert node.said[:2] == [
            ("job-begun", "shot has all its files and starts as 6262-6262", BEGUN),
            ("scene-warning", f"shot: {NOTE}", BEGUN),
        ]

    living(tmp_path, node, life)


def test_it_survives_the_end_of_its_node(tmp_path: Path) -> None:
    jobs: list[JobId] = []
    first, second, third = Node(), Node(), Node()

    async def ask(pending: PendingJobs) -> None:
        jobs.append(await pending.add(a_request(tmp_path)))

    async def begin(pending: PendingJobs) -> None:
        assert pending.ids() == tuple(jobs)
        write_all(tmp_path)
        await second.until(lambda: pending.become(jobs[0]) == BEGUN)

    async def look(pending: PendingJobs) -> None:
        assert pending.become(jobs[0]) == BEGUN

    living(tmp_path, first, ask)
    living(tmp_path, second, begin)
    living(tmp_path, third, look)
    assert [len(node.submitted) for node in (first, second, third)] == [0, 1, 0]


def test_a_cancelled_one_never_begins(tmp_path: Path) -> None:
    jobs: list[JobId] = []
    node, later = Node(), Node()

    async def cancel(pending: PendingJobs) -> None:
        jobs.append(await pending.add(a_request(tmp_path)))
        await pending.cancel(jobs[0])
        assert pending.status(jobs[0]).state is JobState.CANCELLED
        assert pending.status(jobs[0]).waiting == ""
        with pytest.raises(JobHasEnded, match="shot is cancelled already"):
            await pending.cancel(jobs[0])
        with pytest.raises(JobHasEnded):
            pending.check_begun(jobs[0])

    async def wait(pending: PendingJobs) -> None:
        write_all(tmp_path)
        other = await pending.add(a_request(tmp_path, name="other"))
        await later.until(lambda: pending.become(other) == BEGUN)
        assert pending.status(jobs[0]).state is JobState.CANCELLED

    living(tmp_path, node, cancel)
    living(tmp_path, later, wait)
    assert [request.name for request, _ in later.submitted] == ["other"]


def test_one_that_is_cancelled_while_its_files_are_stored_does_not_begin(tmp_path: Path) -> None:
    node = Node()

    async def life(pending: PendingJobs) -> None:
        async def cancel() -> None:
            for job in pending.ids():
                if pending.status(job).state is JobState.WAITING:
                    await pending.cancel(job)

        node.while_storing = cancel
        write_all(tmp_path)
        await pending.add(a_request(tmp_path))

    living(tmp_path, node, life)
    assert node.stored
    assert not node.submitted


def test_ended_ones_are_forgotten_in_time(tmp_path: Path) -> None:
    async def cancel(pending: PendingJobs) -> None:
        await pending.cancel(await pending.add(a_request(tmp_path)))

    async def look(pending: PendingJobs) -> None:
        assert pending.ids() == ()

    living(tmp_path, Node(), cancel)
    living(tmp_path, Node(), look, keep_days=-1.0)
    assert not list((tmp_path / "pending").iterdir())


def test_files_that_change_while_they_are_read_are_read_again(tmp_path: Path) -> None:
    node = Node()
    contents = iter([b"wooden", b"wooden again"])

    async def write() -> None:
        data = next(contents, None)
        if data is not None:
            (tmp_path / "wood.png").write_bytes(data)

    node.while_storing = write

    async def life(pending: PendingJobs) -> None:
        write_all(tmp_path)
        job = await pending.add(a_request(tmp_path))
        await node.until(lambda: pending.become(job) == BEGUN)

    living(tmp_path, node, life)
    ((request, _),) = node.submitted
    assert request.files[1].size == len(b"wooden again")


@pytest.mark.parametrize(
    ("refusal", "said"),
    [
        (DiskFull(folder="/data", needed="3 GB"), "it cannot start yet: The disk under /data is full"),
        (
            NothingToFollow(name="layout"),
            "it starts when layout is done, and that job is still waiting for its files",
        ),
        (OSError("gone away"), "it cannot start yet: gone away"),
        (KeyError("a bug of ours"), "it cannot start: KeyError: 'a bug of ours'"),
    ],
)
def test_what_keeps_it_from_beginning_is_said_and_it_tries_again(
    tmp_path: Path, refusal: Exception, said: str
) -> None:
    node = Node(refusals=[refusal])

    async def life(pending: PendingJobs) -> None:
        write_all(tmp_path)
        job = await pending.add(a_request(tmp_path))
        assert pending.status(job).waiting.startswith(said)
        assert not pending.status(job).waiting.endswith(".")
        await node.until(lambda: pending.become(job) == BEGUN)

    living(tmp_path, node, life)
    assert node.stored == ["shot.gltf", "wood.png"], "nothing is stored for a job that is refused"


def test_a_choice_that_the_scene_does_not_offer_is_said(tmp_path: Path) -> None:
    node = Node()

    async def life(pending: PendingJobs) -> None:
        write_all(tmp_path)
        job = await pending.add(a_request(tmp_path, options=pack(Options(camera="left"))))
        assert "no camera named 'left'" in pending.status(job).waiting

    living(tmp_path, node, life)
    assert not node.submitted


@pytest.mark.parametrize(
    "spoil", [lambda _: b"", lambda _: b"{}", lambda data: data.replace(b"[1, 2, 3]", b"[1, 2, 7]")]
)
def test_a_job_whose_file_is_damaged_is_said_to_be_lost_and_the_others_are_not(
    tmp_path: Path, spoil: Callable[[bytes], bytes]
) -> None:
    async def add(pending: PendingJobs) -> None:
        for _ in range(2):
            await pending.add(a_request(tmp_path))

    living(tmp_path, Node(), add)
    damaged, whole = sorted((tmp_path / "pending").iterdir())
    damaged.write_bytes(spoil(damaged.read_bytes()))

    async def look(pending: PendingJobs) -> None:
        assert [job.hex() for job in pending.ids()] == [whole.stem]

    node = Node()
    living(tmp_path, node, look)
    (said,) = node.warned
    assert f"submit it again. What is left of it is {damaged}.damaged" in said


def test_the_name_of_a_deleted_job_outlives_a_restart_and_expires(tmp_path: Path) -> None:
    async def delete(pending: PendingJobs) -> None:
        await pending.delete(await pending.add(a_request(tmp_path)))

    async def remembered(pending: PendingJobs) -> None:
        assert (pending.ids(), list(pending.deleted_names().values())) == ((), ["shot"])

    async def expired(pending: PendingJobs) -> None:
        assert not pending.deleted_names()

    living(tmp_path, Node(), delete)
    living(tmp_path, Node(), remembered)
    living(tmp_path, Node(), expired, keep_days=-1.0)
    assert not list((tmp_path / "pending").rglob("*.json"))


def test_the_look_of_its_previews_is_kept(tmp_path: Path) -> None:
    node = Node()
    write_all(tmp_path)

    async def life(pending: PendingJobs) -> None:
        await pending.add(a_request(tmp_path, spec=to_json(JobSpec(detach=True, exposure="2.0"))))
        await node.until(lambda: bool(node.submitted))

    living(tmp_path, node, life)
    assert PLAYBACK_FILE in [file.path for file in node.submitted[0][0].files]


def test_a_request_to_cancel_it_while_it_is_submitted_reaches_the_new_job(tmp_path: Path) -> None:
    node, submitting, proceed = Node(), trio.Event(), trio.Event()
    write_all(tmp_path)

    async def submit(_request, _submitted_ms):
        submitting.set()
        await proceed.wait()
        return BEGUN

    async def life(pending: PendingJobs) -> None:
        async def cancel():
            assert await pending.cancel(*pending.ids()) == BEGUN

        async with trio.open_nursery() as nursery:
            nursery.start_soon(pending.add, a_request(tmp_path))
            await submitting.wait()
            nursery.start_soon(cancel)
            await trio.testing.wait_all_tasks_blocked()
            proceed.set()

    node.submit = submit
    living(tmp_path, node, life)
    assert "job-cancelled" not in [kind for kind, _, _ in node.said]


def test_it_waits_for_a_cache_that_is_still_getting_more_files(tmp_path: Path, monkeypatch) -> None:
    node, kind, exported = Node(), type(engine("builtin")), ["3.vdb", "2.vdb", "1.vdb"]
    plan = kind.plan

    def with_cache(self, wish):
        found, cache = plan(self, wish), [Needed(one.name, one) for one in tmp_path.glob("*.vdb")]
        if exported:
            (tmp_path / exported.pop()).write_bytes(b"smoke")
        return replace(found, files=(*found.files, *cache))

    monkeypatch.setattr(kind, "plan", with_cache)

    async def life(pending: PendingJobs) -> None:
        write_all(tmp_path)
        job = await pending.add(a_request(tmp_path))
        await node.until(lambda: pending.become(job) == BEGUN)

    living(tmp_path, node, life)
    assert sorted(node.stored) == ["1.vdb", "2.vdb", "3.vdb", "shot.gltf", "wood.png"]


def test_a_share_that_hangs_holds_up_neither_other_services_nor_the_shutdown(tmp_path, monkeypatch) -> None:
    hangs, responds, returned = trio.Event(), threading.Event(), []

    def look(_arrival, _now):
        trio.from_thread.run_sync(hangs.set)
        returned.append(responds.wait(PATIENCE))
        return FileCheck("its share responds")

    async def life(_pending: PendingJobs) -> None:
        await hangs.wait()
        assert trio.to_thread.current_default_thread_limiter().borrowed_tokens == 0

    living(tmp_path, Node(), lambda pending: pending.add(a_request(tmp_path)))
    monkeypatch.setattr(Arrival, "look", look)
    living(tmp_path, Node(), life)
    assert not returned
    responds.set()
