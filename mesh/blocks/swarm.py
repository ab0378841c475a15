"""Where each block that is still to come may be had, and the steps that keep that consistent. Sends nothing.

A waiting block is queued with the nearest of those who are said to have it. Where these are further away than some node whose
business it is to get the block for all around it, it is queued with that one, its agent (`neighbours.py`).
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import chain

from mesh.blocks.co_fetchers import regroup, rivals
from mesh.blocks.config import FetchConfig
from mesh.blocks.neighbours import NEAR, Neighbours
from mesh.blocks.recipe import Part
from mesh.blocks.wants import Blob, BlobState, BlockQueue, PeerState, WantedBlock, WantState
from mesh.model.ids import Digest, NodeId
from mesh.wire.blocks import BlockData

_KNOWN_MOST = 1 << 18
"""Blocks of one blob about which others are listened to."""


class Swarm:
    def __init__(self, neighbours: Neighbours, config: FetchConfig) -> None:
        self.neighbours = neighbours
        self._config = config
        self.blobs: dict[Digest, Blob] = {}
        self.wants: dict[Digest, WantedBlock] = {}
        self.peers: dict[NodeId, PeerState] = {}
        self.saving: dict[Digest, tuple[NodeId, BlockData]] = {}
        """Blocks on their way to the disk, wanted still or not, and who sent them."""
        self.mute: dict[NodeId, None] = {}
        """Nodes that did not answer when they were to pull something through."""
        self.waiting = 0
        self.coming: dict[Digest, None] = {}
        """Waiting blocks that are left to others for now."""
        self.stuck: dict[Digest, None] = {}
        """Waiting blocks that nobody is known to have."""

    def peer(self, node: NodeId) -> PeerState:
        if node not in self.peers:
            self.peers[node] = PeerState(self._config.window_first)
        return self.peers[node]

    # --- where a block waits ------------------------------------------------------------------------

    def add(self, blob: Blob, part: Part) -> WantedBlock:
        """`part` is wanted for `blob`."""
        want = self.wants.get(part.digest)
        if want is None:
            want = self.wants[part.digest] = WantedBlock(part, {blob.root: None})
            if part.digest in self.saving:
                want.move(WantState.SAVING)
            else:
                self.place(want)
        elif blob.root not in want.blobs:
            if want.state is WantState.WAITING:
                self.lift(want)
            want.blobs[blob.root] = None
            if want.state is WantState.WAITING:
                self.place(want)
        if want.part.length is None:
            want.part = part  # who had it pulled through did not say what it is
        blob.open[part.digest] = None
        blob.for_others.discard(part.digest)
        return want

    def place(self, want: WantedBlock) -> None:
        """Queues a waiting block with those who may be asked for it."""
        self.waiting += 1
        digest = want.part.digest
        sources = self.sources(want) or self._guess(want)
        if not sources:
            if not want.asked:
                self.stuck[digest] = None
            return
        want.distance = min(map(self.neighbours.distance, sources))
        shared = any(self.blobs[root].shared for root in want.blobs)
        if shared and want.refusals < self._config.refusals_most:
            but = want.lacking | self.mute.keys()
            want.agent = self.neighbours.agent(digest, want.distance, but)
        if want.agent is not None:
            self.peer(want.agent).to_pull[digest] = None
            return
        known = [node for node in self.known(want) if self.may_give(node, want)]
        for node in known:
            self.peer(node).offers[digest] = None
        for root in want.blobs:
            blob = self.blobs[root]
            lot = blob.lots.setdefault(want.distance, BlockQueue())
            if want.part.is_recipe:
                lot.recipes[digest] = None
            elif known:
                lot.spread[digest] = None
            elif digest in blob.coming:
                lot.coming[digest] = None
                self.coming[digest] = None
            else:
                lot.turns.setdefault(self.turn(want, blob), {})[digest] = None

    def lift(self, want: WantedBlock) -> None:
        """Takes a waiting block out of its queues."""
        self.waiting -= 1
        digest = want.part.digest
        self.stuck.pop(digest, None)
        self.coming.pop(digest, None)
        if want.agent is not None:
            self.peers[want.agent].to_pull.pop(digest, None)
            want.agent = None
        for node in self.known(want):
            if node in self.peers:
                self.peers[node].offers.pop(digest, None)
        for root in want.blobs:
            lot = self.blobs[root].lots.get(want.distance)
            if lot is not None:
                lot.drop(digest)

    def place_again(self, digests: Iterable[Digest]) -> None:
        """Who may be asked for these blocks has changed."""
        for digest in list(digests):
            want = self.wants[digest]
            if want.state is WantState.WAITING:
                self.lift(want)
                self.place(want)

    def locate(self, node: NodeId, site: str, *, dialled: bool) -> None:
        """Where somebody is nearer or farther than before, all is queued anew: else blocks would wait for who is not there."""
        if self.neighbours.is_at(node, site, dialled=dialled):
            return
        before = self._whereabouts()
        self.neighbours.place(node, site, dialled=dialled)
        if self._whereabouts() != before:
            self._measure_again()

    def _whereabouts(self) -> list[tuple[str, int]]:
        sources = chain(self.peers, *(blob.holders for blob in self.blobs.values()))
        return [(self.neighbours.site(node), self.neighbours.distance(node)) for node in sources]

    def _measure_again(self) -> None:
        for blob in self.blobs.values():
            regroup(blob)
        self.place_again(self.wants)

    def sources(self, want: WantedBlock) -> list[NodeId]:
        holders = (
            node
            for blob in map(self.blobs.__getitem__, want.blobs)
            for node in blob.holders
            if node not in blob.banned
        )
        return [node for node in chain(holders, self.known(want)) if node not in want.lacking]

    def known(self, want: WantedBlock) -> list[NodeId]:
        """Who has said that it has the block."""
        digest = want.part.digest
        return [node for root in want.blobs for node in self.blobs[root].known.get(digest, ())]

    def _guess(self, want: WantedBlock) -> list[NodeId]:
        """Where nobody is known to have it: who would have got it first, here and in the other sites that fetch the blob."""
        for blob in map(self.blobs.__getitem__, want.blobs):
            sites = dict.fromkeys(map(self.neighbours.site, blob.fellows))
            for node in self.neighbours.agents(want.part.digest, sites):
                if node not in want.lacking and node not in blob.banned:
                    blob.known.setdefault(want.part.digest, {})[node] = None
        return self.sources(want)

    def turn(self, want: WantedBlock, blob: Blob) -> int:
        """How many others are to ask the holders of the blob for it before this node."""
        return self.neighbours.turn(want.part.digest, rivals(self.neighbours, blob, want.distance))

    def may_give(self, node: NodeId, want: WantedBlock) -> bool:
        return node not in want.lacking and self.neighbours.distance(node) == want.distance

    # --- what is asked for --------------------------------------------------------------------------

    def unask(self, want: WantedBlock) -> None:
        for node in want.asked:
            self.peers[node].asked.pop(want.part.digest, None)
            self.peers[node].pulled.pop(want.part.digest, None)
        want.asked.clear()

    def take_back(self, node: NodeId, digest: Digest) -> None:
        """Expects nothing more of `node` about a block, if it was asked."""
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
            self.place_again((digest,))

    def take_all_back(self, node: NodeId) -> None:
        peer = self.peers.get(node)
        for digest in [*peer.asked, *peer.pulled] if peer else ():
            self.take_back(node, digest)

    def requeue(self, want: WantedBlock) -> None:
        want.move(WantState.WAITING)
        self.place(want)

    # --- what comes and goes ------------------------------------------------------------------------

    def add_holders(self, blob: Blob, holders: Iterable[NodeId]) -> None:
        fresh = [node for node in holders if node not in blob.holders]
        blob.holders |= dict.fromkeys(fresh)
        if fresh:
            regroup(blob)
            self.place_again(blob.open)

    def turn_to_mates_of(self, node: NodeId) -> None:
        """A far holder fails. Word of a death takes half a minute to count at other sites, so those that fetch beside it are
        asked too from now on: they had the short way."""
        if self.neighbours.distance(node) == NEAR:
            return
        site = self.neighbours.site
        for blob in self.blobs.values():
            if node in blob.holders:
                self.add_holders(blob, [mate for mate in blob.fellows if site(mate) == site(node)])

    def saved(self, digest: Digest) -> None:
        sender, _ = self.saving.pop(digest, (None, None))
        peer = self.peers.get(sender) if sender is not None else None
        if peer is not None:
            peer.saving -= 1

    def hear(self, blob: Blob, node: NodeId, digests: Iterable[Digest]) -> None:
        """`node` has these blocks of `blob`."""
        for digest in digests:
            if digest in blob.held or len(blob.known) >= _KNOWN_MOST:
                continue
            blob.known.setdefault(digest, {})[node] = None
            want = self.wants.get(digest)
            if want is None or want.state is not WantState.WAITING:
                continue
            lot = blob.lots.get(want.distance)
            if lot is not None and digest in lot.spread and self.may_give(node, want):
                self.peer(node).offers[digest] = None  # one more, as most are: nothing else changes
            else:
                self.place_again((digest,))

    def hear_coming(self, blob: Blob, node: NodeId, digests: Iterable[Digest], now: float) -> None:
        """`node` has asked for these."""
        for digest in digests:
            want = self.wants.get(digest)
            if want is not None and digest in blob.open and self.neighbours.distance(node) <= want.distance:
                blob.coming[digest] = now
                if want.state is WantState.WAITING and digest not in self.coming:
                    self.place_again((digest,))

    def lose(self, node: NodeId) -> None:
        """It is gone, and with it all that it had."""
        peer = self.peers.get(node)
        if peer is not None:
            self.take_all_back(node)
            self.place_again(peer.to_pull)
        for blob in self.blobs.values():
            blob.fellows.pop(node, None)
            blob.partners.pop(node, None)
            self._bereave(blob, node)

    def ban(self, blob: Blob, node: NodeId) -> None:
        """It has sent wrong bytes, and counts for nothing in this blob."""
        blob.banned.add(node)
        self._bereave(blob, node)
        peer = self.peers.get(node)
        for digest in [*peer.asked, *peer.pulled] if peer else ():
            if not any(self.blobs[root].serves(node) for root in self.wants[digest].blobs):
                self.take_back(node, digest)

    def _bereave(self, blob: Blob, node: NodeId) -> None:
        regroup(blob)
        was_holder = node in blob.holders
        had = [digest for digest, nodes in blob.known.items() if node in nodes]
        if not (was_holder or had):
            return
        waiting = [digest for digest in blob.open if self.wants[digest].state is WantState.WAITING]
        affected = waiting if was_holder else [digest for digest in had if digest in blob.open]
        for digest in affected:
            if self.wants[digest].state is WantState.WAITING:
                self.lift(self.wants[digest])
        if node not in blob.banned:
            blob.holders.pop(node, None)
        for digest in had:
            del blob.known[digest][node]
        for digest in affected:
            if self.wants[digest].state is WantState.WAITING:
                self.place(self.wants[digest])

    def drop(self, blob: Blob, want: WantedBlock) -> None:
        """A block is not wanted for this blob any more."""
        digest = want.part.digest
        if want.state is WantState.WAITING:
            self.lift(want)
        del want.blobs[blob.root], blob.open[digest]
        blob.for_others.discard(digest)
        if not want.blobs:
            self.unask(want)
            del self.wants[digest]
        elif want.state is WantState.WAITING:
            self.place(want)

    def forget(self, root: Digest) -> None:
        """Nobody here wants the blob any more. Blocks that others have this node pull through are still fetched."""
        blob = self.blobs[root]
        blob.backlog.clear()
        for digest in list(blob.open):
            if not self.wants[digest].askers:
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
        """The invariants. Raises AssertionError."""
        waiting = 0
        for root, blob in self.blobs.items():
            queued = set().union(*(lot.all() for lot in blob.lots.values()))
            for digest in blob.open:
                want = self.wants[digest]
                assert root in want.blobs
                assert digest not in blob.held, "nothing is fetched twice"
                direct = want.state is WantState.WAITING and want.agent is None and digest in queued
                assert (digest in queued) == direct, "what is queued waits, and for no agent"
            assert blob.for_others <= blob.open.keys()
            assert queued <= blob.open.keys(), "what is queued is wanted"
            assert blob.open or blob.state is BlobState.LOOKING, "a blob fetches what is open"
        for digest, want in self.wants.items():
            assert want.blobs, "nothing is wanted for nobody"
            waiting += want.state is WantState.WAITING
            assert want.state is not WantState.ASKED or want.asked, "an asked block is asked of somebody"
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
