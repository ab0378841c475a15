"""Runs the watcher of a folder on the virtual clock, in place of its process."""

from __future__ import annotations

import math
from collections.abc import Callable
from concurrent.futures import Executor, Future
from contextlib import suppress
from functools import partial
from pathlib import Path
from unittest.mock import patch

import trio

from mesh.config.watch import WatchConfig
from mesh.control.client import Client
from mesh.errors import MeshError
from mesh.services.watching import watcher
from mesh.services.watching.scanner import FolderScanner
from mesh.services.watching.submission import submit_watched
from tests.problems.lab import Lab
from tests.support.one_process import fibers
from tests.week.model import DESK
from tests.week.painter import HEIGHT, WIDTH

JOB_FILE = f'file = "scene.txt"\nengine = "command"\ntemplate = "paint"\nresolution = "{WIDTH}x{HEIGHT}"\nframes = "1"\n'


class _AtOnce(Executor):
    def submit(self, function, /, *arguments):
        future = Future()
        try:
            future.set_result(function(*arguments))
        except OSError as error:
            future.set_exception(error)
        return future


class _Watcher:
    """The part of `Child` that `FolderWatch` uses."""

    def __init__(self, lab: Lab, config: WatchConfig, starts: Callable[[], bool]) -> None:
        self._send, self._lines = trio.open_memory_channel(math.inf)
        if starts():
            fibers.start(partial(trio.to_thread.run_sync, self._run, lab, config, abandon_on_cancel=True))
        else:
            self._send.close()

    def _run(self, lab: Lab, config: WatchConfig) -> None:
        with suppress(trio.BrokenResourceError, MeshError), Client.connect(lab.client().paths) as client:
            report = partial(watcher.report, self._send.send_nowait)
            scanner = FolderScanner(
                config, client, _AtOnce(), report, lambda request, _: submit_watched(request, client.paths)
            )
            watcher.watch(scanner, config, self._send.send_nowait)

    async def lines(self, seconds: float):
        while True:
            with trio.fail_after(seconds):
                line = await anext(self._lines, None)
            if line is None:
                return
            if line:
                yield line.encode()

    async def exited(self) -> None:
        await trio.lowlevel.checkpoint()

    def __enter__(self) -> _Watcher:
        return self

    def __exit__(self, *_error: object) -> None:
        self._lines.close()


def watch(lab: Lab, folder: Path, starts: Callable[[], bool] = lambda: True) -> None:
    """Have the submitter watch a folder. A watcher exits at once unless `starts` returns true."""
    lab.is_spent = True
    config = WatchConfig(str(folder), settle_seconds=2, allow_templates=("paint",))
    lab.keep(patch("mesh.services.watching.service.Child", lambda *_, **__: _Watcher(lab, config, starts)))
    lab.stop(DESK)
    with (lab.farm.nodes[DESK].home / "mesh.toml").open("a") as file:
        file.write(f'[[watch]]\nfolder = "{folder}"\n')
    lab.start(DESK)
