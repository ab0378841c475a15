"""How near other nodes are, and which one gets a block from afar for all that are near it.

The distance of a node is the number of the lowest group (`mesh/model/sites.py`) that this node shares with it: 0 in the same site.
Of every group the node with the highest weight for a block's digest is the group's *agent* for it. Since the agent of a group
is that of its own site too, and everybody only ever asks nodes of a higher weight than their own, requests go up
from agent to agent and never in a circle, whatever each of them believes of who is there.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from mesh.model.ids import Digest, NodeId
from mesh.model.sites import groups_of
from mesh.model.weights import mixed

NEAR = 0
"""The distance of nodes of the same site."""


class Neighbours:
    """The live nodes and their sites, as membership tells."""

    def __init__(self, me: NodeId) -> None:
        self._me = me
        self._sites: dict[NodeId, str] = {}
        self._site = ""
        self._hidden: set[NodeId] = set()
        """Those that nodes of other sites cannot dial."""
        self._distances: dict[str, int] = {}
        """Of sites."""
        self._members: dict[str, dict[NodeId, None]] = {}
        """Of sites: the nodes there that are not this one."""

    def is_at(self, node: NodeId, site: str, *, dialled: bool) -> bool:
        """Whether `place` would say nothing new."""
        known = self._site if node == self._me else self._sites.get(node)
        return site == known and dialled == (node not in self._hidden)

    def place(self, node: NodeId, site: str, *, dialled: bool = True) -> None:
        """`node`, which may be this one, is there and in this site, and nodes of others can dial it."""
        self._hidden.discard(node)
        if not dialled:
            self._hidden.add(node)
        if node == self._me:
            self._site = site
            self._distances.clear()
            return
        self._leave(node)
        self._sites[node] = site
        self._members.setdefault(site, {})[node] = None

    def remove(self, node: NodeId) -> None:
        self._hidden.discard(node)
        self._leave(node)

    def _leave(self, node: NodeId) -> None:
        site = self._sites.pop(node, None)
        if site is not None:
            del self._members[site][node]
            if not self._members[site]:
                del self._members[site]

    def is_there(self, node: NodeId) -> bool:
        return node in self._sites

    @property
    def has_mates(self) -> bool:
        """Whether this node is not the only one of its site."""
        return self._site in self._members

    def distance(self, node: NodeId) -> int:
        """That of a node nobody has told of is taken to be near. Beyond all groups are those that only a relay joins with this
        node: what they have crosses the relay's link twice, and most often comes from a holder beside it."""
        site = self._sites.get(node)
        if site is None or site == self._site:
            return NEAR
        hidden = node in self._hidden and self._me in self._hidden
        return self._beyond if hidden else self._distance(site)

    @property
    def _beyond(self) -> int:
        return len(groups_of(self._site))

    def _distance(self, site: str) -> int:
        distance = self._distances.get(site)
        if distance is None:
            theirs = groups_of(site)
            shared = (number for number, group in enumerate(groups_of(self._site)) if group in theirs)
            distance = self._distances[site] = next(shared)
        return distance

    def site(self, node: NodeId) -> str:
        return self._sites.get(node, self._site)

    def agent(self, digest: Digest, below: int, but: Collection[NodeId]) -> NodeId | None:
        """Whom this node asks for a block whose sources are `below` away: the agent of the lowest group that has another
        agent than this node, `but` for these; None where it is to ask the sources itself."""
        mine = mixed(digest, self._me)
        for distance in range(below):
            near = (
                node
                for site, members in self._members.items()
                if self._distance(site) <= distance
                for node in members
            )
            best, weight = self._heaviest(digest, (node for node in near if node not in but))
            if best is not None and weight > mine:
                return best
        return None

    def turn(self, digest: Digest, among: Iterable[NodeId]) -> int:
        """How many of these nodes have a higher weight than this one."""
        mine = mixed(digest, self._me)
        return sum(mixed(digest, node) > mine for node in among)

    def agents(self, digest: Digest, sites: Iterable[str]) -> list[NodeId]:
        """The agent of each of these sites, as far as it is not this node."""
        found = (self._heaviest(digest, self._members.get(site, ()))[0] for site in sites)
        return [node for node in found if node is not None]

    def _heaviest(self, digest: Digest, nodes: Iterable[NodeId]) -> tuple[NodeId | None, int]:
        best, highest = None, -1
        for node in nodes:
            weight = mixed(digest, node)
            if weight > highest:
                best, highest = node, weight
        return best, highest
