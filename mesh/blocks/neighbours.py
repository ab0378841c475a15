"""Computes the distance to other nodes, and elects the agent that fetches a remote block for a group of
nodes.

A node's *distance* is the level of the smallest group (`mesh/model/sites.py`) that it shares with this
node. It is 0 within a site. A group's *agent* for a block is chosen by rendezvous hashing: it is the node
with the highest weight for the block's digest. The agent of a group is therefore also the agent of its own
site. A node only asks agents with a higher weight than its own, so requests never form a cycle, even if
nodes disagree about the membership.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from mesh.model.ids import Digest, NodeId
from mesh.model.sites import groups_of
from mesh.model.weights import mixed

NEAR = 0
"""The distance of nodes of the same site."""


class Neighbours:
    """The live nodes and their sites, as gossip reports them."""

    def __init__(self, me: NodeId) -> None:
        self._me = me
        self._sites: dict[NodeId, str] = {}
        self._site = ""
        self._undialable: set[NodeId] = set()
        """The nodes that cannot be dialled from other sites."""
        self._distances: dict[str, int] = {}
        """The cached distance of each site."""
        self._members: dict[str, dict[NodeId, None]] = {}
        """The nodes of each site, without this node."""

    def is_at(self, node: NodeId, site: str, *, is_dialable: bool) -> bool:
        """Return whether `set_site` with these arguments would change nothing."""
        known = self._site if node == self._me else self._sites.get(node)
        return site == known and is_dialable == (node not in self._undialable)

    def set_site(self, node: NodeId, site: str, *, is_dialable: bool = True) -> None:
        """Record that `node`, which may be this node, is alive in `site`, and whether other sites can dial it."""
        self._undialable.discard(node)
        if not is_dialable:
            self._undialable.add(node)
        if node == self._me:
            self._site = site
            self._distances.clear()
            return
        self._remove_from_site(node)
        self._sites[node] = site
        self._members.setdefault(site, {})[node] = None

    def remove(self, node: NodeId) -> None:
        self._undialable.discard(node)
        self._remove_from_site(node)

    def _remove_from_site(self, node: NodeId) -> None:
        site = self._sites.pop(node, None)
        if site is not None:
            del self._members[site][node]
            if not self._members[site]:
                del self._members[site]

    def is_alive(self, node: NodeId) -> bool:
        return node in self._sites

    @property
    def has_site_peers(self) -> bool:
        """Whether this node's site has other nodes."""
        return self._site in self._members

    def distance(self, node: NodeId) -> int:
        """Return the distance to `node`. A node whose site is unknown counts as near.

        A remote node that can be reached only through a relay is farther away than any group. Its blocks
        would cross the relay's link twice, and have usually come from a holder next to the relay anyway.
        """
        site = self._sites.get(node)
        if site is None or site == self._site:
            return NEAR
        needs_relay = node in self._undialable and self._me in self._undialable
        return self._relayed_distance if needs_relay else self._site_distance(site)

    @property
    def _relayed_distance(self) -> int:
        return len(groups_of(self._site))

    def _site_distance(self, site: str) -> int:
        """Return the level of the smallest group that contains both `site` and this node's site."""
        distance = self._distances.get(site)
        if distance is None:
            their_groups = groups_of(site)
            shared = (level for level, group in enumerate(groups_of(self._site)) if group in their_groups)
            distance = self._distances[site] = next(shared)
        return distance

    def site(self, node: NodeId) -> str:
        return self._sites.get(node, self._site)

    def agent(self, digest: Digest, source_distance: int, excluded: Collection[NodeId]) -> NodeId | None:
        """Return the agent to ask for a block whose nearest source is at `source_distance`.

        That is the agent of the smallest group, nearer than the source, whose agent is not this node.
        Nodes in `excluded` are passed over. Returns None if this node must ask the sources itself.
        """
        my_weight = mixed(digest, self._me)
        for distance in range(source_distance):
            near = (
                node
                for site, members in self._members.items()
                if self._site_distance(site) <= distance
                for node in members
            )
            best, weight = self._heaviest(digest, (node for node in near if node not in excluded))
            if best is not None and weight > my_weight:
                return best
        return None

    def turn(self, digest: Digest, among: Iterable[NodeId]) -> int:
        """Return this node's rank for a block: the number of nodes in `among` that have a higher weight."""
        my_weight = mixed(digest, self._me)
        return sum(mixed(digest, node) > my_weight for node in among)

    def agents(self, digest: Digest, sites: Iterable[str]) -> list[NodeId]:
        """Return the block's agent in each of these sites. In this node's own site, only the other nodes
        are considered."""
        found = (self._heaviest(digest, self._members.get(site, ()))[0] for site in sites)
        return [node for node in found if node is not None]

    def _heaviest(self, digest: Digest, nodes: Iterable[NodeId]) -> tuple[NodeId | None, int]:
        """Return the node with the highest weight for a block, and that weight. Without nodes, return (None, -1)."""
        best, highest = None, -1
        for node in nodes:
            weight = mixed(digest, node)
            if weight > highest:
                best, highest = node, weight
        return best, highest
