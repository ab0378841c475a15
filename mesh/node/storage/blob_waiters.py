"""Lets tasks request a blob from the fetcher and wait until it arrives or fails."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import field

import trio

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, NodeId
from mesh.wire.effects import BlobFailed, BlobReady, DropBlob, Fetch


@dataclass(slots=True)
class _Wait:
    over: trio.Event = field(default_factory=trio.Event)
    reason: str | None = None
    """Why the fetch failed, if it did."""


class BlobWaiters:
    """Tracks the waiting tasks. `feed(event)` passes an event to the node's state machines."""

    def __init__(self, feed: Callable[[object], None]) -> None:
        self._feed = feed
        self._waits: dict[Digest, list[_Wait]] = {}

    async def fetch(
        self,
        root: Digest,
        holders: Sequence[NodeId],
        co_fetchers: Sequence[NodeId] = (),
        *,
        tentative: bool = False,
    ) -> str | None:
        """Fetch the whole blob to this node's disk. Returns None on success, or the reason for the
        failure. `co_fetchers` are nodes that fetch it too. A `tentative` fetch stops if the task is cancelled."""
        wait = _Wait()
        self._waits.setdefault(root, []).append(wait)
        self._feed(Fetch(root, tuple(holders), tuple(co_fetchers), tentative))
        try:
            await wait.over.wait()
        finally:
            self._forget(root, wait)
            if tentative and not wait.over.is_set() and root not in self._waits:
                self._feed(DropBlob(root))
        return wait.reason

    def _forget(self, root: Digest, wait: _Wait) -> None:
        """Remove a waiter that was answered or cancelled."""
        others = [one for one in self._waits.pop(root, []) if one is not wait]
        if others:
            self._waits[root] = others

    def settle(self, news: BlobReady | BlobFailed) -> None:
        """Wake the tasks that wait for this blob. Most blobs have none."""
        for wait in self._waits.pop(news.root, ()):
            wait.reason = news.reason if isinstance(news, BlobFailed) else None
            wait.over.set()
