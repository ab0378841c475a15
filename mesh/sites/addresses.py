"""What an address says of where a node stands."""

from __future__ import annotations

import ipaddress

PRIVATE = tuple(
    ipaddress.ip_network(network)
    for network in [
        "10.0.0.0/8",
        "172.16.0.0/12",
        "192.168.0.0/16",
        "100.64.0.0/10",
        "127.0.0.0/8",
        "169.254.0.0/16",
        "fc00::/7",
        "fe80::/10",
        "::1/128",
    ]
)
"""Addresses that mean something on their own network only (RFC 1918, 6598, 4193, loopback, link-local)."""
_BEHIND = "behind-"


def is_private(host: str) -> bool:
    """Whether it is one of those addresses. Names are for everybody."""
    try:
        address = ipaddress.ip_address(host.partition("%")[0])
    except ValueError:
        return False
    return any(address in network for network in PRIVATE)


def is_on_link(host: str) -> bool:
    """Whether it is an address that no router passes on, so that whoever has it is a neighbour (RFC 3927, 4291)."""
    try:
        return ipaddress.ip_address(host.partition("%")[0]).is_link_local
    except ValueError:
        return False


def site_behind(host: str) -> str:
    """What a site is called by the address of its router."""
    return _BEHIND + host.replace(":", "-")


def is_named(site: str) -> bool:
    """Whether a user chose the site's name."""
    return bool(site) and not site.startswith(_BEHIND)
