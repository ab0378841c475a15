"""The node's side of a watched folder."""

from __future__ import annotations

import sys
from types import SimpleNamespace
from unittest.mock import Mock

import trio
import trio.testing

from mesh.services.watching.conditions import WatcherState
from mesh.services.watching.service import log_reports
from mesh.system import processes
from mesh.system.child import Child


def test_a_watcher_that_hangs_is_reported_and_killed_without_blocking_the_node():
    program = """print('{"text": "submitted", "warning": false}', flush=True); input()"""
    clock, said = trio.testing.MockClock(), []

    def say(_kind, text):
        said.append(text)
        clock.autojump_threshold = 0

    async def follow():
        with Child((sys.executable, "-S", "-c", program), keep_input_open=True) as child:
            return child, await log_reports(child, SimpleNamespace(say=say), Mock())

    child, reason = trio.run(follow, clock=clock)
    assert said == ["submitted"]
    assert reason is WatcherState.SILENT
    assert processes.was_killed(child.wait())


def test_windows_line_endings_and_the_output_of_libraries_do_no_harm():
    output = b'\r\nloading\r\n[]\r\n{"text": "refused", "warning": true}\r\n'
    said, warned = [], []
    log = SimpleNamespace(
        say=lambda _kind, text: said.append(text), warn=lambda _kind, text: warned.append(text)
    )

    async def follow():
        with Child((sys.executable, "-S", "-c", f"import os; os.write(1, {output!r})")) as child:
            return await log_reports(child, log, Mock())

    assert trio.run(follow) is WatcherState.EXITED
    assert (said, warned) == (["loading", "[]"], ["refused"])
