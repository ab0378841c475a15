"""Lets tests notice code that waits for the disk on a node's event loop, where it would stall every connection."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager

_loop_threads: set[int] = set()


@contextmanager
def forbid_syncs() -> Iterator[None]:
    """Within the block, syncing on this thread raises AssertionError."""
    _loop_threads.add(threading.get_ident())
    try:
        yield
    finally:
        _loop_threads.discard(threading.get_ident())


def check_may_sync() -> None:
    """Call this before anything that may wait for the disk to flush."""
    if threading.get_ident() in _loop_threads:
        raise AssertionError("fsync on the event loop: use trio.to_thread.run_sync or node.writes")
