"""Enforces the rate limit and the transfer hours that mesh.toml sets for a link to another site.

The sender waits before each block. The receiver delays its next read, so that TCP slows the sender down.
Both directions share one rate. Outside the hours, no blocks are sent or requested.
"""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime, time

import trio

from mesh.config.values import Hours


class RateLimiter:
    def __init__(
        self,
        rate: int,
        hours: Hours | None,
        sharers: Callable[[], int],
        clock: Callable[[], time] = lambda: datetime.now().time(),  # hours are in local time
    ) -> None:
        """`rate` is in bytes per second, or 0 for no limit. `sharers` returns how many nodes share the
        rate, including this one."""
        self._rate = rate
        self._hours = hours
        self._sharers = sharers
        self._clock = clock
        self._free_at = 0.0

    async def take(self, size: int) -> None:
        """Wait until `size` more bytes may be transferred."""
        if not self._rate:
            return
        begins = max(trio.current_time(), self._free_at)
        self._free_at = begins + size * max(1, self._sharers()) / self._rate
        await trio.sleep_until(begins)

    @property
    def rate(self) -> int:
        """The configured bytes per second for the whole site, or 0 for no limit."""
        return self._rate

    @property
    def is_open(self) -> bool:
        """Whether blocks may be transferred at this time of day."""
        return self._hours is None or not self._hours.seconds_until(self._clock())

    async def opened(self) -> None:
        """Wait until the link's transfer hours begin."""
        while self._hours is not None:
            seconds = self._hours.seconds_until(self._clock())
            if not seconds:
                return
            await trio.sleep(min(seconds, 60.0))  # check again in case the clock was changed
