"""Tracks the sources of every wanted block, and keeps the blocks' queues consistent. It sends no messages.

A *source* of a block is a holder of the whole blob, or a co-fetcher that has announced the block. A
waiting block is queued for its nearest sources. If a nearer node is the block's agent (`neighbours.py`),
the block is queued for that agent instead, which fetches it once for its whole group.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import chain

from mesh.blocks.co_fetchers import clear_co_fetcher_cache, rivals
from mesh.blocks.config import FetchConfig
from mesh.blocks.neighbours import NEAR, Neighbours
from mesh.blocks.recipe import BlockRef
from mesh.blocks.wants import BlobFetch, BlobState, BlockQueue, PeerState, WantedBlock, WantState
from mesh.model.ids import Digest, NodeId
from mesh.wire.blocks import BlockData

_MAX_ANNOUNCED = 1 << 18
"""Announcements are remembered for at most this many blocks of one blob."""


class Swarm:
    """The fetcher's state: the blobs that it fetches, the blocks that they want, and the peers that supply them."""

    def __init__(self, neighbours: Neighbours, config: FetchConfig) -> None:
        self.neighbours = neighbours
        self._config = config
        self.blobs: dict[Digest, BlobFetch] = {}
        self.wants: dict[Digest, WantedBlock] = {}
        self.peers: dict[NodeId, PeerState] = {}
        self.saving: dict[Digest, tuple[NodeId, BlockData]] = {}
        """The blocks that are being written to disk, with their senders. They may no longer be wanted."""
        self.unresponsive_agents: dict[NodeId, None] = {}
        """Nodes that did not answer a pull-through request. They are not chosen as agents until they send a message."""
        self.waiting = 0
        """The number of blocks in the state WAITING."""
        self.coming: dict[Digest, None] = {}
        """Waiting blocks that a co-fetcher has requested, and that are left to it for now."""
        self.stuck: dict[Digest, None] = {}
        """Waiting blocks that have no source and no outstanding request."""

    def peer(self, node: NodeId) -> PeerState:
        if node not in self.peers:
            self.peers[node] = PeerState(self._config.initial_window)
        return self.peers[node]

    # --- where a block waits ------------------------------------------------------------------------

    def add(self, blob: BlobFetch, part: BlockRef) -> WantedBlock:
        """Record that `blob` needs `part`, and queue the block. Blobs that need the same block share one want."""
        want = self.wants.get(part.digest)
        if want is None:
            want = self.wants[part.digest] = WantedBlock(part, {blob.root: None})
            if part.digest in self.saving:
                want.move(WantState.SAVING)
            else:
                self.enqueue(want)
        elif blob.root not in want.blobs:
            if want.state is WantState.WAITING:
                self.dequeue(want)
            want.blobs[blob.root] = None
            if want.state is WantState.WAITING:
                self.enqueue(want)
        if want.part.length is None:
            want.part = part  # a pull-through request does not state the block's level or length
        blob.open[part.digest] = None
        blob.for_others.discard(part.digest)
        return want

    def enqueue(self, want: WantedBlock) -> None:
        """Queue a waiting block for its agent, or else for its nearest sources. `dequeue` undoes this.

        An agent is used only if other nodes want the blob too, and not too many agents have failed to get
        the block. A block without any source or outstanding request is marked as stuck.
        """
        self.waiting += 1
        digest = want.part.digest
        sources = self.sources(want) or self._guess_sources(want)
        if not sources:
            if not want.asked:
                self.stuck[digest] = None
            return
        want.distance = min(map(self.neighbours.distance, sources))
        shared = any(self.blobs[root].shared for root in want.blobs)
        if shared and want.refusals < self._config.max_refusals:
            excluded = want.lacking | self.unresponsive_agents.keys()
            want.agent = self.neighbours.agent(digest, want.distance, excluded)
        if want.agent is not None:
            self.peer(want.agent).to_pull[digest] = None
            return
        announcers = [node for node in self.announcers(want) if self.can_supply(node, want)]
        for node in announcers:
            self.peer(node).offers[digest] = None
        for root in want.blobs:
            blob = self.blobs[root]
            queue = blob.queues.setdefault(want.distance, BlockQueue())
            if want.part.is_recipe:
                queue.recipes[digest] = None
            elif announcers:
                queue.announced[digest] = None
            elif digest in blob.coming:
                queue.coming[digest] = None
                self.coming[digest] = None
            else:
                queue.turns.setdefault(self.turn(want, blob), {})[digest] = None

    def dequeue(self, want: WantedBlock) -> None:
        """Remove a waiting block from every queue that `enqueue` has put it in."""
        self.waiting -= 1
        digest = want.part.digest
        self.stuck.pop(digest, None)
        self.coming.pop(digest, None)
        if want.agent is not None:
            self.peers[want.agent].to_pull.pop(digest, None)
            want.agent = None
        for node in self.announcers(want):
            if node in self.peers:
                self.peers[node].offers.pop(digest, None)
        for root in want.blobs:
            queue = self.blobs[root].queues.get(want.distance)
            if queue is not None:
                queue.drop(digest)

    def refresh_queues(self, digests: Iterable[Digest]) -> None:
        """Requeue those of the blocks that are waiting, because their sources have changed."""
        for digest in list(digests):
            want = self.wants[digest]
            if want.state is WantState.WAITING:
                self.dequeue(want)
                self.enqueue(want)

    def locate(self, node: NodeId, site: str, *, is_dialable: bool) -> None:
        """Record a node's site. If that changes the site or distance of any peer or holder, requeue all
        waiting blocks.

        They would otherwise stay queued for a distance at which there is no source.
        """
        if self.neighbours.is_at(node, site, is_dialable=is_dialable):
            return
        before = self._source_locations()
        self.neighbours.set_site(node, site, is_dialable=is_dialable)
        if self._source_locations() != before:
            self._requeue_all()

    def _source_locations(self) -> list[tuple[str, int]]:
        """Return the site and the distance of every peer and holder."""
        sources = chain(self.peers, *(blob.holders for blob in self.blobs.values()))
        return [(self.neighbours.site(node), self.neighbours.distance(node)) for node in sources]

    def _requeue_all(self) -> None:
        for blob in self.blobs.values():
            clear_co_fetcher_cache(blob)
        self.refresh_queues(self.wants)

    def sources(self, want: WantedBlock) -> list[NodeId]:
        """Return the nodes that should have a block: holders that are not banned, and nodes that have
        announced it.

        Nodes that have answered that they lack the block are left out.
        """
        holders = (
            node
            for blob in map(self.blobs.__getitem__, want.blobs)
            for node in blob.holders
            if node not in blob.banned
        )
        return [node for node in chain(holders, self.announcers(want)) if node not in want.lacking]

    def announcers(self, want: WantedBlock) -> list[NodeId]:
        """Return the nodes that have announced a block, or that `_guess_sources` expects to have it."""
        digest = want.part.digest
        return [node for root in want.blobs for node in self.blobs[root].announced_by.get(digest, ())]

    def _guess_sources(self, want: WantedBlock) -> list[NodeId]:
        """Find sources for a block that has none, as when the only holder has died.

        In each site that fetches the blob, the block's agent would have received it first. Those agents
        are recorded as if they had announced it.
        """
        for blob in map(self.blobs.__getitem__, want.blobs):
            sites = dict.fromkeys(map(self.neighbours.site, blob.co_fetchers))
            for node in self.neighbours.agents(want.part.digest, sites):
                if node not in want.lacking and node not in blob.banned:
                    blob.announced_by.setdefault(want.part.digest, {})[node] = None
        return self.sources(want)

    def turn(self, want: WantedBlock, blob: BlobFetch) -> int:
        """Return how many co-fetchers rank before this node for requesting the block from the blob's holders."""
        return self.neighbours.turn(want.part.digest, rivals(self.neighbours, blob, want.distance))

    def can_supply(self, node: NodeId, want: WantedBlock) -> bool:
        """Return whether `node` is at the distance of the block's nearest source, and has not reported
        that it lacks it."""
        return node not in want.lacking and self.neighbours.distance(node) == want.distance

    # --- what is asked for --------------------------------------------------------------------------

    def clear_requests(self, want: WantedBlock) -> None:
        """Forget all outstanding requests for a block."""
        for node in want.asked:
            self.peers[node].asked.pop(want.part.digest, None)
            self.peers[node].pulled.pop(want.part.digest, None)
        want.asked.clear()

    def withdraw_request(self, node: NodeId, digest: Digest) -> None:
        """Withdraw the request for a block from `node`, if there is one. A late answer is still accepted.

        The block is queued again unless another peer has an outstanding request for it.
        """
        want = self.wants.get(digest)
        if want is None or node not in want.asked:
            return
        self.peers[node].asked.pop(digest, None)
        self.peers[node].pulled.pop(digest, None)
        del want.asked[node]
        want.tried.add(node)
        if want.state is WantState.ASKED and not want.asked:
            self.requeue(want)
        elif want.state is WantState.WAITING:
            self.refresh_queues((digest,))

    def withdraw_all_requests(self, node: NodeId) -> None:
        """Withdraw all outstanding requests from `node`."""
        peer = self.peers.get(node)
        for digest in [*peer.asked, *peer.pulled] if peer else ():
            self.withdraw_request(node, digest)

    def requeue(self, want: WantedBlock) -> None:
        want.move(WantState.WAITING)
        self.enqueue(want)

    # --- what comes and goes ------------------------------------------------------------------------

    def add_holders(self, blob: BlobFetch, holders: Iterable[NodeId]) -> None:
        fresh = [node for node in holders if node not in blob.holders]
        blob.holders |= dict.fromkeys(fresh)
        if fresh:
            clear_co_fetcher_cache(blob)
            self.refresh_queues(blob.open)

    def fall_back_to_site_of(self, node: NodeId) -> None:
        """When a remote holder stops answering, treat the co-fetchers in its site as holders too.

        They had a fast link to it, so they probably have the blocks. Waiting for gossip is too slow,
        because a death takes half a minute to be accepted at other sites.
        """
        if self.neighbours.distance(node) == NEAR:
            return
        site = self.neighbours.site
        for blob in self.blobs.values():
            if node in blob.holders:
                self.add_holders(blob, [mate for mate in blob.co_fetchers if site(mate) == site(node)])

    def finish_saving(self, digest: Digest) -> None:
        """Record that the store has finished with a block, whether or not it was kept. That frees a slot
        of its sender's window."""
        sender, _ = self.saving.pop(digest, (None, None))
        peer = self.peers.get(sender) if sender is not None else None
        if peer is not None:
            peer.saving -= 1

    def record_announced(self, blob: BlobFetch, node: NodeId, digests: Iterable[Digest]) -> None:
        """Record that `node` has announced these blocks of `blob`, and requeue those that are waiting."""
        for digest in digests:
            if digest in blob.held or len(blob.announced_by) >= _MAX_ANNOUNCED:
                continue
            blob.announced_by.setdefault(digest, {})[node] = None
            want = self.wants.get(digest)
            if want is None or want.state is not WantState.WAITING:
                continue
            queue = blob.queues.get(want.distance)
            if queue is not None and digest in queue.announced and self.can_supply(node, want):
                self.peer(node).offers[digest] = None  # the usual case: only one more source
            else:
                self.refresh_queues((digest,))

    def record_requested(self, blob: BlobFetch, node: NodeId, digests: Iterable[Digest], now: float) -> None:
        """Record that `node` has requested these blocks, so that this node leaves them to it for a while.

        A block is ignored if this node has a source for it that is nearer than `node`.
        """
        for digest in digests:
            want = self.wants.get(digest)
            if want is not None and digest in blob.open and self.neighbours.distance(node) <= want.distance:
                blob.coming[digest] = now
                if want.state is WantState.WAITING and digest not in self.coming:
                    self.refresh_queues((digest,))

    def remove_node(self, node: NodeId) -> None:
        """Remove a dead or unresponsive node: withdraw its requests, and stop using it as a source or a co-fetcher."""
        peer = self.peers.get(node)
        if peer is not None:
            self.withdraw_all_requests(node)
            self.refresh_queues(peer.to_pull)
        for blob in self.blobs.values():
            blob.co_fetchers.pop(node, None)
            blob.partners.pop(node, None)
            self._remove_source(blob, node)

    def ban(self, blob: BlobFetch, node: NodeId) -> None:
        """Stop using `node` as a source for `blob`, because it has sent corrupt data.

        A request to it stays only if it is a holder, and not banned, for some blob that wants that block.
        """
        blob.banned.add(node)
        self._remove_source(blob, node)
        peer = self.peers.get(node)
        for digest in [*peer.asked, *peer.pulled] if peer else ():
            if not any(self.blobs[root].is_usable_holder(node) for root in self.wants[digest].blobs):
                self.withdraw_request(node, digest)

    def _remove_source(self, blob: BlobFetch, node: NodeId) -> None:
        """Forget what `node` has of `blob`, and requeue the waiting blocks for which it was a source.

        A banned node stays in `holders`, but `BlobFetch.is_usable_holder` and `sources` skip it.
        """
        clear_co_fetcher_cache(blob)
        was_holder = node in blob.holders
        announced = [digest for digest, nodes in blob.announced_by.items() if node in nodes]
        if not (was_holder or announced):
            return
        waiting = [digest for digest in blob.open if self.wants[digest].state is WantState.WAITING]
        affected = waiting if was_holder else [digest for digest in announced if digest in blob.open]
        # Dequeue first, because `dequeue` finds a block's queues through the sources that are about to change.
        for digest in affected:
            if self.wants[digest].state is WantState.WAITING:
                self.dequeue(self.wants[digest])
        if node not in blob.banned:
            blob.holders.pop(node, None)
        for digest in announced:
            del blob.announced_by[digest][node]
        for digest in affected:
            if self.wants[digest].state is WantState.WAITING:
                self.enqueue(self.wants[digest])

    def drop(self, blob: BlobFetch, want: WantedBlock) -> None:
        """Record that `blob` no longer needs a block. The want is deleted unless another blob needs it."""
        digest = want.part.digest
        if want.state is WantState.WAITING:
            self.dequeue(want)
        del want.blobs[blob.root], blob.open[digest]
        blob.for_others.discard(digest)
        if not want.blobs:
            self.clear_requests(want)
            del self.wants[digest]
        elif want.state is WantState.WAITING:
            self.enqueue(want)

    def forget(self, root: Digest) -> None:
        """Stop fetching a blob for this node. Blocks that other nodes wait for by pull-through are still
        fetched.

        Once no block is left, the blob is deleted, and so are the idle peers that hold no other blob.
        """
        blob = self.blobs[root]
        blob.backlog.clear()
        for digest in list(blob.open):
            if not self.wants[digest].requesters:
                self.drop(blob, self.wants[digest])
        if blob.open:
            if blob.wanted:
                blob.move(BlobState.SERVING)
            return
        del self.blobs[root]
        for node, peer in list(self.peers.items()):
            if peer.idle and not any(node in other.holders for other in self.blobs.values()):
                del self.peers[node]

    def check(self) -> None:
        """Check the invariants. Raises AssertionError."""
        waiting = 0
        for root, blob in self.blobs.items():
            queued = set().union(*(queue.all() for queue in blob.queues.values()))
            for digest in blob.open:
                want = self.wants[digest]
                assert root in want.blobs
                assert digest not in blob.held, "a block that has arrived is still open"
                direct = want.state is WantState.WAITING and want.agent is None and digest in queued
                assert (digest in queued) == direct, "a queued block is not waiting, or has an agent"
            assert blob.for_others <= blob.open.keys()
            assert queued <= blob.open.keys(), "a queued block is not open"
            assert blob.open or blob.state is BlobState.CHECKING, (
                "a blob has no open block, and no store check is pending"
            )
        for digest, want in self.wants.items():
            assert want.blobs, "a wanted block belongs to no blob"
            waiting += want.state is WantState.WAITING
            assert want.state is not WantState.ASKED or want.asked, (
                "a requested block has no outstanding request"
            )
            assert (want.state is WantState.SAVING) == (digest in self.saving)
            assert all(
                digest in self.peers[node].asked or digest in self.peers[node].pulled for node in want.asked
            )
            if want.state is WantState.WAITING and not want.asked:
                assert want.agent is not None or self.sources(want), "a block is stuck"
            if want.agent is not None:
                assert digest in self.peers[want.agent].to_pull
        assert waiting == self.waiting
        assert not self.stuck
        for node, peer in self.peers.items():
            assert all(node in self.wants[digest].asked for digest in (*peer.asked, *peer.pulled))
            assert all(self.wants[digest].agent == node for digest in peer.to_pull)
            assert all(self.wants[digest].state is WantState.WAITING for digest in peer.offers)
            assert peer.saving == sum(sender == node for sender, _ in self.saving.values())
