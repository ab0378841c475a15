"""What a node fetches before a job exists, and when it stops."""

from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest
import trio
from trio.testing import MockClock, wait_all_tasks_blocked

from mesh.node.storage import early_transfer
from mesh.node.storage.blob_waiters import BlobWaiters
from mesh.node.storage.early_transfer import HANDOVER_SECONDS, MAX_UPLOADS, SILENT_SECONDS, EarlyFetcher
from mesh.wire.effects import BlobReady, DropBlob, Fetch, MessageReceived
from mesh.wire.expected import FilesStored, StoringEnded

ADA, WORKER, ROOM = b"a" * 32, b"w" * 32, 1000
FIVE = [FilesStored(7, batch, 100, ()) for batch in range(5)]


@pytest.fixture
def play(monkeypatch):
    """Play messages, finished batches and pauses. Return the batches that were fetched and dropped, and the holds left."""

    async def in_place(function, *arguments):
        await trio.lowlevel.checkpoint()
        return function(*arguments)

    async def main(steps, sender, fits):
        fed, store = [], Mock()
        waiters = BlobWaiters(fed.append)
        async with trio.open_nursery() as nursery:
            disk = SimpleNamespace(start=nursery.start_soon, store=store, room=lambda: ROOM)
            disk.scene_room = Mock(fits_ahead=AsyncMock(return_value=fits))
            fetcher = EarlyFetcher(disk, waiters, lambda node: node == ADA)
            for step in steps:
                if isinstance(step, float):
                    await trio.sleep(step)
                elif isinstance(step, BlobReady):
                    waiters.settle(step)
                else:
                    fetcher.hear(MessageReceived(sender, step))
                await wait_all_tasks_blocked()
            nursery.cancel_scope.cancel()
            roots = [sorted(one.root for one in fed if isinstance(one, kind)) for kind in (Fetch, DropBlob)]
            return *roots, store.hold.call_count - store.release.call_count

    monkeypatch.setattr(early_transfer.trio.to_thread, "run_sync", in_place)
    return lambda *steps, sender=ADA, fits=True: trio.run(
        main, steps, sender, fits, clock=MockClock(autojump_threshold=0)
    )


def test_a_few_batches_are_fetched_at_a_time(play) -> None:
    assert play(*FIVE) == ([0, 1, 2], [], 1)
    assert play(*FIVE, BlobReady(1)) == ([0, 1, 2, 3], [], 1)


def test_open_batches_continue_briefly_after_storing_has_ended(play) -> None:
    assert play(*FIVE, StoringEnded(7), BlobReady(1)) == ([0, 1, 2], [], 1)
    assert play(*FIVE, StoringEnded(7), BlobReady(1), HANDOVER_SECONDS) == ([0, 1, 2], [0, 2], 0)


def test_a_silent_submitter_leaves_nothing_behind(play) -> None:
    assert play(*FIVE, SILENT_SECONDS) == ([0, 1, 2], [0, 1, 2], 0)


def test_nothing_is_fetched_for_a_member_that_may_not_submit(play) -> None:
    assert play(*FIVE, sender=WORKER) == ([], [], 0)


def test_a_scene_that_would_displace_most_of_the_cache_waits_for_its_job(play) -> None:
    assert play(FilesStored(7, 0, ROOM // 2 + 1, ()), SILENT_SECONDS) == ([], [], 0)


def test_nothing_is_fetched_onto_a_crowded_disk(play) -> None:
    assert play(*FIVE, SILENT_SECONDS, fits=False) == ([], [], 0)


def test_the_number_of_uploads_is_limited(play) -> None:
    fetched, _, _ = play(*(FilesStored(number, number, 1, ()) for number in range(20)))
    assert len(fetched) == MAX_UPLOADS
