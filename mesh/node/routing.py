"""How this node reaches others, and how fast: from what they say of themselves, where we have dialled them, and mesh.toml."""

from __future__ import annotations

from collections.abc import Iterable

from mesh.config.settings import SiteConfig
from mesh.gossip.membership import Membership
from mesh.model.ids import NodeId
from mesh.net.pace import Pace
from mesh.sites.events import NOWHERE
from mesh.sites.reachability import Reachability
from mesh.sites.ways import Directions
from mesh.wire.gossip import Handle


class Routing:
    def __init__(self, site: SiteConfig, membership: Membership, reach: Reachability) -> None:
        self._site = site
        self._membership = membership
        self._reach = reach
        self._paces = {
            link.url: Pace(link.max_rate, link.hours, lambda: 1 + reach.neighbours)
            for link in site.links
            if link.max_rate or link.hours is not None
        }

    def to(self, node: NodeId) -> Directions | None:
        """None where it is not known."""
        member, me = self._membership.view(node), self._membership.view(self._membership.me)
        if member is None or me is None:
            met = self._reach.address_of(node)
            return None if met is None else Directions((met,), proxies=self._site.proxies_to(met))
        relays = self._nodes(member.meta.via)
        if member.meta.site == me.meta.site:
            if me.meta.site or not self._reach.seems_outside(node):
                return Directions((member.address,), relays)
            # That neither knows of a site yet does not make neighbours of us: the way that has led there may be the only one.
            met = self._reach.address_of(node) or member.address
            proxies = dict.fromkeys((None, *self._site.proxies_to(met)))
            return Directions(tuple(dict.fromkeys((member.address, met))), relays, tuple(proxies))
        # Where our own relays get, we get.
        relays += tuple(relay for relay in self._nodes(me.meta.via) if relay not in relays)
        address = member.meta.outside
        if address == NOWHERE:
            # Who names relays has found out that others cannot dial it.
            likely = NOWHERE if member.meta.via else self._reach.was_open_at(node) or member.address
            address = self._reach.address_of(node) or likely
        addresses = () if address == NOWHERE else (address,)
        return Directions(addresses, relays, self._site.proxies_to(address), can_dial_us=not me.meta.via)

    def pace(self, node: NodeId) -> Pace | None:
        """How fast and when blocks may travel between this node and another: as the link says that leads to its site, else as
        the first one with limits does."""
        member, me = self._membership.view(node), self._membership.view(self._membership.me)
        if not self._paces or member is None or me is None or member.meta.site == me.meta.site:
            return None
        for link in self._site.links:
            there = self._membership.view(self._reach.found_at(link.url) or self._membership.me)
            if there is not None and there.meta.site == member.meta.site:
                return self._paces.get(link.url)
        return next(iter(self._paces.values()))

    def is_closed(self, node: NodeId) -> bool:
        """Whether no blocks travel to and from it at this hour."""
        pace = self.pace(node)
        return pace is not None and not pace.is_open

    def has_closed_link(self) -> bool:
        """At this hour."""
        return not all(pace.is_open for pace in self._paces.values())

    def _nodes(self, handles: Iterable[Handle]) -> tuple[NodeId, ...]:
        """Those of them that are known."""
        return tuple(node for node in map(self._membership.node_of, handles) if node is not None)
