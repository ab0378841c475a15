"""Which of the waiting blocks a node is asked for: the rarest first, and the last ones of a slow peer twice.

Asking everybody for everything near the end, as BitTorrent clients do, brings many blocks twice; here a block is asked of a
second node only where that is sure to be much faster.
"""

from __future__ import annotations

from collections.abc import Iterator
from heapq import nsmallest
from itertools import chain, islice

from mesh.blocks.config import FetchConfig
from mesh.blocks.neighbours import NEAR
from mesh.blocks.swarm import Swarm
from mesh.blocks.wants import Blob, WantedBlock, WantState
from mesh.model.ids import Digest, NodeId

_SAMPLE = 32
"""Blocks that a peer offers among which the rarest are looked for."""
_TURNS = 3
"""Nodes that one after the other take over what another one asked for and did not get; then all may."""
_SOONER, _MUCH_SOONER = 0.3, 1.0
"""Seconds that are worth asking for a block twice; and where others share the link over which it comes."""


class Picker:
    def __init__(self, swarm: Swarm, config: FetchConfig) -> None:
        self._swarm = swarm
        self._config = config

    def take(self, node: NodeId, count: int, now: float) -> list[Digest]:
        """Up to `count` blocks to ask of `node`, now marked as asked."""
        taken = list(islice(self._askable(node, now), count))
        if not taken and self._swarm.waiting == len(self._swarm.coming):
            taken = list(islice(self._overdue(node, now), count))
        for digest in taken:
            want = self._swarm.wants[digest]
            self._mark(want, node)
            self._swarm.peers[node].asked[digest] = now
        return taken

    def take_pulls(self, agent: NodeId, count: int) -> list[Digest]:
        """Up to `count` blocks that `agent` is to pull through, now marked as asked."""
        taken = list(islice(self._swarm.peers[agent].to_pull, count))
        for digest in taken:
            self._mark(self._swarm.wants[digest], agent)
            self._swarm.peers[agent].pulled[digest] = None
        return taken

    def _mark(self, want: WantedBlock, node: NodeId) -> None:
        if want.state is WantState.WAITING:
            self._swarm.lift(want)
            want.move(WantState.ASKED)
        want.asked[node] = None

    def _askable(self, node: NodeId, now: float) -> Iterator[Digest]:
        """Waiting blocks that `node` may have, each once: recipes, then the rarest that it is known to have, then what nobody
        else has, this node's part of that first. Who has all of a blob is asked for what others have as well only once all has
        left it: until then it has better things to send."""
        distance = self._swarm.neighbours.distance(node)
        blobs = [blob for blob in self._swarm.blobs.values() if distance in blob.lots and blob.serves(node)]
        lots = [blob.lots[distance] for blob in blobs]
        seen = set()
        for digest in chain(
            chain.from_iterable(lot.recipes for lot in lots),
            self._rarest(node),
            chain.from_iterable(lot.fresh() for lot in lots),
            chain.from_iterable(self._late(node, blob, now) for blob in blobs),
            chain.from_iterable(lot.spread for lot in lots if not lot.has_more),
        ):
            want = self._swarm.wants[digest]
            if node not in want.lacking and node not in want.asked and digest not in seen:
                seen.add(digest)
                yield digest

    def _late(self, node: NodeId, blob: Blob, now: float) -> Iterator[Digest]:
        """What others asked for, so long ago that it should have come: one after the other takes it over."""
        grace = self._config.grace + 2 * self._swarm.peers[node].wait
        for digest in blob.lots[self._swarm.neighbours.distance(node)].coming:
            age = now - blob.coming[digest]
            if age <= grace:
                continue  # as most are, whose turn then need not be worked out
            if age > grace * (1 + min(self._swarm.turn(self._swarm.wants[digest], blob), _TURNS)):
                yield digest

    def _rarest(self, node: NodeId) -> list[Digest]:
        offers = self._swarm.peers[node].offers
        return nsmallest(
            _SAMPLE,
            islice(offers, _SAMPLE),
            key=lambda digest: len(self._swarm.known(self._swarm.wants[digest])),
        )

    def _overdue(self, node: NodeId, now: float) -> Iterator[Digest]:
        """Blocks that one other peer was asked for, and that `node` would have here long before."""
        neighbours = self._swarm.neighbours
        far = neighbours.distance(node) > NEAR
        quick = (_MUCH_SOONER if far and neighbours.has_mates else _SOONER) + 2 * self._swarm.peers[node].wait
        for other, peer in self._swarm.peers.items():
            if other == node or (far and neighbours.site(other) == neighbours.site(node)):
                continue  # what waits for the link of a site comes no sooner from another node behind it
            for digest, since in peer.asked.items():
                age = now - since
                want = self._swarm.wants[digest]
                if max(peer.wait - age, age / 2) <= quick or len(want.asked) > 1:
                    continue
                if self._swarm.may_give(node, want) and node in self._swarm.sources(want):
                    yield digest
