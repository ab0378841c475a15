"""Blocks between this node's disk and other nodes, many at a time.

The way to a thread and back costs more than checking and writing a block. So what comes while others are saved goes with the
next, and blocks that a peer asks for are read together: the busier a node is, the less each block costs it.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from itertools import compress

import trio

from mesh.blocks.errors import BlockAbsent, BlockCorrupt, DiskFault, WrongBytes
from mesh.blocks.events import BlockRejected, BlockStored, BlockUnusable, NotHere, SaveBlock, Serve
from mesh.blocks.recent import Recent
from mesh.blocks.store import BlockStore, Saved
from mesh.model.ids import Digest, NodeId
from mesh.wire.blocks import BlockData, BlockMissing, BlockRequest
from mesh.wire.effects import Together

SERVING = 32
"""Block requests of one peer that wait at once; more are answered as missing, and asked of others."""

_READ_BYTES = 1 << 20
"""Once so much is read for a request, it is sent."""
_RECENT_BYTES, _RECENT_SECONDS = 8 << 20, 5.0
"""So much of what has just passed stays in memory, until nothing has been saved for so long."""

Answer = Callable[[BlockData | BlockMissing], Awaitable[None]]


class Exchange:
    """`answer(event)` hands an event to the node's machines; `refused(fault)` hears, before that, what the disk did not
    take."""

    def __init__(
        self,
        store: BlockStore,
        limiter: trio.CapacityLimiter,
        answer: Callable[[object], None],
        refused: Callable[[DiskFault], None],
    ) -> None:
        self._store = store
        self._limiter = limiter
        self._answer = answer
        self._refused = refused
        self._unsaved: list[SaveBlock] = []
        """The fetcher asks for no more than a window beyond what is saved."""
        self._news = trio.Event()
        self._serving: Counter[NodeId] = Counter()
        self._recent = Recent(_RECENT_BYTES)

    def save(self, effect: SaveBlock) -> None:
        self._unsaved.append(effect)
        self._news.set()

    async def run(self) -> None:
        """Saves, until cancelled."""
        outcomes: Sequence[Saved | DiskFault]
        while True:
            with trio.move_on_after(_RECENT_SECONDS):
                await self._news.wait()
            if not self._news.is_set():
                self._recent.clear()
                continue
            self._news = trio.Event()
            batch, self._unsaved = self._unsaved, []
            blocks = [(each.part, each.block) for each in batch]
            try:
                outcomes = await trio.to_thread.run_sync(self._store.save, blocks, limiter=self._limiter)
            except DiskFault as error:
                self._refused(error)
                outcomes = [error] * len(batch)
            good = (isinstance(outcome, tuple) for outcome in outcomes)
            self._recent.add(each.block for each in compress(batch, good))
            self._answer(Together(tuple(map(_event, batch, outcomes))))

    async def serve(self, peer: NodeId, request: BlockRequest, send: Answer) -> None:
        """Answers a peer's request, as fast as the peer takes the blocks."""
        missing = await self._send(peer, request.digests, send)
        if missing:
            await send(BlockMissing(missing))

    async def pull(self, effect: Serve, send: Answer) -> None:
        """Sends a peer what is here of what it wants pulled through, and names the rest to the fetcher."""
        if self._serving[effect.asker] >= SERVING:
            await send(BlockMissing(effect.wanted.digests))  # else what is here would be fetched again
            return
        missing = await self._send(effect.asker, effect.wanted.digests, send)
        if missing:
            self._answer(NotHere(effect.asker, replace(effect.wanted, digests=missing)))

    async def _send(self, peer: NodeId, digests: tuple[Digest, ...], send: Answer) -> tuple[Digest, ...]:
        """Returns those that cannot be sent."""
        if self._serving[peer] >= SERVING:
            return digests
        unread: deque[Digest] = deque()
        sent = set()
        self._serving[peer] += 1
        try:
            for digest in digests:
                if (block := self._recent.get(digest)) is None:
                    unread.append(digest)
                else:
                    await send(block)
                    sent.add(digest)
            while unread:
                blocks = await trio.to_thread.run_sync(self._read, unread, limiter=self._limiter)
                self._recent.add(blocks)
                for block in blocks:
                    await send(block)
                    sent.add(block.digest)
        finally:
            self._serving[peer] -= 1
            self._serving += Counter()
        return tuple(digest for digest in digests if digest not in sent)

    def _read(self, unread: deque[Digest]) -> list[BlockData]:
        """Takes some from the front, and returns those of them that are here."""
        blocks = []
        room = _READ_BYTES
        while unread and room > 0:
            try:
                blocks.append(self._store.get_data(unread.popleft()))
            except (BlockAbsent, BlockCorrupt, DiskFault):
                continue
            room -= len(blocks[-1].data)
        return blocks


def _event(saved: SaveBlock, outcome: Saved | DiskFault) -> BlockStored | BlockRejected | BlockUnusable:
    digest = saved.part.digest
    if isinstance(outcome, tuple):
        return BlockStored(digest, outcome)
    if isinstance(outcome, WrongBytes):
        return BlockRejected(digest, saved.sender)
    return BlockUnusable(digest, str(outcome))
