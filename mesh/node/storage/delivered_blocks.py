"""Gets the blocks of evicted results from the user's files, for peers and for this node (`mesh/blocks/delivered.py`).

Those files may be on a drive that sleeps or hangs, so they are read in threads of their own, which can be abandoned.
"""

from __future__ import annotations

from collections.abc import AsyncGenerator, Collection, Container, Sequence
from contextlib import aclosing, suppress

import trio

from mesh.blocks.errors import DiskFault
from mesh.blocks.recipe import BlockRef
from mesh.blocks.store import BlockStore
from mesh.model.ids import Digest, JobId
from mesh.wire.blocks import BlockData, BlockForm

_THREADS = 4
_BLOCKS_AT_ONCE = 8
_DRIVE_SECONDS = 30.0
"""Files that take longer count as missing. A sleeping drive needs about ten."""


class DeliveredBlocks:
    def __init__(self, store: BlockStore, limiter: trio.CapacityLimiter) -> None:
        """`limiter` is that of the store's threads."""
        self._store, self._index, self._limiter = store, store.delivered, limiter
        self._readers = trio.CapacityLimiter(_THREADS)

    async def read(self, digests: Collection[Digest]) -> AsyncGenerator[list[BlockData], None]:
        """Yield those of the blocks that can be read, in batches."""
        known = await self.known(digests)
        for start in range(0, len(known), _BLOCKS_AT_ONCE):
            with trio.move_on_after(_DRIVE_SECONDS) as patience:
                blocks = await trio.to_thread.run_sync(
                    self._read,
                    known[start : start + _BLOCKS_AT_ONCE],
                    abandon_on_cancel=True,
                    limiter=self._readers,
                )
            if patience.cancelled_caught:
                return
            yield blocks

    async def known(self, digests: Collection[Digest]) -> list[Digest]:
        if digests and self._index.exists:
            with suppress(DiskFault):
                return await trio.to_thread.run_sync(self._index.known, digests, limiter=self._limiter)
        return []

    async def restore(self, parts: Sequence[BlockRef]) -> bool:
        """Copy missing blocks into the store. Returns whether there were any. Raises DiskFault."""
        wanted, has_any = {part.digest: part for part in parts}, False
        async with aclosing(self.read(wanted)) as batches:
            async for blocks in batches:
                found = [(wanted[block.digest], block) for block in blocks]
                await trio.to_thread.run_sync(self._store.save, found, limiter=self._limiter)
                has_any |= bool(found)
        return has_any

    async def forget(self, job: JobId) -> None:
        with suppress(DiskFault):  # the next start tries again
            await trio.to_thread.run_sync(self._index.forget, job, limiter=self._limiter)

    async def keep_only(self, jobs: Container[JobId]) -> None:
        with suppress(DiskFault):
            for job in await trio.to_thread.run_sync(self._index.jobs, limiter=self._limiter):
                if job not in jobs:
                    await self.forget(job)

    def _read(self, digests: Sequence[Digest]) -> list[BlockData]:
        with suppress(DiskFault):
            found = ((digest, self._index.read(digest)) for digest in digests)
            return [BlockData(digest, BlockForm.PLAIN, data) for digest, data in found if data]
        return []
