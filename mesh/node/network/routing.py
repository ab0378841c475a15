"""Determines the routes and rate limits to other nodes, from their metadata, past connections and
mesh.toml."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial

from mesh.config.settings import SiteConfig
from mesh.config.values import NO_PROXY, Proxies
from mesh.gossip.events import Member
from mesh.gossip.membership import Membership
from mesh.model.ids import NodeId
from mesh.model.status import NodeState
from mesh.net.links.rate_limit import RateLimiter
from mesh.sites.dial_routes import Directions
from mesh.sites.events import NOWHERE
from mesh.sites.reachability import Reachability
from mesh.sites.tracker import AddressTracker
from mesh.wire.effects import Address
from mesh.wire.gossip import Handle


class Routing:
    def __init__(
        self,
        site: SiteConfig,
        membership: Membership,
        addresses: AddressTracker,
        reach: Reachability,
        clock: Callable[[], float],
    ) -> None:
        self._site = site
        self._membership = membership
        self._addresses = addresses
        self._book = addresses.book
        self._reach = reach
        self._clock = clock
        self._paces = {
            link.url: RateLimiter(link.max_rate, link.hours, lambda: 1 + reach.neighbours)
            for link in site.links
            if link.max_rate or link.hours is not None
        }

    def to(self, node: NodeId) -> Directions | None:
        """Return the routes to `node`, or None if it is unknown."""
        member, me = self._membership.view(node), self._membership.view(self._membership.me)
        expected = () if member is None or me is None else _expected_addresses(member, me)
        now, own = self._clock(), None if member is None else member.address
        likely, fallbacks = self._book.to_dial(node, expected, now, own)
        if member is None and not (likely or fallbacks):
            return None
        relays: tuple[NodeId, ...] = ()
        guessed: tuple[NodeId, ...] = ()
        shortcuts: tuple[NodeId, ...] = ()
        can_dial_us = True
        if member is not None and me is not None:
            relays = self._relays(member, me)
            shortcuts = self._shortcuts(member, me)
            can_dial_us = member.meta.site == me.meta.site or not me.meta.via
            if not likely and member.state is NodeState.ALIVE:
                # Traffic between neighbours has no limits, so it must not cross a link that has some.
                only_there = bool(self._paces) and member.meta.site == me.meta.site
                guessed = self._addresses.guess_relays(node, member.meta.site, relays, only_there=only_there)
        if not likely and (proven := self._addresses.proven_relay(node)):
            relays = tuple(dict.fromkeys((proven, *relays)))
            guessed = tuple(relay for relay in guessed if relay != proven)
        return Directions(
            addresses=tuple(candidate.address for candidate in likely),
            relays=relays,
            proxies=partial(self._proxies, node),
            can_dial_us=can_dial_us,
            fallbacks=tuple(candidate.address for candidate in fallbacks),
            guessed_relays=guessed,
            shortcuts=shortcuts,
            decisive=self._book.decisive_address(node, expected, now),
        )

    def _relays(self, member: Member, me: Member) -> tuple[NodeId, ...]:
        relays = self._nodes(member.meta.via)
        if not me.meta.site or member.meta.site != me.meta.site:
            # Our own relays can forward to any node that they reach.
            relays += tuple(relay for relay in self._nodes(me.meta.via) if relay not in relays)
        return relays

    def _shortcuts(self, member: Member, me: Member) -> tuple[NodeId, ...]:
        if member.meta.site == me.meta.site:  # its relays may be at other sites, so any neighbour is nearer
            return ()
        return tuple(filter(self._book.works, self._nodes(member.meta.via)))

    def _proxies(self, node: NodeId, address: Address) -> Proxies:
        """Neighbours are dialled directly. Two nodes without a site need not be on one network, so they try both."""
        candidate = self._book.find(node, address)
        me = self._membership.view(self._membership.me)
        is_link = any(link.url == address for link in self._site.links)
        if candidate is not None and candidate.interface and not is_link:
            return NO_PROXY
        if me is None or not self.is_at_this_site(node):
            return self._site.proxies_to(address)
        if me.meta.site or not self._reach.seems_outside(node):
            return NO_PROXY
        return tuple(dict.fromkeys((None, *self._site.proxies_to(address))))

    def pace(self, node: NodeId) -> RateLimiter | None:
        """Return the rate limiter for blocks to and from `node`. A site without its own link entry uses
        the limits of the first link that sets any."""
        member, me = self._membership.view(node), self._membership.view(self._membership.me)
        if not self._paces or member is None or me is None or member.meta.site == me.meta.site:
            return None
        for link in self._site.links:
            there = self._membership.view(self._book.found_at(link.url) or self._membership.me)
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


def _expected_addresses(member: Member, me: Member) -> tuple[Address, ...]:
    """Return the addresses in a member's gossip record that are meant for this node."""
    if member.meta.site == me.meta.site:
        return (member.address,)
    if member.meta.outside == NOWHERE:
        # A node that lists relays has found that other sites cannot dial it.
        return () if member.meta.via else (member.address,)
    # A router may not forward its public port to the floors behind it.
    is_same_office = member.meta.site.partition("/")[0] == me.meta.site.partition("/")[0]
    return (member.address, member.meta.outside) if is_same_office else (member.meta.outside,)
