"""Discovers members at addresses from beacons, seeds and the user, and retries the addresses that must be
kept.

An address is sent a *hello*: a Ping without a target. A node that receives one answers with its record.
Only members of our mesh can answer, because no other node can decrypt the datagram. If no answer comes,
UDP may be blocked, so the address is also dialled over TCP.
"""

from __future__ import annotations

from mesh.gossip.config import GossipConfig
from mesh.gossip.events import AddressesFound, DialAddress, GossipTimerKind, MemberAnswered
from mesh.gossip.outbox import Outbox
from mesh.gossip.push_pull import PushPull
from mesh.gossip.table import MemberTable
from mesh.gossip.timers import Timers
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Boot
from mesh.wire.effects import Address
from mesh.wire.gossip import Handle, Ping, handle_of

_MAX_SEEDS = 256
_MAX_HELLOS = 512
_HELLO_MEMORY = 120.0
"""Seconds for which the time of the last hello to an address is remembered."""
_HELLO_INTERVAL = 1.0
"""Minimum seconds between two hellos to the same address."""

HELLO = 0
"""The probe number of a discovery Ping. An Ack with this number is never passed to a probe."""


@dataclass(slots=True)
class _Seed:
    """The back-off state of an address that is retried until a member is found there."""

    interval: float
    next_at: float
    member: Handle | None = None
    """The member that was last seen to advertise this address."""
    met: Handle | None = None
    """The member that accepted a connection at this address. Behind a router, it may advertise another
    one."""


class SeedDiscovery:
    def __init__(
        self, config: GossipConfig, table: MemberTable, timers: Timers, outbox: Outbox, push_pull: PushPull
    ) -> None:
        self._config = config
        self._table = table
        self._timers = timers
        self._outbox = outbox
        self._push_pull = push_pull
        self._seeds: dict[Address, _Seed] = {}
        self._last_hello: dict[Address, float] = {}
        self._unanswered_hellos = 0
        """How many hellos may still be answered."""

    @property
    def seeds(self) -> tuple[Address, ...]:
        """The addresses that are retried until a member is found there."""
        return tuple(self._seeds)

    def on_addresses(self, event: AddressesFound, now: float) -> None:
        """Sends a hello to each address of the event, unless it names a member that is already live and
        reachable.

        With `event.keep`, the addresses are also retried with back-off.
        """
        if event.node is not None and self._table.is_reachable(handle_of(event.node)):
            return  # its beacons come from every address that its machine has
        for address in event.addresses:
            if event.keep and len(self._seeds) < _MAX_SEEDS:
                wait = self._config.seed_retry_interval
                self._seeds.setdefault(address, _Seed(wait, now + wait))
            # An earlier hello has not led to a member, so UDP may be blocked. Have the address dialled.
            elif now - self._last_hello.get(address, now) >= _HELLO_INTERVAL:
                self._outbox.notify(DialAddress(address))
            self.send_hello(address, now)
        self._schedule_retry(now)

    def stop(self, addresses: tuple[Address, ...]) -> None:
        for address in addresses:
            self._seeds.pop(address, None)

    def send_hello(self, address: Address, now: float) -> None:
        """Sends a hello with our record to `address`, unless it is our own or got one a moment ago."""
        if now - self._last_hello.get(address, float("-inf")) < _HELLO_INTERVAL:
            return
        # Inserting it again moves it to the end, so the oldest entry is the one that is evicted.
        self._last_hello.pop(address, None)
        self._last_hello[address] = now
        if len(self._last_hello) > _MAX_HELLOS:
            del self._last_hello[next(iter(self._last_hello))]
        me = self._table.own
        if address != me.claim.address:
            self.expect_answer()
            self._outbox.send_datagram(
                address, [Ping(HELLO, me.handle, Handle(b""), Boot(0)), me.record], now
            )

    def tidy(self, now: float) -> None:
        self._last_hello = {
            address: at for address, at in self._last_hello.items() if now - at < _HELLO_MEMORY
        }

    def expect_answer(self) -> None:
        """Notes that a Ping with the number `HELLO` is being sent, so that one more answer is accepted."""
        self._unanswered_hellos = min(self._unanswered_hellos + 1, _MAX_HELLOS)

    def on_hello_ack(self, sender: Handle, source: Address | None) -> None:
        """Handles the Ack of a hello: opens a push-pull with the sender.

        No more answers are accepted than hellos were sent. A sender that answers from an address other
        than the one it advertises is behind a router, so it is dialled at `source`.
        """
        known = self._table.get(sender)
        if known is None or sender == self._table.me:
            return
        if not self._unanswered_hellos:
            return
        self._unanswered_hellos -= 1
        if source is not None and source != known.claim.address:
            self._outbox.notify(DialAddress(source))
        self._push_pull.open_with(known.node)

    def on_connected(self, event: MemberAnswered) -> None:
        """Opens a push-pull with the member that accepted a connection at a dialled address."""
        if handle_of(event.node) == self._table.me:  # a member elsewhere may have our private address
            return
        if event.address in self._seeds:
            self._seeds[event.address].met = handle_of(event.node)
        self._push_pull.open_with(event.node)

    def tick(self, now: float) -> None:
        """Retries each due address that has no known member, by both UDP and TCP, and doubles its back-off."""
        for address, seed in self._seeds.items():
            if seed.next_at > now:
                continue
            if self._has_member(address, seed):
                seed.interval = self._config.seed_retry_interval
            else:
                self.send_hello(address, now)
                self._outbox.notify(DialAddress(address))
                seed.interval = min(2 * seed.interval, self._config.max_seed_retry_interval)
            seed.next_at = now + seed.interval
        self._schedule_retry(now)

    def retry_now(self, now: float) -> None:
        """Resets the back-off and retries all addresses now, because the network may have changed."""
        for seed in self._seeds.values():
            seed.interval, seed.next_at = self._config.seed_retry_interval, now
        self._schedule_retry(now)

    def _has_member(self, address: Address, seed: _Seed) -> bool:
        """Whether a live, reachable member is at `address`. The table is searched only if the member last
        seen there has gone."""
        if seed.met is not None and self._table.is_reachable(seed.met):
            return True
        if seed.member is None or not self._is_at(seed.member, address):
            matches = (known.handle for known in self._table if self._is_at(known.handle, address))
            seed.member = next(matches, None)
        return seed.member is not None

    def _is_at(self, handle: Handle, address: Address) -> bool:
        known = self._table.get(handle)
        return known is not None and known.claim.address == address and self._table.is_reachable(handle)

    def _schedule_retry(self, now: float) -> None:
        """Sets the timer for the next address that is due."""
        if self._seeds:
            first = min(seed.next_at for seed in self._seeds.values())
            self._outbox.set_timer(GossipTimerKind.RETRY_SEEDS, max(first, now + 0.1))

    def check(self) -> None:
        assert len(self._seeds) <= _MAX_SEEDS
        assert len(self._last_hello) <= _MAX_HELLOS
        assert not self._seeds or self._timers.is_set(GossipTimerKind.RETRY_SEEDS), (
            "seeds are waiting, but no timer will retry them"
        )
