"""Engine hosts for tests, and what they tell."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path
from unittest.mock import patch

import trio

from mesh.engines.hosting.events import EngineEvent, EngineProgress, EngineWarned, EngineWorking
from mesh.engines.hosting.host import EngineHost
from mesh.engines.registry import TEST_ENGINES
from mesh.engines.sandbox.launch import CACHE
from mesh.engines.sleep import Options, Sleep
from mesh.model.ids import Digest
from mesh.model.manifest import Manifest
from mesh.model.traits import Picture
from mesh.wire.base import Message
from tests.support.clocks import IdleClock
from tests.support.real_nodes import PATIENCE
from tools.harness.jobs import engine_parts


def sleeping_job(milliseconds: int = 8, seed: int = 0) -> Manifest:
    """A job of 8 buckets a frame that takes `milliseconds` a frame."""
    return Manifest(
        name="nap",
        submitter="tester@here",
        submitted_ms=0,
        scene_root=Digest(bytes(32)),
        entry="none",
        frames=(1, 2, 3),
        **engine_parts(Sleep(), Picture(64, 32, 16), Options(milliseconds, seed)),
    )


def environment(folder: Path) -> dict[str, str]:
    """Of a renderer process that has the engines for tests."""
    return {CACHE: str(folder / "kernels"), TEST_ENGINES: "1"}


class Listener:
    """Collects what the host tells, and lets a test wait for the next answer. Neither progress is one, nor that a
    scene is still being opened, which is told or not by how busy the machine is."""

    def __init__(self) -> None:
        self.progress: list[EngineProgress] = []
        self._answers, self._queue = trio.open_memory_channel[EngineEvent](100)

    def __call__(self, news: Sequence[EngineEvent]) -> None:
        for each in news:
            if isinstance(each, EngineProgress):
                self.progress.append(each)
            elif not isinstance(each, EngineWorking):
                self._answers.send_nowait(each)

    async def outcome(self) -> EngineEvent:
        """Like `next`, but skips warnings, such as those about files that the sandbox has refused."""
        while isinstance(event := await self.next(), EngineWarned):
            pass
        return event

    async def next(self) -> EngineEvent:
        with trio.fail_after(PATIENCE):
            return await self._queue.receive()


def hears(host: EngineHost, *said: Message) -> None:
    """The renderer used last says this."""
    host._on_messages(host._open.jobs[-1].renderer, said)


def with_host(tmp_path: Path, body: Callable[[EngineHost, Listener], Awaitable[None]]) -> None:
    async def main() -> None:
        listener = Listener()
        (tmp_path / "none").touch()  # the scene
        host = EngineHost(tmp_path / "spool", 1, listener, environment(tmp_path))
        async with trio.open_nursery() as nursery:
            nursery.start_soon(host.run)
            await body(host, listener)
            nursery.cancel_scope.cancel()
        assert host.pid is None

    # A renderer that is slow to exit would be killed, and reported with that signal instead of its own status.
    with patch("mesh.engines.hosting.renderer._LAST_SECONDS", PATIENCE):
        trio.run(main, clock=IdleClock())
