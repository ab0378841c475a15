"""A client gets a small result that is stored on its node at the cost of one call to a thread."""

from __future__ import annotations

from random import Random
from types import SimpleNamespace

import pytest
import trio

from mesh.blocks.store import BlockStore
from mesh.node.storage.disk import NodeDisk
from mesh.services.payloads import Payloads

ME, OTHER, JOB = b"me", b"other", b"job"
FRAME = Random(1).randbytes(20_000)


@pytest.fixture
def store(tmp_path):
    with BlockStore(tmp_path / "cache", 1 << 30) as store:
        yield store


@pytest.fixture
def read(store, monkeypatch):
    """Returns a function for what is read, and the number of calls to threads. Its node has neither a fetcher nor views of jobs."""
    calls, run_sync = [], trio.to_thread.run_sync
    monkeypatch.setattr(
        trio.to_thread,
        "run_sync",
        lambda *words, **options: calls.append(words) or run_sync(*words, **options),
    )

    def read(root, size, holders=(OTHER, ME)):
        result = SimpleNamespace(size=size, holders=holders) if holders else None
        jobs = SimpleNamespace(result_of=lambda _job, _root: result)
        node = SimpleNamespace(me=ME, jobs=jobs, disk=NodeDisk(store, None, print, print))
        return trio.run(Payloads(node).read_small, root, JOB), len(calls)

    return read


@pytest.mark.parametrize("data", [b"7\n", FRAME], ids=["in its recipe", "in a block"])
def test_a_small_result_is_read_at_once(store, read, data):
    assert read(*store.put_blob([data])) == (data, 1)


@pytest.mark.parametrize(
    ("size", "holders"), [(1 << 20, (ME,)), (len(FRAME), (OTHER,)), (len(FRAME), ())], ids=str
)
def test_the_disk_is_not_asked_for_a_large_result_a_remote_one_or_another_blob(store, read, size, holders):
    assert read(store.put_blob([FRAME])[0], size, holders) == (None, 0)


@pytest.mark.parametrize("error", [-1, 1])
def test_a_result_of_another_size_than_announced_is_left_to_the_stream(store, read, error):
    assert read(store.put_blob([FRAME])[0], len(FRAME) + error) == (None, 1)


def test_a_result_that_the_disk_has_lost_is_left_to_the_fetcher(read):
    assert read(bytes(32), 5) == (None, 1)
