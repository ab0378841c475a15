"""A scene may take long to open: a renderer that is at it is told from one that hangs. In virtual time."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from io import BytesIO
from pathlib import Path

import pytest
import trio
from trio.testing import MockClock

from mesh.engines.hosting import open_jobs
from mesh.engines.hosting.events import EngineEvent, EngineFailed, EngineProgress, EngineWorking
from mesh.engines.hosting.host import EngineHost
from mesh.engines.hosting.processor_use import CHECK_SECONDS, ProcessorMeter, ProcessorUse
from mesh.engines.hosting.starter_client import Starter
from mesh.engines.hosting.unit_output import OutputSplitter
from mesh.engines.protocol import (
    Active,
    Compiling,
    Computing,
    Done,
    Open,
    Opened,
    OpenRefused,
    Progress,
    RenderUnit,
    frame,
)
from mesh.engines.worker import child
from mesh.model.units import Unit
from mesh.system.linux.resources import machine_memory
from mesh.wire.base import Message
from mesh.wire.effects import Attempt
from tests.support.engine_lab import hears, sleeping_job
from tests.support.soak import scaled

HOURS = scaled(1, 3) * 3600.0


@pytest.mark.parametrize(
    ("total", "own", "runs_program", "computes"),
    [
        pytest.param(5.0, 5.0, False, True, id="computes"),
        pytest.param(0.2, 0.2, False, True, id="reads from a slow disk"),
        pytest.param(0.01, 0.01, False, False, id="polls a lock"),
        pytest.param(0.0, 0.0, False, False, id="hangs"),
        pytest.param(0.2, 0.1, True, True, id="its program reads from a slow disk"),
        pytest.param(0.2, 0.2, True, False, id="watches a program that sleeps"),
        pytest.param(5.0, 5.0, True, True, id="computes beside a program that sleeps"),
    ],
)
def test_processor_time_shows_whether_a_renderer_computes(total, own, runs_program, computes) -> None:
    meter, use = ProcessorMeter(100.0), ProcessorUse(1.0 + total, 1.0 + own, runs_program)
    assert meter.has_computed(105.0, ProcessorUse(1.0, 1.0))
    assert meter.has_computed(110.0, use) is computes
    assert not meter.has_computed(115.0, use), "earlier work counts once"


class FakeRenderer:
    """Answers what the test has it answer, and computes as long as the test says."""

    pid = 1
    log = ""
    logged = 0
    fate = "exited with status 0"
    busy = True
    memory = 0

    def __init__(self, _folder: Path, _starter: Starter, memory_limit: int) -> None:
        self.said: list[Message] = []
        self.ended = trio.Event()
        self.outputs = OutputSplitter()

    def say(self, message: Message) -> None:
        self.said.append(message)

    def processor_use(self) -> ProcessorUse:
        return ProcessorUse(trio.current_time() if self.busy else 0.0)

    def held(self) -> int:
        return 1 << 20

    def may_have(self, memory: int) -> None:
        self.memory = memory

    def give(self, file: Path) -> str | None:
        return file.name

    def clear_up(self, _names: object) -> None:
        pass

    async def run(self, _hear: Callable[[Sequence[Message]], None]) -> None:
        await self.ended.wait()

    def end(self) -> None:
        self.ended.set()


Body = Callable[[EngineHost, FakeRenderer, list[EngineEvent]], Awaitable[None]]


def at_work(host: EngineHost) -> FakeRenderer:
    renderer = host._open.jobs[-1].renderer
    assert isinstance(renderer, FakeRenderer)
    return renderer


def play(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, body: Body) -> None:
    """`body` with a host that has asked a renderer which computes for two units of a scene."""
    monkeypatch.setattr(open_jobs, "Renderer", FakeRenderer)

    async def main() -> None:
        news: list[EngineEvent] = []
        host = EngineHost(tmp_path, 1, news.extend)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(host.run)
            for attempt in (1, 2):
                host.render(Attempt(attempt), sleeping_job(), Unit(1, 0, 8), tmp_path)
            await body(host, at_work(host), news)
            nursery.cancel_scope.cancel()

    trio.run(main, clock=MockClock(autojump_threshold=0))


def prepared(news: list[EngineEvent]) -> list[Attempt]:
    """Which units were said to be prepared since this was last asked."""
    said = [each.attempt for each in news if isinstance(each, EngineWorking)]
    news.clear()
    return said


def test_as_long_as_a_renderer_computes_its_unit_is_reported_as_working(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def body(host: EngineHost, renderer: FakeRenderer, news: list[EngineEvent]) -> None:
        await trio.sleep(HOURS)
        said = prepared(news)
        assert set(said) == {1}, "of those that wait behind it nobody says so"
        assert len(said) >= HOURS / CHECK_SECONDS - 1
        # the scene is open, and the renderer is compiled
        hears(host, Compiling(), Opened())
        await trio.sleep(HOURS)
        assert prepared(news)
        # and also once there are pixels
        hears(host, Progress(1, 0.1))
        assert news == [EngineProgress(Attempt(1), 0.1)]
        await trio.sleep(HOURS)
        assert prepared(news)
        assert Computing(is_computing=True) in renderer.said

    play(tmp_path, monkeypatch, body)


def test_output_counts_as_activity_only_until_progress_can_be_expected(tmp_path, monkeypatch) -> None:
    async def body(host: EngineHost, renderer: FakeRenderer, news: list[EngineEvent]) -> None:
        renderer.busy, renderer.logged = False, 80
        await trio.sleep(60.0)
        assert prepared(news) == [1]
        hears(host, Opened(), Progress(1, 0.5))
        renderer.logged = 160
        await trio.sleep(60.0)
        assert not prepared(news)
        assert Computing(is_computing=True) not in renderer.said
        hears(host, Active(is_progress=True))
        assert news == [EngineWorking(Attempt(1), is_progress=True)]

    play(tmp_path, monkeypatch, body)


def test_of_a_renderer_that_hangs_nothing_is_said(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def body(_host: EngineHost, renderer: FakeRenderer, news: list[EngineEvent]) -> None:
        await trio.sleep(60.0)
        assert prepared(news)
        renderer.busy = False
        await trio.sleep(HOURS)
        assert not prepared(news)

    play(tmp_path, monkeypatch, body)


def test_a_unit_that_was_given_up_is_not_spoken_of(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def body(host: EngineHost, _renderer: FakeRenderer, news: list[EngineEvent]) -> None:
        host.stop(Attempt(1), patience=HOURS)
        await trio.sleep(60.0)
        assert not prepared(news)

    play(tmp_path, monkeypatch, body)


def test_a_scene_that_fits_only_alone_is_opened_once_the_other_job_has_given_its_memory_back(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def body(host: EngineHost, first: FakeRenderer, news: list[EngineEvent]) -> None:
        # given a job that has its turn after another, which keeps its scene open
        hears(host, Opened(), *(Done(attempt, Unit(1, 0, 8), 1.0, b"") for attempt in (1, 2)))
        host.render(Attempt(3), sleeping_job(seed=1), Unit(1, 0, 8), tmp_path)
        crowded = at_work(host)
        assert not first.ended.is_set()
        assert crowded.memory == machine_memory() - first.held()
        # when what that one leaves is too little
        news.clear()
        hears(host, OpenRefused("too large", needs=7))
        # then it ends, and the scene is opened anew with all the memory there is
        alone = at_work(host)
        assert first.ended.is_set() and crowded.ended.is_set()
        assert alone.memory == machine_memory()
        assert [type(one) for one in alone.said] == [Open, RenderUnit]
        assert news == []
        # and only if that does not help either it is too large
        hears(host, OpenRefused("too large", needs=7))
        assert [type(one) for one in news] == [EngineFailed]

    play(tmp_path, monkeypatch, body)


def test_a_renderer_process_learns_that_the_node_saw_it_compute(monkeypatch) -> None:
    monkeypatch.setattr(child, "end_all", lambda: None)
    renderer = child.RendererChild(None, BytesIO(frame(Computing(is_computing=True))), None)

    renderer._read()

    assert renderer._is_computing
