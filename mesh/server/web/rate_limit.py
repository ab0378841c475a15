"""Token buckets, one for each client."""

from __future__ import annotations

import math
from collections import OrderedDict

from mesh.services.web.errors import TooManyRequests

MAX_CLIENTS = 10_000


class RequestLimit:
    def __init__(self, what: str, burst: int, per_second: float) -> None:
        """`what` names the counted things in the error message."""
        self._what = what
        self._burst = burst
        self._rate = per_second
        self._buckets: OrderedDict[str, tuple[float, float]] = OrderedDict()
        """Each client's tokens and the time at which it had them. The least recently used is first."""

    def check(self, client: str, now: float) -> float:
        """Return the client's tokens. Raises TooManyRequests if it has none."""
        tokens, then = self._buckets.get(client, (self._burst, now))
        tokens = min(self._burst, tokens + (now - then) * self._rate)
        if tokens < 1:
            raise TooManyRequests(what=self._what, seconds=math.ceil((1 - tokens) / self._rate))
        return tokens

    def spend(self, client: str, now: float) -> None:
        """Raises TooManyRequests."""
        self._buckets[client] = (self.check(client, now) - 1, now)
        self._buckets.move_to_end(client)
        if len(self._buckets) > MAX_CLIENTS:
            self._buckets.popitem(last=False)
