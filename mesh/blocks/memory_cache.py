"""An in-memory cache of recently transferred blocks.

Many nodes request a scene at the same time. Without the cache, the same blocks would be read, decompressed
and verified for each of them.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable

from mesh.model.ids import Digest
from mesh.wire.blocks import BlockData

_OVERHEAD = 512
"""Approximate memory overhead per block, in bytes."""


class MemoryCache:
    def __init__(self, capacity: int) -> None:
        """`capacity` is in bytes."""
        self._free_bytes = capacity
        self._blocks: OrderedDict[Digest, BlockData] = OrderedDict()

    def get(self, digest: Digest) -> BlockData | None:
        return self._blocks.get(digest)

    def add(self, blocks: Iterable[BlockData]) -> None:
        """Add verified blocks, and evict the oldest ones if necessary. The shorter form of a block is kept."""
        for block in blocks:
            known = self._blocks.get(block.digest)
            if known is None or len(block.data) < len(known.data):
                self._blocks[block.digest] = block
                self._free_bytes -= len(block.data) + (_OVERHEAD if known is None else -len(known.data))
        while self._free_bytes < 0:
            self._drop_oldest()

    def clear(self) -> None:
        while self._blocks:
            self._drop_oldest()

    def _drop_oldest(self) -> None:
        _, block = self._blocks.popitem(last=False)
        self._free_bytes += len(block.data) + _OVERHEAD
