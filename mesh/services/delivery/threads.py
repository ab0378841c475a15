"""The threads in which deliveries touch their destinations."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable
from typing import TypeVar

import trio

T = TypeVar("T")

DISK_SECONDS = 5.0
"""How long a request waits for reads of a destination that the delivery can also make up for later."""
_PER_MOUNT = 4


class DiskThreads:
    """Each mount has its own threads, so a share that hangs holds up only its own deliveries. A call that is cancelled leaves
    its thread behind, so it never delays the node's shutdown."""

    def __init__(self) -> None:
        self._limits: dict[str, trio.CapacityLimiter] = defaultdict(lambda: trio.CapacityLimiter(_PER_MOUNT))

    async def run(self, mount: str, function: Callable[[], T]) -> T:
        return await trio.to_thread.run_sync(function, abandon_on_cancel=True, limiter=self._limits[mount])


async def in_own_thread(function: Callable[[], T]) -> T:
    """For a call that a client waits for. It takes no thread from the deliveries, or from the rest of the node."""
    return await trio.to_thread.run_sync(
        function, abandon_on_cancel=True, limiter=trio.CapacityLimiter(math.inf)
    )
