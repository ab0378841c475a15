"""Pings members that are marked dead, to detect that a network partition has healed."""

from __future__ import annotations

import random

from mesh.gossip.config import GossipConfig
from mesh.gossip.discovery import HELLO, SeedDiscovery
from mesh.gossip.events import GossipTimerKind
from mesh.gossip.formulas import scaled_interval
from mesh.gossip.local_node import LocalGossipNode
from mesh.gossip.outbox import Outbox
from mesh.gossip.suspicions import Suspicions
from mesh.gossip.table import MemberTable
from mesh.model.status import NodeState
from mesh.wire.gossip import Handle, Ping

_MAX_ACCUSATIONS = 2
"""How many accusations are attached to the ping, for the target to refute."""


class DeadPinger:
    def __init__(
        self,
        config: GossipConfig,
        local_node: LocalGossipNode,
        table: MemberTable,
        outbox: Outbox,
        suspicions: Suspicions,
        discovery: SeedDiscovery,
        rng: random.Random,
    ) -> None:
        self._config = config
        self._local_node = local_node
        self._table = table
        self._outbox = outbox
        self._suspicions = suspicions
        self._discovery = discovery
        self._rng = rng

    def start(self, now: float) -> None:
        self._outbox.set_timer(
            GossipTimerKind.PING_DEAD, now + self._config.dead_ping_interval * self._rng.random()
        )

    def ping_now(self, now: float) -> None:
        """Pings a dead member at once, because it may only have been unreachable from here."""
        self._outbox.set_timer(GossipTimerKind.PING_DEAD, now)

    def tick(self, now: float) -> None:
        """Pings one random dead member of our site, and schedules the next such ping."""
        config = self._config
        wait = scaled_interval(
            config.dead_ping_interval, self._table.live_in_own_site, config.dead_ping_nodes
        )
        self._outbox.set_timer(GossipTimerKind.PING_DEAD, now + wait * self._rng.uniform(0.75, 1.25))
        dead = [
            handle for handle in self._table.in_state(NodeState.DEAD) if self._table.is_in_own_site(handle)
        ]
        if dead:
            self.ping(self._rng.choice(dead), now)

    def ping(self, handle: Handle, now: float) -> None:
        """Sends a dead member a ping with our record and its accusations. If it is alive, it refutes them,
        and its Ack starts a push-pull."""
        target, me = self._table[handle], self._local_node.known
        ping = Ping(HELLO, me.handle, handle, target.claim.boot)
        accusations = self._suspicions.accusations_of(handle)[:_MAX_ACCUSATIONS]
        self._discovery.expect_answer()
        self._outbox.send_datagram(self._outbox.address_of(target), [ping, me.record, *accusations], now)
