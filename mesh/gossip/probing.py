"""Runs single probes, both our own and indirect ones for other members (SWIM, section 3; Lifeguard, section
4.1).

A probe starts with a Ping. If no Ack comes in time, helpers are asked to ping the target too. If the probe
period ends without an Ack, the probe has failed. The `Detector` chooses the targets, and decides what a
failure means.
"""

from __future__ import annotations

import random
from dataclasses import field
from enum import Enum

from mesh.gossip.awareness import Awareness
from mesh.gossip.config import GossipConfig, LinkTiming
from mesh.gossip.events import GossipTimerKind
from mesh.gossip.formulas import direct_timeout, smoothed_rtt
from mesh.gossip.outbox import Outbox
from mesh.gossip.signatures import VerifiedRecord
from mesh.gossip.table import MemberTable
from mesh.gossip.timers import Firing, Timers
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Boot
from mesh.model.status import NodeState
from mesh.wire.base import Message
from mesh.wire.effects import Address
from mesh.wire.gossip import Ack, Handle, Nack, Ping, PingRequest

_MAX_INDIRECT_PROBES = 1024
_MAX_PROBES = 64


class ProbeVerdict(Enum):
    PENDING = "pending"
    """The timer fired late, so the probe was extended."""
    FAILED = "failed"
    """Neither we nor the helpers reached the target."""
    FAILED_ONCE = "failed once"
    """The same, but it was the first failure, so the target may get a second probe."""
    ISOLATED = "our fault"
    """No datagram arrived from any node, so the failure says nothing about the target."""


@dataclass(slots=True)
class _Probe:
    """One of our own probes that is waiting for an Ack."""

    target: Handle
    boot: Boot
    sent: float
    timeout: float
    """Seconds from the Ping to the verdict."""
    second: bool = False
    """Another attempt to reach the target has already failed: the previous probe, or a connection."""
    indirect: bool = False
    """The direct ping has timed out, so an Ack no longer measures the round-trip time."""
    helpers_asked: int = 0
    """How many helpers were asked."""
    nacked_by: set[Handle] = field(default_factory=set)
    """The helpers that have sent a Nack."""


@dataclass(slots=True)
class _IndirectProbe:
    """An indirect probe that this node runs for the member at `requester`, whose probe number is `probe`."""

    probe: int
    requester: Address
    target: Handle


