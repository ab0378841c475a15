"""Requests that lack disk space get it in their order."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
import trio
from trio.testing import MockClock

from mesh.api.bodies.core import JobTerms
from mesh.services.jobs.pending_room import RoomQueue
from mesh.services.jobs.pending_shelf import PendingRecord, PendingStore


@pytest.mark.parametrize("interval", [7, 47, 101])
@pytest.mark.parametrize(
    ("kind", "names", "expected"),
    [
        ("", "", "abcde"),
        ("urgent", "d", "dabce"),
        ("cancelled", "a", "bcde"),
        ("hung", "a", "bcde"),
        ("too large", "abcd", "e"),
    ],
)
def test_the_first_request_that_fits_gets_the_room(tmp_path, interval, kind, names, expected):
    urgent, cancelled, hung, too_large = (
        names * (kind == one) for one in ("urgent", "cancelled", "hung", "too large")
    )
    store = PendingStore(tmp_path, 7, print, lambda: None)
    queue, started = RoomQueue(store, 30), []

    async def request(name):
        terms = JobTerms(priority=1 + (name in urgent))
        store.records[name] = PendingRecord(name, ord(name), SimpleNamespace(terms=terms))
        while store.waits(name):
            await queue.wait(name)
            if name in hung:
                await trio.sleep_forever()
            if store.waits(name) and name not in too_large and len(started) < trio.current_time() // interval:
                started.append(name)
                del store.records[name]
        queue.leave(name)

    async def main():
        with trio.move_on_after(600):
            async with trio.open_nursery() as nursery:
                for name in "cebad":
                    nursery.start_soon(request, name)
                    await trio.sleep(1)
                store.records.pop(cancelled, None)

    trio.run(main, clock=MockClock(autojump_threshold=0))

    assert "".join(started) == expected
