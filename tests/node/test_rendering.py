"""What a node tells its machines of what its renderer says."""

from __future__ import annotations

import errno
import time
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import cast
from unittest.mock import AsyncMock, create_autospec

import pytest
import trio
import trio.testing

from mesh.blocks.errors import DiskFault, DiskFull, NoRoomToUnpack
from mesh.blocks.split import FRAMES_FILE
from mesh.engines.hosting.events import EngineDone, EngineEvent, EngineFailed, EngineWorking
from mesh.engines.protocol import Failed, OpenRefused
from mesh.engines.work import SumSamples
from mesh.errors import MeshError
from mesh.model.ids import JobId, NodeId
from mesh.model.progressive import Progressive
from mesh.model.scene_parts import ALL_PARTS
from mesh.model.traits import Traits
from mesh.model.units import Unit
from mesh.node.rendering.executor import RenderExecutor
from mesh.node.rendering.whole_logs import WholeLogs
from mesh.node.storage.disk import NodeDisk
from mesh.node.storage.free_space import FreeSpaceMonitor
from mesh.sched.events import SetRenderers
from mesh.system import files
from mesh.wire.effects import Attempt, EventBatch, Render, RenderFailed, RenderWorking
from tests.support.engine_lab import hears, sleeping_job

JOB = JobId(b"j" * 32)
UNIT = Unit(1, 0, 8)


class EmptyDisk:
    """The scene is there at once, unless something is `wrong`, and nothing is ever stored."""

    def __init__(self, wrong: MeshError | OSError | None = None) -> None:
        self._wrong = wrong

    def survived(self, _task):
        return suppress(KeyError)

    async def materialise(self, _root: bytes, _folder: Path, _earlier: object, parts: int) -> None:
        await trio.lowlevel.checkpoint()
        if self._wrong is not None:
            raise self._wrong


class RoomyDisk:
    """It takes whatever is written."""

    def refused(self, _fault: DiskFault) -> None:
        pass

    async def explains(self, _failure: str) -> bool:
        await trio.lowlevel.checkpoint()
        return False


def rendering(
    tmp_path: Path, events: list[object], wrong: MeshError | OSError | None = None
) -> RenderExecutor:
    return RenderExecutor(
        cast(NodeDisk, EmptyDisk(wrong)),
        tmp_path,
        1,
        {},
        {},
        events.append,
        lambda _job, _sentence: None,
        lambda _buckets, _of_frame: None,
        lambda _job: False,
        cast(FreeSpaceMonitor, RoomyDisk()),
        earlier=None,
        logs=create_autospec(WholeLogs, instance=True),
    )


def heard(
    tmp_path: Path,
    *said: EngineEvent | OpenRefused | Failed,
    wrong: MeshError | OSError | None = None,
    parts: int = ALL_PARTS,
) -> list[object]:
    """What the machines are told where the renderer was given a unit and has said that."""
    events: list[object] = []

    async def main() -> None:
        made = rendering(tmp_path, events, wrong)
        async with trio.open_nursery() as nursery:
            made._nursery = nursery  # without a host that would start a process
            made.render(Render(JOB, sleeping_job(), UNIT, Attempt(1), NodeId(bytes(32)), parts=parts))
            await trio.testing.wait_all_tasks_blocked()
            for one in said:
                if isinstance(one, OpenRefused | Failed):
                    hears(made.host._hosts[0], one)
                else:
                    made._hear_all([one])

    trio.run(main)
    return events


def test_that_files_are_written_and_that_a_scene_is_being_opened_are_signs_of_work(tmp_path: Path) -> None:
    sign = RenderWorking(JOB, UNIT, Attempt(1))
    step = replace(sign, is_progress=True)
    assert heard(tmp_path) == [step]
    assert heard(tmp_path, EngineWorking(Attempt(1))) == [step, EventBatch((sign,))]
    assert heard(tmp_path, EngineWorking(Attempt(1), is_progress=True)) == [step, EventBatch((step,))]


@pytest.mark.parametrize(
    ("said", "needs"),
    [
        (OpenRefused("too large", needs=7), (True, 7, 0)),
        (OpenRefused("broken"), (False, 0, 0)),
        (Failed(1, "too large", needs=7), (True, 0, 7)),
        (Failed(1, "it broke"), (True, 0, 0)),
    ],
)
def test_how_much_memory_is_lacking_and_for_what_is_passed_on(
    said: OpenRefused | Failed, needs: tuple[bool, int, int], tmp_path: Path
) -> None:
    (failed,) = [event for event in heard(tmp_path, said) if isinstance(event, RenderFailed)]
    assert (failed.retryable, failed.scene_needs, failed.unit_needs) == needs
    assert failed.reason == said.reason


@pytest.mark.parametrize(
    ("wrong", "no_room", "unstored"),
    [
        (NoRoomToUnpack(needed=200.0, folder="/spool", room=3.0), True, False),
        (DiskFull(folder="/spool", needed="1 MiB"), False, True),
    ],
)
def test_a_scene_that_does_not_fit_onto_the_disk_is_no_fault_of_its_units(
    wrong: MeshError | OSError, no_room: bool, unstored: bool, tmp_path: Path
) -> None:
    (failed,) = heard(tmp_path, wrong=wrong)
    assert isinstance(failed, RenderFailed)
    assert (failed.no_room, failed.unstored, failed.reason) == (no_room, unstored, str(wrong))


