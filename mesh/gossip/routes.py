"""Decides which groups exchange updates, and which sites are unreachable. All nodes derive the same routes
from the member table.

Groups with the same parent are *siblings*. The few with the fittest relays are *hubs*, and all hubs are
linked to each other. Each other sibling is a *spoke*, and is linked to only two hubs. A hundred laptops at
home, each a group of its own, thus need a few hundred links instead of five thousand.

Hubs forward updates as BGP's route reflectors do (RFC 4456). A hub sends an update from its own group
or from a spoke to all other hubs and to its own spokes. It sends one from another hub only to its own spokes,
unless it bridges a link between two hubs that is down.
"""

from __future__ import annotations

import zlib
from itertools import pairwise

from mesh.gossip.election import Elections
from mesh.gossip.table import MemberTable
from mesh.lazy.dataclasses import dataclass
from mesh.model.sites import child_of, groups_of, is_in, mark_of, parent_of
from mesh.wire.gossip import Handle

HUBS = 8
"""The maximum number of hubs among siblings."""
_HUBS_PER_SPOKE = 2
"""The number of hubs that a spoke is linked to."""
_FITNESS_STEP = 64
"""Hubs are ranked by fitness in steps of this size, so that small changes rarely replace a hub."""


@dataclass(frozen=True, slots=True)
class Siblings:
    """The child groups of one parent, and the links between them. `groups` is sorted with the best hubs
    first."""

    groups: tuple[str, ...]
    down_links: frozenset[tuple[str, str]] = frozenset()
    """The pairs (a, b) for which every active relay of `a` reports that it cannot reach `b`."""

    @property
    def hubs(self) -> tuple[str, ...]:
        return self.groups[:HUBS]

    def hubs_of(self, group: str) -> tuple[str, ...]:
        """The hubs that the spoke `group` is linked to; none if it is a hub. The first one forwards its
        updates.

        Two hubs are chosen by rendezvous hashing, so that all nodes agree and the spokes are spread
        evenly. A spoke that reports both as unreachable is linked to all hubs until one of the two is
        back. Only the spoke's own report counts, or all hubs would watch every laptop that is switched
        off. Hubs with a working link come first.
        """
        if group in self.hubs:
            return ()
        ranked = sorted(self.hubs, key=lambda hub: zlib.crc32(f"{group} {hub}".encode()), reverse=True)
        if any((group, hub) not in self.down_links for hub in ranked[:_HUBS_PER_SPOKE]):
            del ranked[_HUBS_PER_SPOKE:]
        return tuple(sorted(ranked, key=lambda hub: not self.is_link_up(group, hub)))

    def linked(self, group: str) -> tuple[str, ...]:
        """The siblings that `group` has a link to: a spoke's hubs, or a hub's fellow hubs and spokes."""
        if group not in self.hubs:
            return self.hubs_of(group)
        spokes = (spoke for spoke in self.groups[HUBS:] if group in self.hubs_of(spoke))
        return (*(hub for hub in self.hubs if hub != group), *spokes)

    def is_link_up(self, group: str, other: str) -> bool:
        """Whether neither of the two groups reports the other as unreachable."""
        return (group, other) not in self.down_links and (other, group) not in self.down_links

    def forward_targets(self, group: str, source: str) -> tuple[str, ...]:
        """The siblings to which `group` forwards an update that it got from `source`, a sibling or itself.

        A spoke sends only its own updates, to its first hub. A hub forwards to the spokes whose first hub
        it is, and sends its own and its spokes' updates to the other hubs. Each group thus gets an update
        once.
        """
        if group not in self.hubs:
            return self.hubs_of(group)[:1] if source == group else ()
        destinations = [
            spoke for spoke in self.groups[HUBS:] if spoke != source and self.hubs_of(spoke)[0] == group
        ]
        for hub in self.hubs:
            if hub in (group, source):
                continue
            if source == group or source not in self.hubs:
                if self.is_link_up(group, hub):
                    destinations.append(hub)
            elif not self.is_link_up(source, hub) and group == self._bridge(source, hub):
                # The link between those two hubs is down, and this hub is the one that bridges it.
                destinations.append(hub)
        return tuple(destinations)

    def _bridge(self, group: str, other: str) -> str | None:
        """The first other hub that reaches both groups, or None."""
        both = (hub for hub in self.hubs if self.is_link_up(hub, group) and self.is_link_up(hub, other))
        return next((hub for hub in both if hub not in (group, other)), None)

    def check(self, source: str) -> None:
        """Follows an update from `source` through the siblings, and raises AssertionError if the routes are
        wrong.

        Links must be symmetric, and the update must travel only over links. If no link is down, it must
        reach each group exactly once.
        """
        assert all(source in self.linked(other) for other in self.linked(source)), "a link is not symmetric"
        reached = [source]
        pending = [(source, source)]
        while pending:
            group, came_from = pending.pop()
            for to in self.forward_targets(group, came_from):
                assert to in self.linked(group), "an update is forwarded between groups without a link"
                if to not in reached:
                    pending.append((to, group))
                reached.append(to)
        assert self.down_links or sorted(reached) == sorted(self.groups), (
            "an update reaches a group twice, or not at all"
        )

    def connected_to(self, start: str) -> frozenset[str]:
        """The siblings that are connected to `start` by working links, directly or through others, and
        `start` itself."""
        found, pending = {start}, [start]
        while pending:
            group = pending.pop()
            new = [
                other for other in self.linked(group) if other not in found and self.is_link_up(group, other)
            ]
            found.update(new)
            pending += new
        return frozenset(found)


