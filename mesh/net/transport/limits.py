"""Limits for unauthenticated clients, in total and per address, so that one client cannot lock others out."""

from __future__ import annotations

import ipaddress
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from mesh.net.transport.websocket import Broken

MAX_ORIGINS = 1024


class ConnectionLimiter:
    def __init__(self, total: int, each: int) -> None:
        self._total = total
        self._each = each
        self._inside: Counter[str] = Counter()

    @contextmanager
    def place(self, host: str) -> Iterator[ConnectionSlot]:
        """Reserve a slot for a connection from `host`. Raises Broken if a limit is reached."""
        origin = origin_of(host)
        if self._inside.total() >= self._total or self._inside[origin] >= self._each:
            raise Broken(f"too many unauthenticated connections from {origin}")
        self._inside[origin] += 1
        place = ConnectionSlot(self._inside, origin)
        try:
            yield place
        finally:
            place.leave()


class ConnectionSlot:
    def __init__(self, inside: Counter[str], origin: str) -> None:
        self._inside = inside
        self._origin = origin
        self._left = False

    def leave(self) -> None:
        """Release the slot, because the client has authenticated or disconnected."""
        if not self._left:
            self._left = True
            self._inside[self._origin] -= 1
            self._inside += Counter()  # drops the zero counts


class FailedAttempts:
    """Counts the failed join attempts of the last minute, per address."""

    def __init__(self, most: int) -> None:
        self._most = most
        self._at: dict[str, list[float]] = {}

    def add(self, host: str, now: float) -> None:
        origin = origin_of(host)
        recent = self._recent(origin, now)
        self._at.pop(origin, None)
        self._at[origin] = [*recent, now][-self._most :]
        if len(self._at) > MAX_ORIGINS:
            del self._at[next(iter(self._at))]

    def too_many(self, host: str, now: float) -> bool:
        return len(self._recent(origin_of(host), now)) >= self._most

    def _recent(self, origin: str, now: float) -> list[float]:
        return [at for at in self._at.get(origin, ()) if at > now - 60]


def origin_of(host: str) -> str:
    """Return the key under which `host` is counted. An IPv6 client controls a whole /64 network."""
    try:
        address = ipaddress.ip_address(host.partition("%")[0])
    except ValueError:
        return host
    if isinstance(address, ipaddress.IPv6Address):
        if address.ipv4_mapped is not None:
            return str(address.ipv4_mapped)
        return str(ipaddress.IPv6Network((address, 64), strict=False))
    return str(address)