@pytest.mark.parametrize(
    "said", [OpenRefused("no space", retryable=True, no_room=True), Failed(1, "no space", no_room=True)]
)
def test_the_node_leaves_a_job_whose_renderer_has_no_disk_space_to_open_it(
    said: OpenRefused | Failed, tmp_path: Path
) -> None:
    (failed,) = [event for event in heard(tmp_path, said) if isinstance(event, RenderFailed)]
    assert (failed.no_room, failed.retryable, failed.reason) == (True, True, "no space")


def test_of_a_unit_that_nobody_wants_any_more_nothing_is_said(tmp_path: Path) -> None:
    gone = EngineFailed(Attempt(9), "it broke", "", retryable=True)
    assert heard(tmp_path, gone, EngineWorking(Attempt(9))) == heard(tmp_path)


def test_a_placeholder_that_was_read_is_no_failure_unless_the_unit_had_all_files(tmp_path: Path) -> None:
    read = EngineFailed(Attempt(1), "placeholder", "", retryable=False, missing=(FRAMES_FILE,))

    assert heard(tmp_path, read, parts=0b1)[-1].needs_all
    assert not heard(tmp_path, read)[-1].needs_all


def test_the_renderer_gets_the_deadline_of_a_progressive_still(tmp_path: Path, monkeypatch) -> None:
    still = replace(sleeping_job(), frames=(1,), traits=Traits(samples=8), progressive=Progressive(60.0))
    monkeypatch.setattr(time, "monotonic", lambda: 1000.0)
    asked = []

    async def main() -> None:
        made = rendering(tmp_path, [])
        monkeypatch.setattr(made.host, "render", lambda *arguments: asked.append(arguments[6]))
        async with trio.open_nursery() as made._nursery:
            made.render(Render(JOB, still, UNIT, Attempt(1), NodeId(bytes(32)), seconds=10.0, time_left=7.0))

    trio.run(main)
    assert asked == [SumSamples(10.0, deadline=1007.0)]


def test_a_scene_folder_that_cannot_be_read_fails_only_the_attempt(tmp_path: Path) -> None:
    (failed,) = heard(tmp_path, wrong=OSError(errno.EIO, "Input/output error"))
    assert isinstance(failed, RenderFailed) and failed.unstored


def test_a_disk_that_becomes_read_only_during_a_frame_fails_only_the_attempt(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_: object) -> None:
        raise OSError(errno.EROFS, "Read-only file system")

    monkeypatch.setattr(EmptyDisk, "put_result", refuse, raising=False)
    monkeypatch.setattr(files, "remove", refuse)
    failed = heard(tmp_path, EngineDone(Attempt(1), UNIT, payload=tmp_path / "pixels", seconds=1.0))[-1]
    assert isinstance(failed, RenderFailed) and failed.unstored


def test_the_cache_makes_room_before_a_unit_whose_inputs_do_not_fit_is_given_back(tmp_path, monkeypatch):
    full, events = OSError(errno.ENOSPC, "No space left on device"), []
    monkeypatch.setattr(EmptyDisk, "get_file", AsyncMock(side_effect=full), raising=False)
    monkeypatch.setattr(RoomyDisk, "explains", AsyncMock(side_effect=events.append))

    async def main():
        made = rendering(tmp_path, events)
        async with trio.open_nursery() as made._nursery:
            made.render(Render(JOB, sleeping_job(), UNIT, Attempt(1), NodeId(bytes(32)), pieces=(bytes(32),)))

    trio.run(main)
    *_, reason_for_room, failed = events
    assert (reason_for_room, failed.unstored) == (str(full), True)


def test_an_internal_error_fails_only_the_attempt(tmp_path: Path) -> None:
    (failed,) = heard(tmp_path, wrong=KeyError())
    assert isinstance(failed, RenderFailed) and failed.retryable
    assert failed.reason.startswith("internal error: KeyError in ")


def test_a_frame_that_fails_beside_others_is_rendered_again_alone_and_does_not_count(tmp_path: Path) -> None:
    events: list[object] = []

    async def main() -> None:
        made, job = rendering(tmp_path, events), replace(sleeping_job(), engine="builtin", frames=(1, 2))
        made.counts.fixed = made.host.threads = 2
        async with trio.open_nursery() as made._nursery:
            for attempt in (1, 2):
                made.render(Render(JOB, job, UNIT, Attempt(attempt), NodeId(bytes(32))))
                await trio.testing.wait_all_tasks_blocked()
                hears(made.host._hosts[0], Failed(attempt, "too large", needs=7))

    trio.run(main)
    beside, alone = [event for event in events if isinstance(event, EventBatch | RenderFailed)]
    assert (beside.events[0].unstored, beside.events[0].unit_needs, beside.events[1]) == (
        True,
        0,
        SetRenderers(JOB, 1),
    )
    assert (alone.unstored, alone.unit_needs) == (False, 7)
