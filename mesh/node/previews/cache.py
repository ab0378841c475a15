"""A cache of bytes in memory, which drops the entries that were used least recently."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Awaitable, Callable, Hashable
from weakref import WeakValueDictionary

import trio

_ENTRY_BYTES = 512
"""Counted for each entry, so that empty ones are bounded too."""


class ByteCache:
    def __init__(self, capacity: int) -> None:
        self._free = capacity
        self._entries: OrderedDict[Hashable, bytes] = OrderedDict()
        self._locks: WeakValueDictionary[Hashable, trio.Lock] = WeakValueDictionary()

    async def get(self, key: Hashable, make: Callable[[], Awaitable[bytes]]) -> bytes:
        """Return the entry, and call `make` if there is none. Callers with the same key wait for each other."""
        async with self._locks.setdefault(key, trio.Lock()):
            if key in self._entries:
                self._entries.move_to_end(key)
                return self._entries[key]
            data = self._entries[key] = await make()
            self._free -= len(data) + _ENTRY_BYTES
            while self._free < 0:
                self._free += len(self._entries.popitem(last=False)[1]) + _ENTRY_BYTES
            return data
