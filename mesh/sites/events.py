"""The events and effects of the state machines in `tracker.py` and `reachability.py`."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId
from mesh.sites.addresses import LocalAddress
from mesh.sites.candidates import DialOutcome, SavedAddress
from mesh.wire.effects import Address
from mesh.wire.gossip import Handle

NOWHERE: Address = ("", 0)


# --- events in ----------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Start:
    """Starts the state machine. `address` is the address that this node advertises. `site` is its configured
    site, or empty if the node is to find one."""

    address: Address
    site: str
    subnet: str = ""
    """The subnet of `address` in CIDR notation, or empty if it is unknown."""


@dataclass(frozen=True, slots=True)
class Moved:
    """This machine is on another network."""

    address: Address
    subnet: str = ""


@dataclass(frozen=True, slots=True)
class AddressesKnown:
    """The addresses that the node starts with: typed, configured, and saved by its last run."""

    entries: tuple[SavedAddress, ...]


@dataclass(frozen=True, slots=True)
class InterfacesChanged:
    local: tuple[LocalAddress, ...]
    listening: tuple[Address, ...]
    """Where this node would dial itself."""
    offered: tuple[Address, ...]
    """Where peers are invited to dial it."""
    is_loopback_only: bool = False
    is_exclusive: bool = False
    """The user has named the address to offer, with `--advertise`."""


@dataclass(frozen=True, slots=True)
class PacketHeard:
    """A beacon or a datagram in the name of `node` has come from `address`."""

    node: NodeId
    address: Address


@dataclass(frozen=True, slots=True)
class PeerSeen:
    """A live member, as its newest gossip record describes it."""

    node: NodeId
    site: str
    address: Address
    outside: Address
    fitness: int
    gets_out: bool = False
    pooled: bool = False
    """It is a pool's worker, which does not return once it has left."""
    temporary: bool = False
    """It is a cloud machine, which does not return either."""
    via: tuple[Handle, ...] = ()
    features: int = 0


@dataclass(frozen=True, slots=True)
class PeerGone:
    """A member is no longer live."""

    node: NodeId


@dataclass(frozen=True, slots=True)
class PeerAway:
    """A member's site is unreachable. This holds until the next `PeerSeen` for it."""

    node: NodeId


@dataclass(frozen=True, slots=True)
class PeerDialled:
    """This node has dialled `node` at `address`, which may differ from the address in its record."""

    node: NodeId
    address: Address


@dataclass(frozen=True, slots=True)
class PeersRemoved:
    nodes: tuple[NodeId, ...]


@dataclass(frozen=True, slots=True)
class DialFailed:
    node: NodeId | None
    """None if any member would have been accepted."""
    address: Address
    outcome: DialOutcome


@dataclass(frozen=True, slots=True)
class RelayTried:
    """This node has called `node` through `relay`."""

    node: NodeId
    relay: NodeId
    has_worked: bool


@dataclass(frozen=True, slots=True)
class LinkMeasured:
    node: NodeId
    address: Address
    rate: float
    """In bytes per second."""


@dataclass(frozen=True, slots=True)
class ReachedAt:
    """`by` has dialled this node at `address`, which may differ from the address that it advertises."""

    by: NodeId
    address: Address


@dataclass(frozen=True, slots=True)
class ReachabilityResult:
    """The result of a reachability check: `by` saw this node connect from `host`, and could dial it back at
    `dialled`.

    `dialled` is `NOWHERE` if dialling back failed. If the check went through a relay, `host` is empty and
    the round trip is infinite.
    """

    by: NodeId
    host: str
    dialled: Address
    round_trip: float
    """In seconds."""


@dataclass(frozen=True, slots=True)
class ReachabilityCheckFailed:
    """A reachability check failed, because `by` could not be reached."""

    by: NodeId


# --- effects ------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class RunReachabilityCheck:
    """Run a reachability check: ask `node` to dial this node back, also at `places`. `ReachabilityResult` or
    `ReachabilityCheckFailed` follows."""

    node: NodeId
    places: tuple[Address, ...]


@dataclass(frozen=True, slots=True)
class DialNeighbour:
    """Dial an address on this node's subnet. `PeerDialled` follows if a member answers there."""

    address: Address


@dataclass(frozen=True, slots=True)
class SearchChanged:
    """The addresses at which gossip should search for members have changed."""

    added: tuple[Address, ...]
    dropped: tuple[Address, ...]


@dataclass(frozen=True, slots=True)
class ReachChanged:
    """What this node is to advertise from now on. `outside` is where other sites can dial it, and `via` lists
    the relays to stay connected to."""

    site: str
    outside: Address
    via: tuple[NodeId, ...]
    gets_out: bool = False
    """It has dialled a node of another site without a relay."""
