"""Chooses which waiting blocks to request from a peer: rarest first, with an endgame for slow peers.

In their endgame, BitTorrent clients request every remaining block from every peer, which transfers many
blocks twice. Here, a block is requested from a second peer only if that peer is expected to deliver it
much sooner.
"""

from __future__ import annotations

from collections.abc import Iterator
from heapq import nsmallest
from itertools import chain, islice

from mesh.blocks.config import FetchConfig
from mesh.blocks.neighbours import NEAR
from mesh.blocks.swarm import Swarm
from mesh.blocks.wants import BlobFetch, WantedBlock, WantState
from mesh.model.ids import Digest, NodeId

_RAREST_SAMPLE = 32
"""How many of a peer's announced blocks are compared to find the rarest."""
_MAX_TURNS = 3
"""If a co-fetcher fails to get a block, this many nodes may take it over one after another. After that, all may."""
_MIN_SAVING, _MIN_SAVING_ON_SHARED_LINK = 0.3, 1.0
"""The seconds that a duplicate request must save. The second value applies to a link that this node shares with its site."""


class Picker:
    def __init__(self, swarm: Swarm, config: FetchConfig) -> None:
        self._swarm = swarm
        self._config = config

    def take(self, node: NodeId, count: int, now: float) -> list[Digest]:
        """Choose up to `count` blocks to request from `node`, and mark them as requested."""
        taken = list(islice(self._candidates(node, now), count))
        # The endgame begins when the only blocks still waiting are those left to co-fetchers.
        if not taken and self._swarm.waiting == len(self._swarm.coming):
            taken = list(islice(self._endgame_blocks(node, now), count))
        for digest in taken:
            want = self._swarm.wants[digest]
            self._mark_requested(want, node)
            self._swarm.peers[node].asked[digest] = now
        return taken

    def take_pulls(self, agent: NodeId, count: int) -> list[Digest]:
        """Choose up to `count` blocks for `agent` to pull through, and mark them as requested."""
        taken = list(islice(self._swarm.peers[agent].to_pull, count))
        for digest in taken:
            self._mark_requested(self._swarm.wants[digest], agent)
            self._swarm.peers[agent].pulled[digest] = None
        return taken

    def _mark_requested(self, want: WantedBlock, node: NodeId) -> None:
        if want.state is WantState.WAITING:
            self._swarm.dequeue(want)
            want.move(WantState.ASKED)
        want.asked[node] = None

    def _candidates(self, node: NodeId, now: float) -> Iterator[Digest]:
        """Yield the waiting blocks that can be requested from `node`, each once, the most useful first.

        The order is: recipes, the rarest blocks that `node` has announced, blocks that no co-fetcher has
        (this node's share first), and blocks that a co-fetcher requested too long ago. Blocks that
        co-fetchers already have come last. A holder is asked for those only once the others are gone,
        because until then it has more useful blocks to send.
        """
        distance = self._swarm.neighbours.distance(node)
        blobs = [
            blob
            for blob in self._swarm.blobs.values()
            if distance in blob.queues and blob.is_usable_holder(node)
        ]
        queues = [blob.queues[distance] for blob in blobs]
        seen = set()
        for digest in chain(
            chain.from_iterable(queue.recipes for queue in queues),
            self._rarest(node),
            chain.from_iterable(queue.in_turn_order() for queue in queues),
            chain.from_iterable(self._to_take_over(node, blob, now) for blob in blobs),
            chain.from_iterable(queue.announced for queue in queues if not queue.has_unshared),
        ):
            want = self._swarm.wants[digest]
            if node not in want.lacking and node not in want.asked and digest not in seen:
                seen.add(digest)
                yield digest

    def _to_take_over(self, node: NodeId, blob: BlobFetch, now: float) -> Iterator[Digest]:
        """Yield the blocks that a co-fetcher requested so long ago that this node should take them over.

        Each node waits one more grace period for each rival that ranks before it, up to `_MAX_TURNS`, so that they
        do not all step in at once.
        """
        grace = self._config.grace + 2 * self._swarm.peers[node].mean_delay
        for digest in blob.queues[self._swarm.neighbours.distance(node)].coming:
            age = now - blob.coming[digest]
            if age <= grace:
                continue  # the usual case, which saves computing the turn
            if age > grace * (1 + min(self._swarm.turn(self._swarm.wants[digest], blob), _MAX_TURNS)):
                yield digest

    def _rarest(self, node: NodeId) -> list[Digest]:
        """Return a sample of the blocks that `node` has announced, those that the fewest co-fetchers have first."""
        offers = self._swarm.peers[node].offers
        return nsmallest(
            _RAREST_SAMPLE,
            islice(offers, _RAREST_SAMPLE),
            key=lambda digest: len(self._swarm.announcers(self._swarm.wants[digest])),
        )

    def _endgame_blocks(self, node: NodeId, now: float) -> Iterator[Digest]:
        """Yield the blocks that are requested from exactly one other peer, and that `node` would deliver much sooner."""
        neighbours = self._swarm.neighbours
        is_remote = neighbours.distance(node) > NEAR
        threshold = (
            _MIN_SAVING_ON_SHARED_LINK if is_remote and neighbours.has_site_peers else _MIN_SAVING
        ) + 2 * self._swarm.peers[node].mean_delay
        for other, peer in self._swarm.peers.items():
            if other == node or (is_remote and neighbours.site(other) == neighbours.site(node)):
                continue  # both peers are behind the same link, so the block would arrive no sooner
            for digest, requested_at in peer.asked.items():
                age = now - requested_at
                want = self._swarm.wants[digest]
                # Estimate the time left as the rest of the peer's usual delay, but at least half of the wait
                # so far.
                if max(peer.mean_delay - age, age / 2) <= threshold or len(want.asked) > 1:
                    continue
                if self._swarm.can_supply(node, want) and node in self._swarm.sources(want):
                    yield digest
