"""Announces received blocks to other nodes that are fetching the same blob, so that they can request them
here.

Within its site, a node announces every block to a few partners. A block that came from outside the site is
also announced to one node of each other site: that site's agent for the block, which is the only node
there that would fetch it from outside.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import field
from random import Random

from mesh.blocks.co_fetchers import clear_co_fetcher_cache, other_sites
from mesh.blocks.config import FetchConfig
from mesh.blocks.neighbours import NEAR, Neighbours
from mesh.blocks.swarm import Swarm
from mesh.blocks.wants import BlobFetch
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, NodeId
from mesh.wire.blocks import HELD_MAX, BlocksHeld
from mesh.wire.effects import Send, SetTimer


@dataclass(frozen=True, slots=True)
class AnnounceTimer:
    """Token of the timer that sends the collected announcements."""


@dataclass(slots=True)
class _PendingAnnouncement:
    """The digests to announce to one node: blocks that have arrived here, and blocks that this node has requested."""

    held: list[Digest] = field(default_factory=list)
    coming: list[Digest] = field(default_factory=list)


class BlockAnnouncer:
    """Sends and receives `BlocksHeld`, the equivalent of BitTorrent's "have" message."""

    def __init__(self, neighbours: Neighbours, config: FetchConfig, rng: Random) -> None:
        self._neighbours = neighbours
        self._config = config
        self._rng = rng
        self._pending: dict[tuple[NodeId, Digest], _PendingAnnouncement] = {}
        """Pending announcements, by recipient and blob."""

    def introduce(self, blob: BlobFetch) -> Iterator[Send]:
        """Introduce this node to others that fetch the blob, so that they announce their blocks."""
        near = [node for node in blob.co_fetchers if self._neighbours.distance(node) == NEAR]
        if len(near) > self._config.partners:
            near = self._rng.sample(near, self._config.partners)
        blob.partners |= dict.fromkeys(near)
        for node in (*near, *self._neighbours.agents(blob.root, other_sites(self._neighbours, blob))):
            yield from _messages(node, blob.root, list(blob.held))

    def on_announcement(
        self, swarm: Swarm, sender: NodeId, announcement: BlocksHeld, now: float
    ) -> Iterator[Send]:
        """Record which blocks `sender` has or has requested.

        Its first announcement for a blob also registers it as a co-fetcher, and is answered with the
        blocks that have arrived here so far.
        """
        blob = swarm.blobs.get(announcement.blob)
        if blob is None or sender in blob.banned:
            return
        if sender not in blob.met:
            blob.met.add(sender)
            blob.co_fetchers[sender] = None
            clear_co_fetcher_cache(blob)
            if self._neighbours.distance(sender) == NEAR and len(blob.partners) < 2 * self._config.partners:
                blob.partners[sender] = None
            if blob.held:
                yield from _messages(sender, blob.root, list(blob.held))
        swarm.record_announced(blob, sender, announcement.digests)
        swarm.record_requested(blob, sender, announcement.coming, now)

    def announce_stored(
        self, blob: BlobFetch, digest: Digest, sender: NodeId, now: float
    ) -> Iterator[SetTimer]:
        """Queue announcements for a block that has arrived from `sender`."""
        known = blob.announced_by.get(digest, {})
        for node in self._recipients(blob, digest, sender):
            if node not in known:
                yield from self._start_batch(now)
                self._pending.setdefault((node, blob.root), _PendingAnnouncement()).held.append(digest)

    def announce_requested(
        self, blob: BlobFetch, digest: Digest, holder: NodeId, now: float
    ) -> Iterator[SetTimer]:
        """Queue announcements for a block requested from `holder`, which has the whole blob."""
        for node in self._recipients(blob, digest, holder):
            yield from self._start_batch(now)
            self._pending.setdefault((node, blob.root), _PendingAnnouncement()).coming.append(digest)

    def _recipients(self, blob: BlobFetch, digest: Digest, source: NodeId) -> list[NodeId]:
        """Return the nodes to notify about a block from `source`."""
        recipients = dict(blob.partners)
        if self._neighbours.distance(source) > NEAR:
            recipients |= dict.fromkeys(self._neighbours.agents(digest, other_sites(self._neighbours, blob)))
        return [node for node in recipients if node != source]

    def _start_batch(self, now: float) -> Iterator[SetTimer]:
        """Set the timer that sends the batch, if this is its first announcement."""
        if not self._pending:
            yield SetTimer(AnnounceTimer(), now + self._config.announce_delay)

    def send_pending(self) -> Iterator[Send]:
        """Send the collected announcements."""
        announcements, self._pending = self._pending, {}
        for (node, root), pending in announcements.items():
            yield from _messages(node, root, pending.held, pending.coming)


def _messages(
    node: NodeId, root: Digest, held: list[Digest], coming: Sequence[Digest] = ()
) -> Iterator[Send]:
    """Split an announcement into messages. An empty one is still sent, because it introduces this node."""
    for start in range(0, max(1, len(held), len(coming)), HELD_MAX):
        part = slice(start, start + HELD_MAX)
        yield Send(node, BlocksHeld(root, tuple(held[part]), tuple(coming[part])))
