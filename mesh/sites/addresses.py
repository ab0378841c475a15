"""Classifies addresses by how far they reach, and names the site behind a router."""

from __future__ import annotations

import ipaddress
import re
from enum import Enum
from functools import lru_cache

from mesh.lazy.dataclasses import dataclass

IPAddress = ipaddress.IPv4Address | ipaddress.IPv6Address

_PRIVATE = tuple(
    ipaddress.ip_network(network)
    for network in ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7")
)
"""RFC 1918, 6598 and 4193."""
_METADATA = frozenset(
    ipaddress.ip_address(address)
    for address in (
        "169.254.169.254",  # most clouds
        "169.254.170.2",  # Amazon ECS
        "169.254.170.23",  # Amazon EKS
        "169.254.0.23",  # Tencent
        "100.100.100.200",  # Alibaba
        "168.63.129.16",  # Azure
        "192.0.0.192",  # Oracle
        "fd00:ec2::254",  # Amazon
        "fd00:ec2::23",  # Amazon EKS
        "fd20:ce::254",  # Google
        "fe80::a9fe:a9fe",  # OpenStack
    )
)
"""The services that hand out a cloud machine's credentials."""
_BEHIND = "behind-"
_NUMBER = re.compile(r"\d+|0x[0-9a-f]*")


class Scope(Enum):
    """From where an address can be used."""

    FORBIDDEN = "forbidden"
    """No node can be there: a cloud's metadata service, a multicast group, or an empty host."""
    LOOPBACK = "loopback"
    LINK = "link"
    """Link-local: no router forwards it (RFC 3927 and 4291)."""
    PRIVATE = "private"
    """Many networks use the same address for different machines."""
    PUBLIC = "public"
    """This includes host names."""


@lru_cache(maxsize=8192)
def parse_host(host: str) -> IPAddress | None:
    """Return the address without its zone, or None for a host name."""
    try:
        address = ipaddress.ip_address(host.partition("%")[0])
    except ValueError:
        return None
    if isinstance(address, ipaddress.IPv6Address) and address.ipv4_mapped:
        return address.ipv4_mapped
    return address


@lru_cache(maxsize=8192)
def scope_of(host: str) -> Scope:
    """Return from where an IP address or host name can be used."""
    address = parse_host(host)
    if address is None:
        return _scope_of_name(host)
    if address in _METADATA or address.is_multicast:
        return Scope.FORBIDDEN
    if address.is_loopback or address.is_unspecified:  # dialling 0.0.0.0 reaches this machine
        return Scope.LOOPBACK
    if address.is_link_local:
        return Scope.LINK
    return Scope.PRIVATE if any(address in network for network in _PRIVATE) else Scope.PUBLIC


def _scope_of_name(name: str) -> Scope:
    last_label = name.lower().rstrip(".").rpartition(".")[2]
    # Resolvers read names such as 127.1 and 0xa9fea9fe as IPv4 addresses.
    if not last_label or _NUMBER.fullmatch(last_label):
        return Scope.FORBIDDEN
    return Scope.LOOPBACK if last_label == "localhost" else Scope.PUBLIC


def is_private(host: str) -> bool:
    """Return whether the address means something only on its own network."""
    return scope_of(host) is not Scope.PUBLIC


def is_link_local(host: str) -> bool:
    return scope_of(host) is Scope.LINK


@dataclass(frozen=True, slots=True)
class LocalAddress:
    """An address of this machine."""

    interface: str
    host: str
    subnet: ipaddress.IPv4Network | ipaddress.IPv6Network | None = None
    """None for a tunnel, whose subnet may span continents."""
    index: int = 0
    """The interface's number, which is the zone of IPv6 link-local addresses."""

    def is_next_to(self, host: str) -> bool:
        """Return whether `host` is on this address's subnet."""
        address, zone = parse_host(host), host.partition("%")[2]
        if address is None or self.subnet is None or address not in self.subnet:
            return False
        if address.version == 6 and address.is_link_local:
            return zone in (self.interface, str(self.index))
        return True


def site_behind(host: str) -> str:
    """Return the name of the site whose router has the address `host`."""
    return _BEHIND + host.replace(":", "-")


def is_named(site: str) -> bool:
    """Whether a user chose the site's name, so that it is neither empty nor derived from a router's address."""
    return bool(site) and not site.startswith(_BEHIND)
