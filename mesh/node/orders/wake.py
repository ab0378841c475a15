"""Wake-on-LAN: finds this machine's network cards, and sends magic packets to another machine's."""

from __future__ import annotations

import socket
from collections.abc import Iterable, Iterator
from ipaddress import IPv4Interface, IPv4Network

import psutil

from mesh.config.settings import DiscoveryConfig
from mesh.net.discovery.interfaces import usable_interfaces
from mesh.wire.orders import MAX_ADAPTERS, Adapter

PORT = 9
_REPEATS = 3
_LONGEST_PREFIX = 30
"""Smaller networks have no broadcast address."""


def local_adapters(config: DiscoveryConfig, address: str) -> tuple[Adapter, ...]:
    """Return the card that has the node's `address`, or else all that discovery may use.

    The first rule leaves out the bridges of containers, whose network is the same on every machine.
    """
    found = dict(_adapters({interface.name for interface in usable_interfaces(config)}))
    return (found[address],) if address in found else tuple(found.values())[:MAX_ADAPTERS]


def _adapters(names: set[str]) -> Iterator[tuple[str, Adapter]]:
    for name, addresses in psutil.net_if_addrs().items():
        link = next((one.address for one in addresses if one.family == psutil.AF_LINK), "")
        mac = bytes.fromhex(link.replace(":", "").replace("-", ""))
        if name in names and len(mac) == 6 and any(mac):
            for one in addresses:
                if one.family == socket.AF_INET and one.netmask:
                    network = IPv4Interface(f"{one.address}/{one.netmask}").network
                    if network.prefixlen <= _LONGEST_PREFIX:
                        yield one.address, Adapter(mac, str(network))


def send_magic_packets(targets: Iterable[Adapter], own: Iterable[Adapter]) -> None:
    """Broadcast to each target that is on one of this machine's `own` networks, and nowhere else. Raises OSError."""
    networks = {adapter.network for adapter in own}
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sender:
        sender.setblocking(False)
        sender.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
        for target in targets:
            if target.network in networks:
                broadcast = str(IPv4Network(target.network).broadcast_address)
                for _ in range(_REPEATS):
                    sender.sendto(b"\xff" * 6 + target.mac * 16, (broadcast, PORT))
