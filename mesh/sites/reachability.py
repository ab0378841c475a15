"""Finds out whether other nodes can dial this one, and chooses relays through which it is reached if they
cannot.

A node cannot know this by itself, because there may be a NAT router or a firewall in between. It therefore
runs *reachability checks*, as libp2p's AutoNAT does: it asks a peer, the *witness*, to dial it back. The
witnesses are one neighbour, and peers that see this node from outside its network.

If a node has no configured site and witnesses see it behind a router, its site is named after that router.
Laptops at home therefore need no setting, and two behind the same router end up in one site. Members with
a named site on the node's own subnet take precedence over the router (`local_site.py`).

A node that cannot dial any other site uses *gateways* as its relays: neighbours that can.
"""

from __future__ import annotations

import math
import random
from collections.abc import Iterable
from dataclasses import replace

from mesh.lazy.dataclasses import dataclass
from mesh.model.features import Feature
from mesh.model.ids import NodeId
from mesh.model.sites import NEVER
from mesh.model.weights import mixed
from mesh.sites.address_book import AddressBook
from mesh.sites.addresses import is_private, site_behind
from mesh.sites.events import (
    NOWHERE,
    DialNeighbour,
    Moved,
    PeerAway,
    PeerDialled,
    PeerGone,
    PeerSeen,
    ReachabilityCheckFailed,
    ReachabilityResult,
    ReachChanged,
    ReachedAt,
    RunReachabilityCheck,
    Start,
)
from mesh.sites.local_site import LocalSite
from mesh.wire.effects import Address, Notify, SetTimer, TimerFired
from mesh.wire.relays import MAX_PLACES

KEPT_RELAYS = 2
"""How many relays a node stays connected to. There are two because one may die."""
MAX_WITNESSES = 8
"""How many results of reachability checks are remembered."""
_MAX_CHECKED_ADDRESSES = MAX_PLACES - 1
"""How many addresses a witness is asked to dial. One more is left for the address that the user has
configured."""
_BACKOFF_FACTOR = 4
"""The factor by which the pause between two checks grows."""


@dataclass(frozen=True, slots=True)
class ReachConfig:
    """The timing of reachability checks, in seconds."""

    first: float = 2.0
    """The average delay of the first check. It is longer in a large mesh, whose nodes would all ask the
    same few witnesses."""
    retry: float = 15.0
    """The delay after a check that failed or had a new result. It is longer than a check takes."""
    max_pause: float = 600.0
    """The longest pause between checks, which repeat because routers get reconfigured. The pause grows to
    this while results stay the same. It starts short, because early witnesses may know little about
    this node or themselves."""
    max_checks_per_second: float = 20.0
    """The maximum number of checks per second, for all nodes together."""


Event = (
    Start
    | Moved
    | PeerSeen
    | PeerAway
    | PeerGone
    | PeerDialled
    | ReachedAt
    | ReachabilityResult
    | ReachabilityCheckFailed
    | TimerFired
)
Effect = RunReachabilityCheck | Notify | SetTimer


