"""One peer table shared by thousands of nodes, because a table for each would not fit into memory."""

from __future__ import annotations

import random
from collections.abc import Iterable

from mesh.model.ids import NodeId
from mesh.sched.events import PeerInfo
from mesh.sched.state.peers import Peers, node_of


class SharedPeers(Peers):
    """A view of the shared table that leaves out the node itself."""

    def __init__(self, me: NodeId, all_peers: Peers) -> None:
        super().__init__()
        self._me = me
        self._all_peers = all_peers

    def __contains__(self, node: NodeId) -> bool:
        return node != self._me and node in self._all_peers

    def __len__(self) -> int:
        return len(self._all_peers) - 1

    def get(self, node: NodeId) -> PeerInfo | None:
        return None if node == self._me else self._all_peers.get(node)

    def nodes(self) -> list[NodeId]:
        return [node for node in self._all_peers.nodes() if node != self._me]

    def keys_between(self, low: bytes, high: bytes) -> list[bytes]:
        return [key for key in self._all_peers.keys_between(low, high) if node_of(key) != self._me]

    def infos(self) -> Iterable[PeerInfo]:
        return (info for info in self._all_peers.infos() if info.node != self._me)

    def sample(self, rng: random.Random, count: int) -> list[NodeId]:
        return [node for node in self._all_peers.sample(rng, count + 1) if node != self._me][:count]
