"""Serves pull-through requests: fetches remote blocks once on behalf of all nearby nodes.

The requester gets each block as soon as it arrives. A slow link can take long, so the requester is also
notified every second that the rest is still coming.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from mesh.blocks.events import ServeBlocks
from mesh.blocks.recipe import BlockRef
from mesh.blocks.swarm import Swarm
from mesh.blocks.wants import BlobFetch, BlobState, WantedBlock
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, NodeId
from mesh.wire.blocks import REQUEST_MAX, BlockData, BlockMissing, BlocksComing, PullThrough
from mesh.wire.effects import Send, SetTimer

MAX_PENDING_PER_REQUESTER = 1024
"""Maximum pending blocks per requester. Further ones are refused."""
KEEPALIVE_SECONDS = 1.0
_MAX_RECENT = 4096


@dataclass(frozen=True, slots=True)
class ComingTimer:
    """Token of the timer that notifies requesters of pending blocks."""


class PullThroughServer:
    """The agent's side of pull-through: tracks which blocks this node owes to which requester."""

    def __init__(self) -> None:
        self._owed: dict[NodeId, dict[Digest, None]] = {}
        self._recent: dict[Digest, None] = {}
        """Recently stored blocks. A disk lookup may have missed them by a moment."""
        self._timer_is_set = False

    def on_request(self, swarm: Swarm, asker: NodeId, wanted: PullThrough) -> Iterator[ServeBlocks]:
        """Register the requester for blocks that are being fetched, and look up the others on disk."""
        others = [digest for digest in wanted.digests if digest not in swarm.wants]
        for digest in wanted.digests:
            if digest in swarm.wants:
                self._owe(swarm.wants[digest], asker)
        if others:
            yield ServeBlocks(asker, PullThrough(wanted.blob, tuple(others), wanted.sources))

    def on_not_found(self, swarm: Swarm, asker: NodeId, wanted: PullThrough) -> Iterator[ServeBlocks | Send]:
        """Start fetching the requested blocks that are not on disk."""
        # These blocks were stored while the disk lookup ran. Look them up once more instead of fetching them.
        just_stored = [
            digest for digest in wanted.digests if digest in self._recent and digest not in swarm.wants
        ]
        for digest in just_stored:
            del self._recent[digest]
        if just_stored:
            yield ServeBlocks(asker, PullThrough(wanted.blob, tuple(just_stored), wanted.sources))
        missing = [digest for digest in wanted.digests if digest not in just_stored]
        free_slots = MAX_PENDING_PER_REQUESTER - len(self._owed.get(asker, ()))
        if missing[free_slots:]:
            yield Send(asker, BlockMissing(tuple(missing[free_slots:])))
        if not missing[:free_slots]:
            return
        blob = swarm.blobs.get(wanted.blob)
        if blob is None:
            blob = swarm.blobs[wanted.blob] = BlobFetch(wanted.blob, {}, state=BlobState.SERVING)
        if not blob.wanted:
            sources = [node for node in wanted.sources if node != asker and swarm.neighbours.is_alive(node)]
            swarm.add_holders(blob, sources)
        for digest in missing[:free_slots]:
            if digest not in swarm.wants:
                swarm.add(blob, BlockRef(digest, 0))
                blob.for_others.add(digest)
            self._owe(swarm.wants[digest], asker)

    def _owe(self, want: WantedBlock, asker: NodeId) -> None:
        want.requesters[asker] = None
        self._owed.setdefault(asker, {})[want.part.digest] = None

    def on_stored(self, want: WantedBlock | None, digest: Digest, block: BlockData | None) -> Iterator[Send]:
        """Forward a block to all nodes that are waiting for it."""
        self._recent[digest] = None
        if len(self._recent) > _MAX_RECENT:
            del self._recent[next(iter(self._recent))]
        if want is not None and block is not None:
            for asker in want.requesters:
                self._settle(asker, digest)
                yield Send(asker, block)

    def refuse(self, wants: Iterable[WantedBlock]) -> Iterator[Send]:
        """Notify the requesters that these blocks are unavailable."""
        refused: dict[NodeId, list[Digest]] = {}
        for want in wants:
            for asker in want.requesters:
                self._settle(asker, want.part.digest)
                refused.setdefault(asker, []).append(want.part.digest)
            want.requesters.clear()
        for asker, digests in refused.items():
            for start in range(0, len(digests), REQUEST_MAX):
                yield Send(asker, BlockMissing(tuple(digests[start : start + REQUEST_MAX])))

    def send_keepalives(self) -> Iterator[Send]:
        """Tell every waiting requester that its blocks are still being fetched, so that it does not time out."""
        self._timer_is_set = False
        for asker in self._owed:
            yield Send(asker, BlocksComing())

    def set_timer(self, now: float) -> Iterator[SetTimer]:
        """Keep the timer running while blocks are pending."""
        if self._owed and not self._timer_is_set:
            self._timer_is_set = True
            yield SetTimer(ComingTimer(), now + KEEPALIVE_SECONDS)

    def remove_requester(self, swarm: Swarm, asker: NodeId) -> None:
        """Forget a requester that is gone. Its blocks are still fetched, because other nodes will want
        them."""
        for digest in self._owed.pop(asker, ()):
            del swarm.wants[digest].requesters[asker]

    def _settle(self, asker: NodeId, digest: Digest) -> None:
        """Record that `asker` no longer waits for a block."""
        owed = self._owed[asker]
        del owed[digest]
        if not owed:
            del self._owed[asker]

    def check(self, swarm: Swarm) -> None:
        """Check the invariants. Raises AssertionError."""
        owed = {(asker, digest) for asker, digests in self._owed.items() for digest in digests}
        wanted = {(asker, digest) for digest, want in swarm.wants.items() for asker in want.requesters}
        assert owed == wanted, "the owed blocks differ from the wanted blocks' requesters"
