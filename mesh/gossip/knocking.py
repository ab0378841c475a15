"""Pings members that are marked dead, to detect that a network partition has healed."""

from __future__ import annotations

import random

from mesh.gossip.config import GossipConfig
from mesh.gossip.events import Clock
from mesh.gossip.formulas import shared_interval
from mesh.gossip.myself import Myself
from mesh.gossip.outbox import Outbox
from mesh.gossip.seeking import HELLO, Seeker
from mesh.gossip.suspicions import Suspicions
from mesh.gossip.table import Table
from mesh.model.status import NodeState
from mesh.wire.gossip import Handle, Ping

_MAX_ACCUSATIONS = 2
"""How many accusations are attached to the ping, for the target to refute."""


class Knocker:
    def __init__(
        self,
        config: GossipConfig,
        myself: Myself,
        table: Table,
        outbox: Outbox,
        suspicions: Suspicions,
        seeker: Seeker,
        rng: random.Random,
    ) -> None:
        self._config = config
        self._myself = myself
        self._table = table
        self._outbox = outbox
        self._suspicions = suspicions
        self._seeker = seeker
        self._rng = rng

    def start(self, now: float) -> None:
        self._outbox.timer(Clock.KNOCK, now + self._config.knock_interval * self._rng.random())

    def again(self, now: float) -> None:
        """Pings a dead member at once, because it may only have been unreachable from here."""
        self._outbox.timer(Clock.KNOCK, now)

    def tick(self, now: float) -> None:
        """Pings one random dead member of our site, and schedules the next such ping."""
        config = self._config
        wait = shared_interval(config.knock_interval, self._table.live_here, config.knock_nodes)
        self._outbox.timer(Clock.KNOCK, now + wait * self._rng.uniform(0.75, 1.25))
        dead = [handle for handle in self._table.in_state(NodeState.DEAD) if self._table.is_here(handle)]
        if dead:
            self.knock(self._rng.choice(dead), now)

    def knock(self, handle: Handle, now: float) -> None:
        """Sends a dead member a ping with our record and its accusations. If it is alive, it refutes them,
        and its Ack starts a push-pull."""
        target, me = self._table[handle], self._myself.known
        ping = Ping(HELLO, me.handle, handle, target.claim.boot)
        accusations = self._suspicions.accusations_of(handle)[:_MAX_ACCUSATIONS]
        self._seeker.expect()
        self._outbox.datagram(self._outbox.address_of(target), [ping, me.record, *accusations], now)