class Prober:
    """Tracks the probes in flight, and the round-trip time of each member."""

    def __init__(
        self,
        config: GossipConfig,
        table: MemberTable,
        timers: Timers,
        outbox: Outbox,
        awareness: Awareness,
        rng: random.Random,
    ) -> None:
        self._config = config
        self._table = table
        self._timers = timers
        self._outbox = outbox
        self._awareness = awareness
        self._rng = rng
        self._probes: dict[int, _Probe] = {}
        """Our own probes in flight, by probe number."""
        self._indirect_probes: dict[int, _IndirectProbe] = {}
        """The probes that we run for other members, by the number of our own Ping."""
        self._rtt: dict[Handle, float] = {}
        """The smoothed round-trip time of each member, in seconds."""
        self._last_datagram_at = 0.0
        """When any datagram last arrived. Total silence suggests that our own network is down."""

    def rtt(self, handle: Handle) -> float | None:
        return self._rtt.get(handle)

    def add_rtt_sample(self, handle: Handle, seconds: float) -> None:
        """Adds a round-trip sample that was taken outside a probe."""
        self._rtt[handle] = smoothed_rtt(self._rtt.get(handle), seconds)

    def note_datagram(self, now: float) -> None:
        """Notes that a datagram has arrived, which shows that our own network works."""
        self._last_datagram_at = now

    def has_received_since(self, since: float) -> bool:
        """Whether any datagram has arrived after the time `since`."""
        return self._last_datagram_at > since

    def forget(self, handle: Handle) -> None:
        self._rtt.pop(handle, None)

    def is_probing(self, handle: Handle) -> bool:
        """Whether a probe of this member is in flight."""
        return any(probe.target == handle for probe in self._probes.values())

    def abandon(self, target: Handle | None = None) -> None:
        """Cancels the probes of `target`, or all probes, without counting them as failures."""
        for number, probe in list(self._probes.items()):
            if target in (None, probe.target):
                self._close(number)

    def probe(
        self, target: VerifiedRecord, attachments: list[Message], now: float, *, second: bool = False
    ) -> None:
        """Starts a probe: sends a Ping with `attachments`, and sets timers for the direct Ack and for the
        verdict.

        The local health score stretches both timeouts. `second` marks the repeat of a failed probe.
        Nothing is sent if too many probes are in flight.
        """
        if len(self._probes) >= _MAX_PROBES:
            return
        link = self._timing_for(target)
        timeout = self._awareness.scale(link.period)
        direct = self._awareness.scale(direct_timeout(link.timeout, link.period, self.rtt(target.handle)))
        number = self._new_number()
        self._probes[number] = _Probe(target.handle, target.claim.boot, now, timeout, second)
        self._outbox.set_timer(GossipTimerKind.DIRECT_TIMEOUT, now + direct, number)
        self._outbox.set_timer(GossipTimerKind.PROBE_TIMEOUT, now + timeout, number)
        self._ping(number, target, attachments, now)

    def _ping(self, number: int, target: VerifiedRecord, attachments: list[Message], now: float) -> None:
        ping = Ping(number, self._table.me, target.handle, target.claim.boot, self._table.own.claim.boot)
        self._outbox.send_datagram(self._outbox.address_of(target), [ping, *attachments], now)

    def _timing_for(self, target: VerifiedRecord) -> LinkTiming:
        return self._config.for_link(self._table.own.site, target.site)

    def _new_number(self) -> int:
        """A random probe number that is not in use."""
        while (number := self._rng.getrandbits(32)) in self._probes or number in self._indirect_probes:
            pass
        return number

    def on_direct_timeout(self, number: int, firing: Firing, now: float) -> None:
        """Handles the timeout of a direct ping: asks random alive members to probe the target indirectly.

        With `fallback`, it also pings the target again over both UDP and TLS, and schedules one last ping.
        """
        probe = self._probes[number]
        target = self._table.get(probe.target)
        if firing is Firing.LATE:
            # This process was stalled, so the Ack may be waiting unread.
            self._outbox.set_timer(GossipTimerKind.DIRECT_TIMEOUT, now + min(0.5, probe.timeout / 2), number)
            return
        if target is None:
            return
        helpers = self._table.random_members(
            self._config.helpers,
            lambda handle: handle != probe.target and self._table.state(handle) is NodeState.ALIVE,
        )
        probe.indirect, probe.helpers_asked = True, len(helpers)
        if self._config.fallback:
            self._ping(number, target, [], now)
            self._outbox.set_timer(GossipTimerKind.RETRY, (now + probe.sent + probe.timeout) / 2, number)
            self._outbox.send(
                target.node,
                Ping(number, self._table.me, target.handle, probe.boot, self._table.own.claim.boot),
            )
        request = PingRequest(number, self._table.me, target.handle, target.claim.boot)
        for helper in helpers:
            self._outbox.send_datagram(self._outbox.address_of(helper), [request], now)

    def retry_ping(self, number: int, now: float) -> None:
        """Pings the target one last time, late enough for a burst of packet loss to be over."""
        probe = self._probes[number]
        target = self._table.get(probe.target)
        if target is not None:
            self._ping(number, target, [], now)

    def on_tls_ping_failed(self, ping: Ping) -> None:
        """Notes that the fallback Ping over TLS failed: the connection broke or could not be made, now or a
        moment ago.

        Lost datagrams do not explain that, so the target gets no second probe.
        """
        if ping.probe in self._probes:
            self._probes[ping.probe].second = True

    def on_probe_timeout(self, number: int, firing: Firing, now: float) -> tuple[Handle, ProbeVerdict]:
        """Ends a probe that got no Ack, updates the local health score, and returns the target and the
        verdict.

        If the timer fired late, the Ack may be waiting unread, so the probe is extended instead.
        """
        probe = self._probes[number]
        if firing is Firing.LATE:
            self._awareness.add(1)
            self._outbox.set_timer(GossipTimerKind.PROBE_TIMEOUT, now + probe.timeout, number)
            return probe.target, ProbeVerdict.PENDING
        self._close(number)
        # Each helper that did not even send a Nack suggests a local fault. If no Nack could be expected, the
        # failure counts once.
        health_penalty = (
            probe.helpers_asked - len(probe.nacked_by) if probe.helpers_asked and self._config.nacks else 1
        )
        if probe.target not in self._table.workers:  # workers end in batches, along with the helpers
            self._awareness.add(health_penalty)
        silence = now - self._last_datagram_at
        # If several helpers were silent and nothing else arrived either, our own network is probably down.
        is_isolated = probe.helpers_asked >= 2 and not probe.nacked_by and self._last_datagram_at < probe.sent
        if is_isolated and silence < self._config.isolation_grace:
            return probe.target, ProbeVerdict.ISOLATED
        if self._config.second_chance and not probe.second:
            return probe.target, ProbeVerdict.FAILED_ONCE
        return probe.target, ProbeVerdict.FAILED

    def on_ack(self, ack: Ack, now: float) -> Handle | None:
        """Handles an Ack, and returns its sender, or None if it matches no probe in flight.

        An Ack with the number of an indirect probe ends that probe. If it comes from the target, it is forwarded
        to the member that requested the probe. Our own probe needs an Ack from the expected boot of its target.
        That ends it, and improves the local health score.
        """
        indirect = self._indirect_probes.pop(ack.probe, None)
        if indirect is not None:
            self._timers.stop(GossipTimerKind.INDIRECT_TIMEOUT, ack.probe)
            if ack.sender == indirect.target:
                self._outbox.send_datagram(
                    indirect.requester, [Ack(indirect.probe, ack.sender, ack.boot)], now
                )
            return ack.sender
        probe = self._probes.get(ack.probe)
        if probe is None or ack.sender != probe.target or ack.boot != probe.boot:
            return None
        if not probe.indirect:
            self._rtt[probe.target] = smoothed_rtt(self._rtt.get(probe.target), now - probe.sent)
        self._close(ack.probe)
        self._awareness.add(-1)
        return probe.target

    def on_nack(self, nack: Nack) -> None:
        """Notes that a helper has answered, although it did not reach the target."""
        probe = self._probes.get(nack.probe)
        if probe is not None and len(probe.nacked_by) < probe.helpers_asked:
            probe.nacked_by.add(nack.sender)

    def probe_indirectly(
        self, request: PingRequest, requester: Address, attachments: list[Message], now: float
    ) -> None:
        """Handles a `PingRequest`: pings the target on behalf of the member at `requester`.

        It sends a Nack at once if the target is unknown, or if too many indirect probes are in flight.
        """
        target = self._table.get(request.target)
        if target is None or len(self._indirect_probes) >= _MAX_INDIRECT_PROBES:
            self._nack(request.probe, requester, now)
            return
        number = self._new_number()
        self._indirect_probes[number] = _IndirectProbe(request.probe, requester, target.handle)
        link = self._timing_for(target)
        # The Nack must reach the requester before its own probe ends.
        self._outbox.set_timer(
            GossipTimerKind.INDIRECT_TIMEOUT,
            now + min(link.timeout, 0.8 * (link.period - link.timeout)),
            number,
        )
        self._ping(number, target, attachments, now)

    def on_indirect_timeout(self, number: int, now: float) -> None:
        """Ends an indirect probe that got no Ack, and sends the requester a Nack."""
        indirect = self._indirect_probes.pop(number)
        self._nack(indirect.probe, indirect.requester, now)

    def _nack(self, probe: int, requester: Address, now: float) -> None:
        if self._config.nacks:
            self._outbox.send_datagram(requester, [Nack(probe, self._table.me)], now)

    def _close(self, number: int) -> None:
        del self._probes[number]
        self._timers.stop(GossipTimerKind.DIRECT_TIMEOUT, number)
        self._timers.stop(GossipTimerKind.RETRY, number)
        self._timers.stop(GossipTimerKind.PROBE_TIMEOUT, number)

    def check(self) -> None:
        assert len(self._probes) <= _MAX_PROBES
        assert len(self._indirect_probes) <= _MAX_INDIRECT_PROBES
        for number in self._probes:
            assert self._timers.is_set(GossipTimerKind.PROBE_TIMEOUT, number), "a probe has no timeout"
        for number in self._indirect_probes:
            assert self._timers.is_set(GossipTimerKind.INDIRECT_TIMEOUT, number), (
                "an indirect probe has no timeout"
            )
