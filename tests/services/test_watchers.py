"""The node's side of a watched folder."""

from __future__ import annotations

import sys
from types import SimpleNamespace

import trio
import trio.testing

from mesh.services import watchers
from mesh.system import processes


def test_a_watcher_that_hangs_is_reported_and_killed_without_blocking_the_node():
    program = """print('{"text": "submitted", "warning": false}', flush=True); input()"""
    process = processes.start((sys.executable, "-S", "-c", program), stdin=-1, stdout=-1, detached=True)
    clock, said = trio.testing.MockClock(), []

    def say(_kind, text):
        said.append(text)
        clock.autojump_threshold = 0

    reason = trio.run(watchers._follow, process, SimpleNamespace(say=say), clock=clock)
    assert said == ["submitted"]
    assert "has not answered for 60 s" in reason
    assert processes.was_killed(process.wait())