class Routes:
    """The links of every group. They are computed on demand, and cached until the relays or their reports
    change."""

    def __init__(self, table: MemberTable, elections: Elections) -> None:
        self._table = table
        self._elections = elections
        self._election_revision = -1
        self._siblings: dict[str, Siblings] = {}
        self._destinations: dict[tuple[str, str], tuple[str, ...]] = {}

    def linked_groups(self, group: str) -> tuple[str, ...]:
        """The siblings that `group` has a link to. The root group has none."""
        parent = parent_of(group)
        return () if parent is None else self._children_of(parent).linked(group)

    def sync_partners(self) -> tuple[Handle, ...]:
        """The relays of other groups with which this node may do a push-pull: the active relays of the linked
        groups that it reaches.

        There are none unless this node is an active relay.
        """
        me = self._table.me
        groups = [
            group for own_group in self._elections.relayed_groups() for group in self.linked_groups(own_group)
        ]
        reached = [group for group in groups if not self.reports_unreachable(me, group)]
        return tuple(relay for group in reached for relay in self._elections.relays(group).active)

    def forward_targets(self, group: str, source: str) -> tuple[str, ...]:
        """The siblings to which `group` forwards an update that it got from `source`. This caches
        `Siblings.forward_targets`."""
        parent = parent_of(group)
        if parent is None:
            return ()
        siblings = self._children_of(parent)
        destinations = self._destinations.get((group, source))
        if destinations is None:
            destinations = self._destinations[group, source] = siblings.forward_targets(group, source)
        return destinations

    def is_link_down(self, group: str, other: str) -> bool:
        """Whether all active relays of `group` report that they cannot reach its sibling `other`."""
        parent = parent_of(group)
        return parent is not None and (group, other) in self._children_of(parent).down_links

    def reports_unreachable(self, relay: Handle, group: str) -> bool:
        """Whether `relay` reports that it cannot reach `group`. Listing the parent stands for all siblings."""
        parent = parent_of(group)
        marks = self._table[relay].claim.meta.cut_off
        return bool(marks) and (mark_of(group) in marks or (parent is not None and mark_of(parent) in marks))

    def unreachable_sites(self) -> tuple[str, ...]:
        """The sites from which no update can reach ours."""
        return tuple(site for site in self._table.sites[1:] if not self._is_reached(site))

    def _is_reached(self, site: str) -> bool:
        """Whether a path of working links connects our site with `site`.

        It walks down the tree from the root to the site. At each level, the child group that contains the
        site must be connected to an entry point. That is the child that contains our own site, or else a
        child that contains one of the parent's active relays.
        """
        own_site = self._table.own.site
        for parent in reversed(groups_of(site)[1:]):
            group = child_of(parent, site)
            relays = self._elections.relays(parent).active
            entry_sites = (
                [own_site] if is_in(parent, own_site) else [self._table[relay].site for relay in relays]
            )
            entries = {child_of(parent, entry_site) for entry_site in entry_sites}
            siblings = self._children_of(parent)
            if not any(entry is not None and group in siblings.connected_to(entry) for entry in entries):
                return False
        return True

    def check(self) -> None:
        """Raises AssertionError if updates from our own groups would be routed wrongly."""
        for group, parent in pairwise(groups_of(self._table.own.site)):
            self._children_of(parent).check(group)

    def _children_of(self, parent: str) -> Siblings:
        """The children of `parent` and their links, from the cache if it is still valid."""
        if self._election_revision != self._elections.revision:
            self._election_revision = self._elections.revision
            self._siblings, self._destinations = {}, {}
        found = self._siblings.get(parent)
        if found is None:
            found = self._siblings[parent] = self._build_siblings(parent)
        return found

    def _build_siblings(self, parent: str) -> Siblings:
        """Ranks the children of `parent` as hubs, by the fitness of their best relay, and finds the links
        that their relays report as down."""
        relays = {group: self._elections.relays(group).active for group in self._elections.children(parent)}

        def rank(group: str) -> tuple[int, str]:
            return -(self._table[relays[group][0]].claim.meta.fitness // _FITNESS_STEP), group

        # Only a group whose relays all report something can have a link that is down.
        reporting = [
            group
            for group, active in relays.items()
            if all(self._table[relay].claim.meta.cut_off for relay in active)
        ]
        severed = frozenset(
            (group, other)
            for group in reporting
            for other in relays
            if other != group and all(self.reports_unreachable(relay, other) for relay in relays[group])
        )
        return Siblings(tuple(sorted(relays, key=rank)), severed)
