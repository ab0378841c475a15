"""The routes to another node, in the order in which they are tried.

`mesh/net/relaying/dialer.py` follows this rule with sockets, and the simulator without.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from mesh.config.values import NO_PROXY, Proxies, Proxy
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId
from mesh.wire.effects import Address

_GUESSED_HOPS = 1
"""How many further relays a guessed relay may use. Each of them may guess too, so this bounds the calls
for a dead node."""


def without_proxy(_address: Address) -> Proxies:
    return NO_PROXY


@dataclass(frozen=True, slots=True)
class Directions:
    """What is known about the routes to a node. The best come first in each list."""

    addresses: tuple[Address, ...] = ()
    relays: tuple[NodeId, ...] = ()
    proxies: Callable[[Address], Proxies] = without_proxy
    """Returns the proxies through which an address is dialled."""
    can_dial_us: bool = True
    """Whether the node can dial this one, as far as is known."""
    fallbacks: tuple[Address, ...] = ()
    """Addresses that have failed, or that are unlikely to work from here."""
    guessed_relays: tuple[NodeId, ...] = ()
    """Peers that may be able to reach the node, although nothing says so."""
    shortcuts: tuple[NodeId, ...] = ()
    """The relays of a node at another site that the caller can dial. A route through one of them needs no second relay."""
    decisive: Address | None = None
    """The address at which a refused connection means that the node has stopped."""

    def dials(self, addresses: Iterable[Address]) -> list[Dial]:
        return [Dial(address, proxy) for address in addresses for proxy in self.proxies(address)]


@dataclass(frozen=True, slots=True)
class Dial:
    """Connect directly to an address, at which anything may listen."""

    address: Address
    proxy: Proxy | None


@dataclass(frozen=True, slots=True)
class CallBack:
    """Ask the node to dial us, over a connection that is already open."""


@dataclass(frozen=True, slots=True)
class ViaRelay:
    """Connect through a relay."""

    relay: NodeId
    hops: int
    """How many more relays may stand on either side of this one."""


DialRoute = Dial | CallBack | ViaRelay


def routes_to(
    node: NodeId,
    me: NodeId,
    known: Directions,
    hops: int,
    *,
    has_dialled_us: bool,
    is_connected: bool = False,
) -> tuple[list[DialRoute], list[DialRoute]]:
    """Return the routes, and those among them whose refusal ends the attempt. If a relay, a proxy or an open connection may
    still lead to the node, a refusal proves nothing.

    A route passes at most `hops` relays. Each relay gets one hop less, so no call can go round in a circle. Direct routes come
    first, unless they are likely to time out.
    """

    def through(relays: Iterable[NodeId], further: int) -> list[DialRoute]:
        return [ViaRelay(relay, further) for relay in relays if hops and relay not in (node, me)]

    dials = known.dials(known.addresses)
    relayed = through(known.relays, hops - 1)
    usual: list[DialRoute]
    if has_dialled_us and known.can_dial_us:
        usual = [*dials, CallBack(), *relayed]
    elif (
        has_dialled_us or is_connected
    ):  # our own connection may have replaced the one that the node keeps to us
        usual = [*dials, *relayed, CallBack()]
    else:
        usual = [*dials, *relayed]
    guessed = through(known.guessed_relays, min(hops - 1, _GUESSED_HOPS))
    is_direct = all(isinstance(route, Dial) and route.proxy is None for route in usual)
    decisive: list[DialRoute] = [dial for dial in dials if is_direct and dial.address == known.decisive]
    return [*usual, *known.dials(known.fallbacks), *guessed], decisive


def shortcuts_for(relay: NodeId, known: Directions) -> list[DialRoute]:
    """Return the relayed routes that should replace one that starts with `relay`.

    That relay may have been guessed before the node named its own, and may only pass the call on to one of those.
    """
    return [] if relay in known.shortcuts else [ViaRelay(shortcut, 0) for shortcut in known.shortcuts]
