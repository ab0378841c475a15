"""Finds the site of a node that has none configured, from the members on its own subnet.

An address proves nothing, because many networks use the same private addresses. A member counts only once it has answered
at its address with its certificate. The first such member that has a named site is the *anchor*. The node takes that site,
follows it if it is renamed, and keeps it while the anchor is off. A change of network starts the search again.
"""

from __future__ import annotations

import ipaddress

from mesh.model.ids import NodeId
from mesh.sites.addresses import is_named
from mesh.sites.events import PeerSeen
from mesh.wire.effects import Address


class LocalSite:
    def __init__(self, subnet: str = "") -> None:
        """`subnet` is in CIDR notation. With an empty one, no site is ever found."""
        self._subnet = ipaddress.ip_network(subnet, strict=False) if subnet else None
        self._anchor: tuple[NodeId, str] | None = None
        """The member whose site was taken, and its host."""
        self._greeted: set[str] = set()
        self.site = ""

    def is_candidate(self, peer: PeerSeen) -> bool:
        """Whether the peer would become the anchor if it answered at its address."""
        return self._anchor is None and is_named(peer.site) and self._is_local(peer.address[0])

    def is_first_of_its_site(self, peer: PeerSeen) -> bool:
        """Whether to dial a peer at once. That is done for one candidate of each site, and a timer tries the others."""
        if not self.is_candidate(peer) or peer.site in self._greeted:
            return False
        self._greeted.add(peer.site)
        return True

    def met(self, peer: PeerSeen, address: Address) -> None:
        """The peer has answered at `address`."""
        if address == peer.address and self.is_candidate(peer):
            self._anchor, self.site = (peer.node, address[0]), peer.site

    def follow(self, peer: PeerSeen) -> None:
        """Take the anchor's new site, unless the anchor has moved or is still looking for its own site."""
        if (peer.node, peer.address[0]) == self._anchor and is_named(peer.site):
            self.site = peer.site

    def _is_local(self, host: str) -> bool:
        try:
            return self._subnet is not None and ipaddress.ip_address(host.partition("%")[0]) in self._subnet
        except ValueError:
            return False  # a host name
