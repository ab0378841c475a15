"""A counter that increases whenever the node's status changes, so that clients can wait for changes."""

from __future__ import annotations

import trio


class Revision:
    def __init__(self) -> None:
        self.number = 0
        self._changed = trio.Event()

    def bump(self) -> None:
        """Record a change. Waiting tasks wake only after the caller has finished its current step."""
        self.number += 1
        if self._changed.statistics().tasks_waiting:
            self._changed.set()
            self._changed = trio.Event()

    async def wait_change(self, number: int) -> None:
        """Wait until the revision differs from `number`."""
        while self.number == number:
            await self._changed.wait()