class Reachability:
    def __init__(self, me: NodeId, config: ReachConfig, rng: random.Random, book: AddressBook) -> None:
        """`book` is only read here. Its owner gets each event first."""
        self._me = me
        self._book = book
        self._config = config
        self._rng = rng
        self._address: Address = NOWHERE
        self._configured_site = ""
        """The site that the user has configured, or an empty string."""
        self._local = LocalSite()
        self._peers: dict[NodeId, PeerSeen] = {}
        self._away: set[NodeId] = set()
        """The peers whose site is unreachable. They may still be asked, because the cause may be that this
        node has no route out."""
        self._public: dict[NodeId, None] = {}
        """The peers that other sites dial at a public address."""
        self._inbound_addresses: dict[NodeId, Address] = {}
        """The address at which each apparent neighbour has dialled us. It counts once the peer turns out to
        be outside, which a newcomer learns only from our answer."""
        self._results: dict[NodeId, ReachabilityResult] = {}
        """Each outside witness's latest result since this machine last changed its network, the newest last."""
        self._got_through: dict[NodeId, bool] = {}
        """Whether the last check reached each peer without a relay."""
        self._neighbour_result: ReachabilityResult | None = None
        """The result from a witness on our own network. It shows whether our advertised address can be
        dialled."""
        self._outside = NOWHERE
        """Where nodes of other sites can dial this one."""
        self._last_witness: NodeId | None = None
        """The witness whose result last set `_outside`."""
        self._is_outside_in_doubt = False
        """Whether a witness has failed to dial `_outside` since then."""
        self._has_failed_outbound = False
        """Whether a check has failed to reach a peer of another site."""
        self._pause = 0.0
        """Seconds from the last result to the next check."""
        self._via: tuple[NodeId, ...] = ()
        self._announced = ReachChanged("", NOWHERE, ())
        self._timer = 0
        """The token of the pending timer, or 0 if there is none."""
        self._serial = 0

    def handle(self, event: Event, now: float) -> list[Effect]:
        """Handles one event, and returns its effects. `now` is monotonic time in seconds.

        The event updates what is known about peers and check results. Then the relays are chosen again,
        any change is announced with `ReachChanged`, and the next check is scheduled.
        """
        effects: list[Effect] = []
        match event:
            case Start(address=address, site=site, subnet=subnet):
                self._local = LocalSite("" if site else subnet)
                self._address, self._configured_site = address, site
                self._announced = ReachChanged(site, NOWHERE, ())
            case Moved(address=address, subnet=subnet):
                effects += self._on_moved(address, subnet)
            case PeerSeen(node=node):
                if node == self._me or (self._peers.get(node) == event and node not in self._away):
                    return []  # most new records only report rendering progress
                effects += self._on_peer_seen(event)
            case PeerAway(node=node) if node in self._peers:
                self._away.add(node)
            case PeerGone(node=node):
                self._forget_peer(node)
            case PeerDialled(node=node, address=address) if node in self._peers:
                self._local.met(self._peers[node], address)
            case ReachedAt(by=by, address=address) if by in self._peers:
                self._on_inbound_call(by, address)
            case ReachabilityResult(by=by) if (
                peer := self._peers.get(by)
            ) is not None and not self._is_outside(peer):
                self._neighbour_result = event
            case ReachabilityResult():
                self._note_attempt(event.by, got_through=bool(event.host))
                self._on_outside_result(event)
                self._timer = 0  # it was only a fallback in case no result came
            case ReachabilityCheckFailed(by=by):
                self._note_attempt(by, got_through=False)
                self._has_failed_outbound |= self.seems_outside(by)
                self._last_witness = None if by == self._last_witness else self._last_witness
            case TimerFired(token=token) if token == self._timer:
                effects += self._on_timer()
            case _:
                pass
        if self._local.site not in ("", self._announced.site):
            self._start_over()  # peers that seemed to be outside may be neighbours
        self._choose_relays()
        return effects + self._announce_changes() + self._schedule_check(event, now)

    def restart_after_error(self, now: float) -> list[Effect]:
        """Recovers after `handle` has raised: forgets the results of checks, and schedules a new one."""
        self._results.clear()
        self._neighbour_result = None
        self._timer = 0
        return self._schedule_check(None, now)

    def _on_moved(self, address: Address, subnet: str) -> list[Effect]:
        """Starts again on another network: withdraws a site that was found on the old subnet, and dials possible
        neighbours on the new one."""
        effects: list[Effect] = []
        self._address = address
        if self._local.site:
            self._announced = replace(self._announced, site="")
            effects.append(Notify(self._announced))
        self._local = LocalSite("" if self._configured_site else subnet)
        self._start_over()
        return effects + self._dial_neighbours(self._peers.values())

    def _on_peer_seen(self, peer: PeerSeen) -> list[Effect]:
        """Stores a new or changed peer, and reconsiders the evidence that depends on whether it is outside."""
        node = peer.node
        self._peers[node] = peer
        self._away.discard(node)
        self._public.pop(node, None)
        if _is_public(peer.outside):
            self._public[node] = None
        self._adopt_inbound_address(node)
        self._local.follow(peer)
        self._discard_neighbour_evidence(peer)
        return self._dial_neighbours((peer,))

    def _forget_peer(self, node: NodeId) -> None:
        """Forgets a peer that has gone. The result of its check from outside stays valid without it."""
        self._peers.pop(node, None)
        self._away.discard(node)
        self._public.pop(node, None)
        self._got_through.pop(node, None)
        self._inbound_addresses.pop(node, None)
        if self._neighbour_result is not None and self._neighbour_result.by == node:
            self._neighbour_result = None

    def _on_inbound_call(self, by: NodeId, address: Address) -> None:
        """Notes that `by` has dialled us at `address`, which may be our outside address.

        A true neighbour that dials our private address is ignored. It may later move to another site, and the
        old call would then pass for one from outside.
        """
        if address != self._address or not is_private(address[0]) or self.seems_outside(by):
            self._inbound_addresses[by] = address
            self._adopt_inbound_address(by)

    def _on_timer(self) -> list[Effect]:
        """Starts the next check, and dials one random peer whose site this node might take."""
        self._timer = 0
        effects: list[Effect] = [*self.next_checks()]
        if candidates := list(filter(self._local.is_candidate, self._peers.values())):
            effects.append(Notify(DialNeighbour(self._rng.choice(candidates).address)))
        return effects

    def _start_over(self) -> None:
        """Forgets the results of all checks and the outside address, so that a new check comes soon."""
        self._inbound_addresses.clear()
        self._got_through.clear()
        self._results.clear()
        self._neighbour_result = None
        self._has_failed_outbound = False
        self._set_outside(None, NOWHERE)
        self._pause = 0.0
        self._timer = 0

    def _dial_neighbours(self, peers: Iterable[PeerSeen]) -> list[Effect]:
        return [
            Notify(DialNeighbour(peer.address)) for peer in peers if self._local.is_first_of_its_site(peer)
        ]

    def _discard_neighbour_evidence(self, peer: PeerSeen) -> None:
        """Discards the evidence of a witness that has turned out to be a neighbour.

        A newcomer that dialled our own address before it joined our site has shown nothing about other
        sites.
        """
        seen = self._results.get(peer.node)
        vouched = self._last_witness == peer.node and self._outside == self._address
        if (vouched or (seen and seen.host == self._address[0])) and not self._is_outside(peer):
            self._results.pop(peer.node, None)
            if vouched and is_private(self._address[0]):
                self._set_outside(None, NOWHERE)

    def seems_outside(self, node: NodeId) -> bool:
        """Whether a known peer appears to be outside this node's network."""
        return node in self._peers and self._is_outside(self._peers[node])

    @property
    def round_trips(self) -> dict[NodeId, float]:
        """The round-trip time in seconds to each outside witness that was reached directly."""
        return {node: seen.round_trip for node, seen in self._results.items() if seen.round_trip < math.inf}

    @property
    def round_trip(self) -> float | None:
        """The round-trip time in seconds to the nearest outside witness, or None if none was reached
        directly."""
        return min((seen.round_trip for seen in self._results.values() if seen.host), default=None)

    @property
    def neighbours(self) -> int:
        """The number of other live nodes in this site."""
        return sum(peer.site == self._announced.site for peer in self._peers.values())

    @property
    def via(self) -> tuple[NodeId, ...]:
        """The relays that this node keeps connections to."""
        return self._via

    # --- this node's site and outside address ---------------------------------------------------------

    def _on_outside_result(self, seen: ReachabilityResult) -> None:
        """Stores an outside witness's result, and updates our outside address and the pause until the next
        check.

        A witness that cannot dial us may be behind a firewall itself, so it takes two failures in a row to
        give an address up. The pause grows while results bring nothing new.
        """
        if self._is_tunnel(seen.by, seen.dialled):
            seen = replace(seen, dialled=NOWHERE)
        is_inside = self._is_inside_route(seen.by, seen.dialled)
        self._results.pop(seen.by, None)
        self._results[seen.by] = seen
        while len(self._results) > MAX_WITNESSES:
            del self._results[next(iter(self._results))]
        backed_off = _BACKOFF_FACTOR * self._pause if is_inside or seen.dialled == self._outside else 0.0
        self._pause = min(max(backed_off, self._config.retry), self._config.max_pause)
        if is_inside:
            return
        if seen.dialled != NOWHERE or self._is_outside_in_doubt:
            self._set_outside(seen.by, seen.dialled)
        else:
            self._is_outside_in_doubt = self._outside != NOWHERE

    def _adopt_inbound_address(self, node: NodeId) -> None:
        """Adopts the address at which `node` has dialled us as our outside address, once `node` is known to
        be outside.

        A different address that works and is not in doubt is replaced only if it is private and the new
        one is public. Tunnels and routes between floors do not count.
        """
        if node in self._inbound_addresses and self.seems_outside(node):
            address = self._inbound_addresses.pop(node)
            is_wider = _is_public(address) and not _is_public(self._outside)
            may_replace = self._is_outside_in_doubt or is_wider or self._outside in (NOWHERE, address)
            if may_replace and not (self._is_tunnel(node, address) or self._is_inside_route(node, address)):
                self._set_outside(node, address)

    def _is_inside_route(self, by: NodeId, address: Address) -> bool:
        """Whether a peer has dialled a private address although this node has a public one. It may be on another floor, and
        then says nothing about the public address."""
        return (
            address != NOWHERE
            and not _is_public(address)
            and _is_public(self._outside)
            and by != self._last_witness
        )

    def _is_tunnel(self, by: NodeId, address: Address) -> bool:
        """Whether a peer has dialled this node over a second private network, such as a VPN, which its neighbours may lack."""
        peer = self._peers.get(by)
        if (
            self._configured_site
            or self._local.site
            or peer is None
            or address == NOWHERE
            or not self._is_behind_router(peer)
        ):
            return False
        return is_private(address[0]) and all(
            is_private(known.address[0]) for known in self._book.answered(by)
        )

    def _set_outside(self, by: NodeId | None, address: Address) -> None:
        """Sets the outside address and the witness that reported it, and ends any doubt about it."""
        self._outside, self._last_witness, self._is_outside_in_doubt = address, by, False

    @property
    def _site(self) -> str:
        """This node's site: the configured one, or that of a member on its subnet, or else one named after
        the router that witnesses see.

        Without any result, the announced site stays. It is empty if witnesses see no router.
        """
        hosts = [seen.host for seen in self._results.values() if seen.host]
        if self._configured_site or self._local.site or not hosts:
            return self._configured_site or self._local.site or self._announced.site
        # A witness on another floor sees this node's own address, which says nothing about the router beyond.
        routers = [host for host in hosts if host != self._address[0] and not self._book.is_local(host)]
        return site_behind(routers[-1]) if routers else ""

    def _outside_to_announce(self) -> Address:
        """The outside address to advertise. Our own private address is withheld if it could lock out a node
        of 0.4.0.

        That release prefers an advertised address to one that has worked. If such a node may have come in
        through the router, it would switch to our private address before any node has learnt the public
        one.
        """
        if self._outside != self._address or _is_public(self._outside) or self._public:
            return self._outside
        older = (peer for peer in self._peers.values() if not peer.features & Feature.NETWORKS)
        return (
            NOWHERE
            if any(peer.outside == NOWHERE and self._is_outside(peer) for peer in older)
            else self._outside
        )

    def _announce_changes(self) -> list[Effect]:
        """Emits `ReachChanged` if the site, the outside address, the relays or the ability to dial out have
        changed."""
        new = ReachChanged(self._site, self._outside_to_announce(), self._via, self.round_trip is not None)
        if new == self._announced:
            return []
        self._announced = new
        return [Notify(new)]

    # --- relays ---------------------------------------------------------------------------------------

    @property
    def _is_firewalled(self) -> bool:
        """Whether even a neighbour has failed to dial our advertised address."""
        return self._neighbour_result is not None and self._neighbour_result.dialled != self._address

    def _choose_relays(self) -> None:
        """Chooses up to `KEPT_RELAYS` relays through which others reach this node.

        It needs none if all nodes can dial it, or if no check has shown a problem yet. A node that cannot
        dial out uses gateways if there are any. Chosen relays stay for as long as they qualify.
        """
        cannot_dial_out = self.round_trip is None and (self._has_failed_outbound or bool(self._results))
        use_gateways = cannot_dial_out and any(map(self._is_gateway, self._peers))
        # A private address serves other floors, but not the sites that need a public one.
        is_open = _is_public(self._outside) or (self._outside != NOWHERE and not self._public)
        if is_open or not (use_gateways or self._results or self._is_firewalled):
            self._via = ()
            return
        qualifies = self._is_gateway if use_gateways else self._can_relay
        chosen = list(filter(qualifies, self._via))
        if len(chosen) < KEPT_RELAYS:
            others = [node for node in self._peers if node not in chosen and qualifies(node)]
            chosen += sorted(others, key=self._relay_rank, reverse=True)[: KEPT_RELAYS - len(chosen)]
        self._via = tuple(chosen)
        # If no chosen relay is known to work and one has failed, swap that for a peer that we did reach.
        blocked = [node for node in self._unproven_relays() if node in self._got_through]
        if blocked and (
            proven := [
                node for node, got_through in self._got_through.items() if got_through and qualifies(node)
            ]
        ):
            chosen.remove(blocked[0])
            self._via = (max(proven, key=self._relay_rank), *chosen)

    def _unproven_relays(self) -> tuple[NodeId, ...]:
        """Our relays, unless one is known to work. Our own firewall may block a relay that other sites can dial."""
        works = any(self._got_through.get(node) or not self.seems_outside(node) for node in self._via)
        return () if works else self._via

    def _note_attempt(self, node: NodeId, *, got_through: bool) -> None:
        if node in self._peers:
            self._got_through[node] = got_through

    def _willing_peer(self, node: NodeId) -> PeerSeen | None:
        """The peer, if it is reachable and has not declined to be a relay."""
        peer = self._peers.get(node)
        return None if peer is None or node in self._away or peer.fitness == NEVER else peer

    def _can_relay(self, node: NodeId) -> bool:
        """Whether a willing peer can relay for us: it advertises an outside address, or we have dialled it
        ourselves.

        If any peer has a public address, only such peers qualify, unless this node has no outside address
        at all and has dialled the peer.
        """
        peer = self._willing_peer(node)
        if peer is None:
            return False
        if self._public:
            return node in self._public or (self._outside == NOWHERE and self._was_dialled_directly(node))
        return peer.outside != NOWHERE or self._was_dialled_directly(node)

    def _is_gateway(self, node: NodeId) -> bool:
        """Whether a willing peer is in our site, and has direct contact with other sites."""
        peer = self._willing_peer(node)
        return (
            peer is not None
            and peer.site == self._announced.site
            and (peer.gets_out or peer.outside != NOWHERE)
        )

    def _was_dialled_directly(self, node: NodeId) -> bool:
        """Whether a check has dialled the peer directly, from behind our router or firewall. A check through
        a relay reports no host."""
        results = self._results.get(node), self._neighbour_result if self._is_firewalled else None
        return any(seen and seen.by == node and seen.host for seen in results)

    def _relay_rank(self, node: NodeId) -> tuple[bool, int, int]:
        """The sort key for relays. Our own site comes first, because its route to us is short, and then
        fitness. A hash breaks ties, to spread the load."""
        peer = self._peers[node]
        return peer.site == self._announced.site, peer.fitness, mixed(self._me, node)

    # --- reachability checks --------------------------------------------------------------------------

    def _schedule_check(self, event: Event | None, now: float) -> list[Effect]:
        """Sets the timer for the next check, unless one is pending or there is no useful witness.

        Once there is a result, only outside peers are useful. If no timer is pending, there was no such
        peer before this event, so an event about one peer needs to test only that peer.
        """
        if self._timer or not self._peers:
            return []
        candidates: Iterable[PeerSeen] = self._peers.values()
        if isinstance(event, PeerSeen | PeerDialled):
            candidates = [self._peers[event.node]] if event.node in self._peers else []
        if (self._neighbour_result or self._results) and not any(map(self._is_outside, candidates)):
            return []
        config = self._config
        if isinstance(event, ReachabilityCheckFailed | TimerFired):  # a check has failed, or has just begun
            wait = config.retry
        elif self._results:
            wait = self._pause
        else:
            wait = config.first
        wait = max(wait, len(self._peers) / config.max_checks_per_second) * self._rng.uniform(0.5, 1.5)
        self._serial += 1
        self._timer = self._serial
        return [SetTimer(self._timer, now + wait)]

    def next_checks(self) -> list[RunReachabilityCheck]:
        """Chooses the witness for the next reachability check, and the addresses that it should dial. Returns
        at most one check.

        Without outside peers, a neighbour is asked until one has answered. Otherwise outside peers that we
        can dial are preferred, because only they see our public address. The others can still report
        whether they can dial us.
        """
        outside = [peer for peer in self._peers.values() if self._is_outside(peer)]
        if not outside:
            neighbours = list(self._peers) if self._neighbour_result is None else []
            return (
                [RunReachabilityCheck(self._rng.choice(neighbours), (self._address,))] if neighbours else []
            )
        outside = [peer for peer in outside if peer.node not in self._away] or outside
        dialable = [peer for peer in outside if self._can_dial(peer)] or outside
        preferred = [peer for peer in dialable if peer.node not in self._results] or dialable
        # If every check so far has failed, try peers that have answered before. Otherwise try our untested relays.
        is_blocked = self._got_through and not any(self._got_through.values())
        promising = filter(self._book.answered, self._peers) if is_blocked else self._unproven_relays()
        untried = set(promising) - self._got_through.keys()
        preferred = [peer for peer in dialable if peer.node in untried] or preferred
        if self._is_outside_in_doubt:
            # Ask the witness that could dial the address before.
            preferred = [peer for peer in outside if peer.node == self._last_witness] or preferred
        # A router that forwards a port to another node of our site may forward ours too.
        site_hosts = (peer.outside[0] for peer in self._peers.values() if peer.site == self._announced.site)
        places = dict.fromkeys((self._outside, *((host, self._address[1]) for host in site_hosts)))
        addresses = tuple(place for place in places if place[0])
        return [RunReachabilityCheck(self._rng.choice(preferred).node, addresses[:_MAX_CHECKED_ADDRESSES])]

    def _is_outside(self, peer: PeerSeen) -> bool:
        """Whether the peer sees us as nodes of other sites do: it is in another site, only one of us has a
        private address, or a router is between us."""
        differs_in_scope = is_private(peer.address[0]) != is_private(self._address[0])
        return peer.site != self._announced.site or differs_in_scope or self._is_behind_router(peer)

    def _can_dial(self, peer: PeerSeen) -> bool:
        return (
            peer.outside != NOWHERE or bool(self._book.answered(peer.node)) or not is_private(peer.address[0])
        )

    def _is_behind_router(self, peer: PeerSeen) -> bool:
        """Whether the peer has answered only at addresses that are neither its own nor on our subnets. A router is between us."""
        answered = self._book.answered(peer.node)
        return bool(answered) and all(
            known.address != peer.address and not known.interface for known in answered
        )

    def check(self) -> None:
        """Raises AssertionError if an invariant is broken."""
        assert self._me not in self._peers, "this node is among its own peers"
        assert self._away <= self._peers.keys()
        assert len(self._results) <= MAX_WITNESSES
        assert len(self._via) <= KEPT_RELAYS
        assert self._announced.via == self._via, "the chosen relays have not been announced"
        assert not self._via or not _is_public(self._outside), "a node with a public address has relays"


def _is_public(address: Address) -> bool:
    return address != NOWHERE and not is_private(address[0])
