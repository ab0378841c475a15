"""A live view and a job's frame meet on one graphics card. No renderer runs: each test says what they answer."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
import trio
import trio.testing

from mesh.engines.contract import Build
from mesh.engines.protocol import Failed, Stopped
from mesh.live import events as ev
from mesh.model.ids import NodeId
from mesh.model.live_view import LiveView
from mesh.model.units import Unit
from mesh.node.live.renderer import SessionRenderer
from mesh.wire.effects import Render, RenderFailed, StopRender
from mesh.wire.live import LiveId, LiveTarget
from tests.engines.test_hosts import job
from tests.node.test_rendering import JOB, EmptyDisk, rendering
from tests.support.engine_lab import hears

ME = NodeId(bytes(32))
SESSION = LiveId(ME, 1)
SHOT, VIEW = job(), job(frames=(1,))
TARGET = LiveTarget(1, LiveView(8, 8, (0.0,) * 12, 1.0, 1.0), total=16, denoise=False)
FULL = "The graphics card ran out of memory"


class Machine:
    def __init__(self, folder, nursery):
        self.to_scheduler, self.to_viewer, self.views = [], [], []
        self._folder, self._nursery = folder, nursery
        self.jobs = rendering(folder, self.to_scheduler)
        self.jobs._nursery = nursery
        self.jobs._builds["blender", SHOT.build] = Build(SHOT.build, offers=("gpu",))
        self.jobs._storer = SimpleNamespace(put_log=AsyncMock(return_value=None))
        self.jobs.live_hosts = lambda: [view.host for view in self.views]

    async def start_frame(self, attempt):
        self.jobs.render(Render(JOB, SHOT, Unit(1, 0, 1), attempt, ME))
        await trio.testing.wait_all_tasks_blocked()

    async def open_view(self, manifest=VIEW):
        config = SimpleNamespace(render_threads=1, machine=SimpleNamespace(memory=0))
        node = SimpleNamespace(
            me=ME,
            rendering=self.jobs,
            core=SimpleNamespace(orders=SimpleNamespace(local=SimpleNamespace(config=config))),
            blob_waiters=SimpleNamespace(fetch=AsyncMock(return_value="")),
            survived=EmptyDisk().survived,
        )
        view = SessionRenderer(node, SESSION, self._folder / "live", self.to_viewer.append)
        view.host.run = trio.sleep_forever
        self.views.append(view)
        self._nursery.start_soon(view.run)
        view.open(ev.OpenLiveScene(SESSION, 0, manifest, ()))
        await trio.testing.wait_all_tasks_blocked()
        view.host.stop(0)
        hears(view.host.lanes[0], Stopped(0))
        self.to_viewer.clear()
        return view

    async def frame_is_blamed(self, attempt):
        await overflow(self.jobs.host, attempt)
        failed = self.to_scheduler[-1]
        assert isinstance(failed, RenderFailed) and failed.unstored != failed.card_full
        return failed.card_full


def sample(view, attempt):
    view.render(ev.RenderLive(SESSION, attempt, TARGET, (), attempt, attempt + 1))


async def overflow(hosts, attempt):
    """The card is full, also for the new process that the host may try first."""
    task = hosts._tasks[attempt]
    while hosts._tasks.get(attempt) is task:
        hears(hosts.lanes[0], Failed(attempt, FULL, card_full=True))
    await trio.sleep(10)


@pytest.fixture
def run(tmp_path):
    async def main(body):
        async with trio.open_nursery() as nursery:
            await body(Machine(tmp_path, nursery))
            nursery.cancel_scope.cancel()

    return lambda body: trio.run(main, body, clock=trio.testing.MockClock(autojump_threshold=0))


def test_a_view_that_does_not_fit_beside_a_frame_waits_for_it_and_says_so(run):
    async def body(machine):
        await machine.start_frame(1)
        view = await machine.open_view()
        sample(view, 1)
        await overflow(view.host, 1)
        sample(view, 2)
        sample(view, 3)
        view.stop(2)
        await trio.sleep(10)

        (note,) = machine.to_viewer
        assert "finishes that frame first" in note.text and not view.host.renders_on_card

        machine.jobs.stop(StopRender(JOB, Unit(1, 0, 1), 1))
        await trio.sleep(10)
        assert set(view.host._tasks) == {1, 3} and not machine.jobs.processes()

    run(body)


def test_if_both_overflow_the_view_fails_only_when_it_does_so_again_alone(run):
    async def body(machine):
        await machine.start_frame(1)
        view = await machine.open_view()
        sample(view, 1)

        assert not await machine.frame_is_blamed(1)
        await overflow(view.host, 1)
        assert machine.to_viewer == []
        await overflow(view.host, 1)
        assert machine.to_viewer == [ev.LiveFailed(SESSION, 1, FULL)]

    run(body)


@pytest.mark.parametrize("starts_first", [True, False])
def test_a_frame_is_not_blamed_for_a_view_that_has_just_ended(run, starts_first):
    async def body(machine):
        if starts_first:
            await machine.start_frame(1)
        await machine.open_view()
        machine.views.pop().close()
        if not starts_first:
            await machine.start_frame(1)

        assert not await machine.frame_is_blamed(1)
        await machine.start_frame(2)
        assert await machine.frame_is_blamed(2)

    run(body)


def test_a_view_on_the_processor_excuses_no_frame(run):
    async def body(machine):
        await machine.start_frame(1)
        await machine.open_view(replace(VIEW, needs=()))

        assert await machine.frame_is_blamed(1)

    run(body)


def test_a_view_that_does_not_fit_beside_another_names_that_as_a_possible_cause(run):
    async def body(machine):
        await machine.open_view()
        view = await machine.open_view()
        sample(view, 1)
        await overflow(view.host, 1)

        (failed,) = machine.to_viewer
        assert failed.reason.startswith("other live views") and failed.reason.endswith(FULL)

    run(body)
