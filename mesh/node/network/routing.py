"""Determines the routes and rate limits to other nodes, from their metadata, past connections and
mesh.toml."""

from __future__ import annotations

from collections.abc import Iterable

from mesh.config.settings import SiteConfig
from mesh.gossip.membership import Membership
from mesh.model.ids import NodeId
from mesh.net.links.rate_limit import RateLimiter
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
            link.url: RateLimiter(link.max_rate, link.hours, lambda: 1 + reach.neighbours)
            for link in site.links
            if link.max_rate or link.hours is not None
        }

    def to(self, node: NodeId) -> Directions | None:
        """Return the routes to `node`, or None if it is unknown."""
        member, me = self._membership.view(node), self._membership.view(self._membership.me)
        if member is None or me is None:
            met = self._reach.address_of(node)
            return None if met is None else Directions((met,), proxies=self._site.proxies_to(met))
        relays = self._nodes(member.meta.via)
        if not me.meta.site or member.meta.site != me.meta.site:
            # Our own relays can forward to any node that they reach.
            relays += tuple(relay for relay in self._nodes(me.meta.via) if relay not in relays)
        if member.meta.site == me.meta.site:
            if me.meta.site or not self._reach.seems_outside(node):
                return Directions((member.address,), relays)
            # Two nodes without a site need not be on one network, so keep the route that has worked.
            met = self._reach.address_of(node) or member.address
            proxies = dict.fromkeys((None, *self._site.proxies_to(met)))
            return Directions(tuple(dict.fromkeys((member.address, met))), relays, tuple(proxies))
        address = member.meta.outside
        if address == NOWHERE:
            # A node that lists relays has found that it cannot be dialled.
            likely = NOWHERE if member.meta.via else self._reach.was_open_at(node) or member.address
            address = self._reach.address_of(node) or likely
        addresses = () if address == NOWHERE else (address,)
        return Directions(addresses, relays, self._site.proxies_to(address), can_dial_us=not me.meta.via)

    def pace(self, node: NodeId) -> RateLimiter | None:
        """Return the rate limiter for blocks to and from `node`. A site without its own link entry uses
        the limits of the first link that sets any."""
        member, me = self._membership.view(node), self._membership.view(self._membership.me)
        if not self._paces or member is None or me is None or member.meta.site == me.meta.site:
            return None
        for link in self._site.links:
            there = self._membership.view(self._reach.found_at(link.url) or self._membership.me)
            if there is not None and there.meta.site == member.meta.site:
                return self._paces.get(link.url)
        return next(iter(self._paces.values()))

    def is_at_this_site(self, node: NodeId) -> bool:
        member, me = self._membership.view(node), self._membership.view(self._membership.me)
        return member is not None and me is not None and member.meta.site == me.meta.site

    def is_closed(self, node: NodeId) -> bool:
        """Return whether the link to `node` is outside its transfer hours."""
        pace = self.pace(node)
        return pace is not None and not pace.is_open

    def has_closed_link(self) -> bool:
        """Return whether any link is outside its transfer hours."""
        return not all(pace.is_open for pace in self._paces.values())

    def _nodes(self, handles: Iterable[Handle]) -> tuple[NodeId, ...]:
        """Resolve handles to node ids, skipping unknown ones."""
        return tuple(node for node in map(self._membership.node_of, handles) if node is not None)
