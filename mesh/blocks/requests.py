"""Builds block requests. Peers take turns, and each is asked for about as much as it sends in a second."""

from __future__ import annotations

from collections.abc import Iterator
from random import Random

from mesh.blocks.announcements import BlockAnnouncer
from mesh.blocks.config import FetchConfig
from mesh.blocks.picking import Picker
from mesh.blocks.swarm import Swarm
from mesh.blocks.timeouts import PeerTimeouts
from mesh.model.ids import Digest, NodeId
from mesh.wire.blocks import REQUEST_MAX, SOURCES_MAX, BlockRequest, PullThrough
from mesh.wire.effects import Send, SetTimer


class BlockRequester:
    def __init__(
        self,
        swarm: Swarm,
        announcer: BlockAnnouncer,
        timeouts: PeerTimeouts,
        config: FetchConfig,
        rng: Random,
    ) -> None:
        self._swarm = swarm
        self._picker = Picker(swarm, config)
        self._announcer = announcer
        self._timeouts = timeouts
        self._config = config
        self._rng = rng

    def fill_windows(self, now: float) -> Iterator[Send | SetTimer]:
        """Request more blocks from peers that have capacity, and keep their timers running."""
        nodes = dict.fromkeys(holder for blob in self._swarm.blobs.values() for holder in blob.holders)
        nodes |= dict.fromkeys(node for node, peer in self._swarm.peers.items() if not peer.idle)
        shuffled = list(nodes)
        self._rng.shuffle(shuffled)
        for node, digests in self._assign_blocks(shuffled, now).items():
            self._start_silence_clock(node, len(digests), now)
            yield from self._announce_requests(node, digests, now)
            for start in range(0, len(digests), REQUEST_MAX):
                yield Send(node, BlockRequest(tuple(digests[start : start + REQUEST_MAX])))
        for node in shuffled:
            yield from self._request_pulls(node, now)
            timer = self._timeouts.set_timer(node, now)
            if timer is not None:
                yield timer

    def _assign_blocks(self, nodes: list[NodeId], now: float) -> dict[NodeId, list[Digest]]:
        """Assign batches to the peers in turn, so that even a few blocks are spread over several peers."""
        requests: dict[NodeId, list[Digest]] = {}
        peers = [(node, self._swarm.peer(node)) for node in nodes]
        with_capacity = [
            (node, peer.free_slots) for node, peer in peers if peer.backoff_until <= now and peer.free_slots
        ]
        while with_capacity:
            still_with_capacity = []
            for node, free_slots in with_capacity:
                taken = self._picker.take(node, min(free_slots, self._config.batch), now)
                requests.setdefault(node, []).extend(taken)
                used = len(taken)
                # A window that has grown on small blocks is too large for other blocks.
                if not all(self._swarm.wants[digest].is_small(self._config) for digest in taken):
                    used += self._swarm.peers[node].expect_large(self._config)
                if taken and free_slots > used:
                    still_with_capacity.append((node, free_slots - used))
            with_capacity = still_with_capacity
        return requests

    def _announce_requests(self, holder: NodeId, digests: list[Digest], now: float) -> Iterator[SetTimer]:
        """Announce the requested blocks, so that other nodes fetching the blob do not request them too."""
        for digest in digests:
            for blob in map(self._swarm.blobs.__getitem__, self._swarm.wants[digest].blobs):
                if blob.co_fetchers and blob.is_usable_holder(holder):
                    yield from self._announcer.announce_requested(blob, digest, holder, now)

    def _request_pulls(self, agent: NodeId, now: float) -> Iterator[Send]:
        """Ask `agent` to pull through the blocks queued for it, with one message for each blob.

        To save messages, nothing is sent until half of the agent's limit is free.
        """
        peer = self._swarm.peers[agent]
        limit = self._config.max_pulled
        if not peer.to_pull or len(peer.pulled) > limit // 2:
            return
        by_blob: dict[Digest, list[Digest]] = {}
        taken = self._picker.take_pulls(agent, limit - len(peer.pulled))
        for digest in taken:
            by_blob.setdefault(next(iter(self._swarm.wants[digest].blobs)), []).append(digest)
        self._start_silence_clock(agent, len(taken), now)
        for root, digests in by_blob.items():
            sources = tuple(self._swarm.blobs[root].holders)[:SOURCES_MAX]
            yield Send(agent, PullThrough(root, tuple(digests), sources))

    def _start_silence_clock(self, node: NodeId, count: int, now: float) -> None:
        """Start measuring a peer's silence at the first request after an idle period."""
        peer = self._swarm.peers[node]
        if count and len(peer.asked) + len(peer.pulled) == count:
            peer.heard_at = now
