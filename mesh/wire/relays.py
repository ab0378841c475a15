"""The messages with which nodes of different sites find routes to each other.

Two nodes that cannot dial each other get a stream through a relay (`mesh/net/relaying/relay.py`):

    caller -> CallThrough    asks the relay to join the stream that presents `call` with a stream to `to`
    relay  -> Called         asks the callee, over its standing connection, to dial the relay and present `call`

The two then run TLS with each other through the relay, which can neither read nor alter what it forwards.

A reachability check shows a node how it is seen from outside (`mesh/net/services/reachability.py`):

    node    -> LookAtMe      asks the witness to dial it back
    witness -> Sight         reports the result

Two nodes exchange an `AddressList` once one has dialled the other (`mesh/sites/tracker.py`).
"""

from __future__ import annotations

from typing import Annotated

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import AtMost, Range
from mesh.model.ids import NodeId
from mesh.wire.base import Message
from mesh.wire.fields import Host, HostPort

CALL_SIZE = 16
MAX_HOPS = 4
"""The maximum number of relays between two nodes."""

MAX_PLACES = 4
MAX_LISTED = 8

CallNumber = Annotated[bytes, AtMost(CALL_SIZE)]
"""A random number that is valid for one stream from each side."""


@dataclass(frozen=True, slots=True)
class CallThrough(Message):
    call: CallNumber
    to: NodeId
    hops: Annotated[int, Range(0, MAX_HOPS)]
    """How many further relays the route may use."""


@dataclass(frozen=True, slots=True)
class Called(Message):
    call: CallNumber


@dataclass(frozen=True, slots=True)
class LookAtMe(Message):
    """Requests a reachability check: the receiver tries to dial the sender back, and answers with `Sight`."""

    places: Annotated[tuple[HostPort, ...], AtMost(MAX_PLACES)]
    """The addresses to try: the one that the user has configured, and those derived from other nodes of
    the sender's site."""
    port: Annotated[int, Range(0, 65535)]
    """The sender's port, to be tried at the host that it connects from. It is 0 if the request comes
    through a relay."""
    at: HostPort
    """The address at which the sender has just dialled the receiver, or none."""


@dataclass(frozen=True, slots=True)
class Sight(Message):
    """The result of a reachability check."""

    host: Host
    """The host that the requester connected from, or empty if that is unknown."""
    dialled: HostPort
    """The address at which dialling back succeeded, or none."""


@dataclass(frozen=True, slots=True)
class AddressList(Message):
    """The addresses at which the sender listens. Sent only to nodes with `Feature.NETWORKS`."""

    addresses: Annotated[tuple[HostPort, ...], AtMost(MAX_LISTED)]
    is_exclusive: bool = False
    """The sender's user has named its address, so peers do not look for a faster link."""


RELAY_MESSAGES: dict[int, type[Message]] = {
    130: CallThrough,
    131: Called,
    132: LookAtMe,
    133: Sight,
    134: AddressList,
}
