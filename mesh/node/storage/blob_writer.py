"""Writes small blobs to disk in batches (group commit).

A sync takes milliseconds regardless of size, so syncing each blob would limit a node to a few hundred
results per second. A blob is reported as stored only after the sync. Pins are written with the batch, in
request order, and are retried if the disk is full.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

import trio

from mesh.blocks.errors import BadRecipe, DiskFault
from mesh.blocks.recipe import INLINE_MAX, BlockRef, decode_recipe, digest_of, inline_recipe
from mesh.blocks.store import BlockStore
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, JobId
from mesh.wire.effects import EventBatch

AGAIN_SECONDS = 1.0
"""Delay before a failed write is retried."""


@dataclass(frozen=True, slots=True)
class BlobStored:
    """A blob has been stored. Holds its root digest and root block."""

    root: Digest
    block: bytes


@dataclass(frozen=True, slots=True)
class BlobNotStored:
    reason: str


Outcome = BlobStored | BlobNotStored
Answer = Callable[[Outcome], object]
"""Converts the outcome of a write into an event for the state machines."""


@dataclass(frozen=True, slots=True)
class _Put:
    """A request to store a one-block blob for `owner`. If `root` is set, the block must have that digest."""

    owner: JobId
    block: bytes
    root: Digest | None
    answer: Answer


@dataclass(frozen=True, slots=True)
class _Pin:
    """A request to pin `root` for `owner`. None releases all of the owner's pins, and `is_removal` this one."""

    owner: JobId
    root: Digest | None
    is_removal: bool = False
    expires: bool = False


class BlobWriter:
    """`answer(event)` passes an event to the node's state machines. A failed write is first reported to
    `refused(fault)`."""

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
        self._waiting: list[_Put | _Pin] = []
        self._news = trio.Event()

    def put(self, owner: JobId, data: bytes, answer: Answer) -> None:
        """Store at most `INLINE_MAX` bytes as a blob, and pin it for `owner`."""
        assert len(data) <= INLINE_MAX
        self._add(_Put(owner, inline_recipe(data), None, answer))

    def keep(self, owner: JobId, root: Digest, block: bytes, answer: Answer) -> None:
        """Verify that a peer's `block` is the blob `root`, store it, and pin it for `owner`."""
        self._add(_Put(owner, block, root, answer))

    def pin(self, owner: JobId, root: Digest) -> None:
        self._add(_Pin(owner, root))

    def unpin(self, owner: JobId, root: Digest | None = None, *, expires: bool = True) -> None:
        self._add(_Pin(owner, root, root is not None, expires))

    def _add(self, wish: _Put | _Pin) -> None:
        self._waiting.append(wish)
        self._news.set()

    async def run(self) -> None:
        """Write batches until cancelled."""
        while True:
            await self._news.wait()
            self._news = trio.Event()
            batch, self._waiting = self._waiting, []
            try:
                outcomes = await trio.to_thread.run_sync(self._carry_out, batch, limiter=self._limiter)
            except DiskFault as error:
                self._refused(error)
                outcomes = [(wish, BlobNotStored(str(error))) for wish in batch if isinstance(wish, _Put)]
                self._waiting[:0] = [pin for pin in batch if isinstance(pin, _Pin)]
            if outcomes:
                self._answer(EventBatch(tuple(wish.answer(outcome) for wish, outcome in outcomes)))
            if self._waiting and not self._news.is_set():
                await trio.sleep(AGAIN_SECONDS)
                self._news.set()

    def _carry_out(self, batch: Sequence[_Put | _Pin]) -> list[tuple[_Put, Outcome]]:
        """Write one batch. Raises DiskFault."""
        outcomes: list[tuple[_Put, Outcome]] = []
        pins: list[_Pin] = []
        for request in batch:
            if isinstance(request, _Pin):
                pins.append(request)
                continue
            outcomes.append((request, outcome := _checked(request)))
            if isinstance(outcome, BlobStored):
                pins.append(_Pin(request.owner, outcome.root))
        blocks = {outcome.root: outcome.block for _, outcome in outcomes if isinstance(outcome, BlobStored)}
        self._store.put_pinned(blocks, [(pin.owner, pin.root) for pin in pins if not pin.is_removal])
        for pin in {(pin.owner, pin.root): pin for pin in pins}.values():
            if pin.root is not None and pin.is_removal:  # and no later request has pinned it again
                self._store.unpin_blob(pin.owner, pin.root, expires=pin.expires)
        return outcomes


def _checked(wish: _Put) -> Outcome:
    """Compute the block's digest, and verify the block if it came from a peer."""
    root = digest_of(wish.block)
    if wish.root is not None:
        if root != wish.root:
            return BlobNotStored("its content does not match its digest")
        try:
            if decode_recipe(wish.block, BlockRef(root)).level != 0:
                return BlobNotStored("it consists of more than one block")
        except BadRecipe as error:
            return BlobNotStored(str(error))
    return BlobStored(root, wish.block)
