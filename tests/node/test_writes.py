"""Small files are saved off the event loop, and nothing acknowledges a change before it is saved."""

from __future__ import annotations

import errno
import threading
from functools import partial
from types import SimpleNamespace

import pytest
import trio
import trio.testing

from mesh.blocks.records import RecordStore
from mesh.identity.files import write_private
from mesh.model.ids import JobId, NodeId
from mesh.node.dispatcher import EffectDispatcher
from mesh.node.writes import RETRY_SECONDS, BackgroundWrites
from mesh.system.sync_guard import forbid_syncs
from mesh.wire.effects import Send
from mesh.wire.journal import CheckupRequest
from mesh.wire.orders import OrdersNews


def running(body, survive=None, **options):
    async def main():
        writes = BackgroundWrites(survive)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(writes.run)
            await body(writes)
            nursery.cancel_scope.cancel()

    trio.run(main, **options)


def test_a_receipt_waits_for_a_slow_disk_and_other_messages_do_not():
    disk, happened = threading.Event(), []
    transport = SimpleNamespace(send=lambda _to, message: happened.append(message))
    receipt, other = OrdersNews((), ()), CheckupRequest(1, probe_back=False)

    async def body(writes):
        dispatcher = EffectDispatcher(transport, None, None, None, None, writes, None)
        writes.submit("orders", lambda: (disk.wait(), happened.append("saved")))
        await trio.testing.wait_all_tasks_blocked()
        for message in (receipt, other):
            dispatcher.carry_out(Send(NodeId(bytes(32)), message))
        disk.set()
        await writes.written()
        await trio.testing.wait_all_tasks_blocked()

    running(body)
    assert happened == [other, "saved", receipt]


def test_only_the_newest_content_is_written_also_when_the_node_stops():
    written = []

    async def body(writes):
        for content in ("old", "new"):
            writes.submit("roster", partial(written.append, content))

    running(body)
    assert written == ["new"]


def test_a_write_that_fails_is_logged_once_and_tried_again(caplog):
    tries, clock = [], trio.testing.MockClock()

    def write():
        tries.append(1)
        if len(tries) < 3:
            raise OSError(errno.ENOSPC, "it is full")

    async def body(writes):
        writes.submit("The roster", write)
        for _ in range(5):
            await writes.written()
            await trio.testing.wait_all_tasks_blocked()
            clock.jump(RETRY_SECONDS)
            await trio.testing.wait_all_tasks_blocked()

    running(body, clock=clock)
    assert (len(tries), caplog.messages) == (3, ["The roster cannot be saved: it is full."])


def test_a_bug_in_one_write_is_reported_and_the_others_are_made():
    errors, written = [], []

    async def body(writes):
        writes.submit("roster", lambda: 1 / 0)
        writes.submit("keys", partial(written.append, "keys"))
        await writes.written()

    running(body, lambda error, _of: errors.append(type(error)))
    assert (errors, written) == ([ZeroDivisionError], ["keys"])


def test_the_guard_notices_a_sync_on_the_loop_but_not_in_a_thread(tmp_path):
    async def main(write):
        with forbid_syncs():
            with pytest.raises(AssertionError, match="fsync on the event loop"):
                write()
            await trio.to_thread.run_sync(write)

    trio.run(main, partial(write_private, tmp_path / "file", b""))
    with RecordStore(tmp_path / "records.sqlite") as store:
        trio.run(main, partial(store.write, [(JobId(bytes(32)), ("job",), b"")]))
