"""A machine stays awake while it works and for a while afterwards."""

from contextlib import asynccontextmanager
from types import SimpleNamespace

import trio
import trio.testing

from mesh.node.rendering import keep_awake as module


def test_the_lock_spans_short_pauses_and_a_refusal_is_reported_once(monkeypatch):
    held, warnings = [], []

    @asynccontextmanager
    async def awake(reason, refused):
        began = trio.current_time()
        refused("Access denied")
        yield
        held.append((began, trio.current_time()))

    def is_working():
        return any(
            start <= trio.current_time() <= end for start, end in ((100, 200), (230, 300), (1000, 1010))
        )

    async def main():
        with trio.move_on_after(2000):
            await module.keep_awake(is_working, warnings.append)

    monkeypatch.setattr(module, "power", SimpleNamespace(can_stay_awake=lambda: True, awake=awake))
    trio.run(main, clock=trio.testing.MockClock(autojump_threshold=0))
    assert held == [(100, 360), (1000, 1070)]
    (warning,) = warnings
    assert "Access denied" in warning
