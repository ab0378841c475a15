"""The failure detector: whom to probe next, what silence leads to, and what is told of suspicions."""

from __future__ import annotations

from mesh.gossip.awareness import Awareness
from mesh.gossip.config import GossipConfig
from mesh.gossip.election import Elected
from mesh.gossip.events import (
    Clock,
    DownReason,
    GossipTimer,
    MemberCleared,
    MemberDown,
    MemberQuarantined,
    MemberSuspected,
)
from mesh.gossip.myself import Myself
from mesh.gossip.outbox import Outbox
from mesh.gossip.probing import Prober, ProbeVerdict
from mesh.gossip.states import Fact
from mesh.gossip.suspicions import Outcome, Suspicions
from mesh.gossip.syncing import Syncer
from mesh.gossip.table import Table
from mesh.gossip.timers import Firing
from mesh.model.status import NodeState
from mesh.wire.base import Message
from mesh.wire.gossip import Accusation, Handle, Record


class Detector:
    def __init__(
        self,
        config: GossipConfig,
        myself: Myself,
        table: Table,
        outbox: Outbox,
        awareness: Awareness,
        suspicions: Suspicions,
        prober: Prober,
        syncer: Syncer,
    ) -> None:
        self._config = config
        self._myself = myself
        self._table = table
        self._outbox = outbox
        self._awareness = awareness
        self._suspicions = suspicions
        self._prober = prober
        self._syncer = syncer
        self._at_neighbour = False

    def tick(self, _token: GossipTimer, firing: Firing, now: float) -> None:
        """Probes the next member of the ring, or every other time our neighbour in the order of handles. So everyone
        is probed by its own neighbour every other second. Chance alone looks too late: one crash in a hundred would
        go unprobed for more than four seconds."""
        self._outbox.timer(Clock.PROBE, now + self._awareness.scale(self._config.probe_interval))
        if firing is Firing.LATE:
            self._awareness.add(1)
        self._at_neighbour = self._config.neighbours and not self._at_neighbour
        target = self._table.neighbour(1) if self._at_neighbour else self._table.next_in_ring()
        if target is not None:
            self._prober.probe(target, self.buddy(target.handle), now)

    def watch_relays(self, elected: Elected, now: float) -> None:
        """The relays of a site and their reserve probe the active ones in every round: all its news waits for one that is dead."""
        if self._table.me in (*elected.active, *elected.reserve):
            for handle in elected.active:
                if handle != self._table.me and not self._prober.awaits(handle):
                    self._prober.probe(self._table[handle], self.buddy(handle), now)

    def buddy(self, handle: Handle) -> list[Message]:
        """Lifeguard's buddy system: what is held against a member, to tell it first."""
        if not self._config.buddy or self._table.state(handle) in (None, NodeState.ALIVE):
            return []
        return list(self._suspicions.accusations_of(handle))

    def verdict(self, token: GossipTimer, firing: Firing, now: float) -> None:
        """The time for answers to a probe is over."""
        handle, verdict = self._prober.verdict(number_of(token), firing, now)
        target = self._table.get(handle)
        if (
            target is None
            or self._myself.leaving
            or verdict in (ProbeVerdict.PENDING, ProbeVerdict.OUR_FAULT)
        ):
            return
        if verdict is ProbeVerdict.FAILED_ONCE and self._table.state(handle) is NodeState.ALIVE:
            self._prober.probe(target, [], now, second=True)
        elif self._table.is_live(handle):
            self._outcome(handle, self._suspicions.accuse(target, now), now)
            if target.pooled:
                self._probe_more_workers(now)

    def _probe_more_workers(self, now: float) -> None:
        """Workers are killed in batches, which a few survivors would take too long to find at one probe a second."""
        table = self._table
        for worker in table.draw(3, lambda one: one in table.workers and table.state(one) is NodeState.ALIVE):
            if not self._prober.awaits(worker.handle):
                self._prober.probe(worker, [], now)

    def accused(self, accusation: Accusation, now: float) -> None:
        """Somebody accuses somebody, perhaps us. The accused's neighbours look for themselves at once, so that
        confirmations or a denial need not wait for the probes of chance."""
        if accusation.target == self._table.me:
            if (accusation.boot, accusation.incarnation) == self._myself.known.version:
                self._myself.refute(now)
            return
        outcome = self._suspicions.heard(accusation, now)
        self._outcome(accusation.target, outcome, now)
        if (
            outcome is Outcome.SUSPECTED
            and self._config.neighbours
            and self._table.is_near(accusation.target)
        ):
            target = self._table[accusation.target]
            self._prober.probe(target, self.buddy(target.handle), now)

    def refutation(self, accusation: Accusation) -> Record | None:
        """What whoever repeats `accusation` should be shown: the newer claim of its target, if there is one."""
        target = self._suspicions.outdated(accusation) if self._config.appeal else None
        return None if target is None else target.record

    def suspicion_over(self, token: GossipTimer, firing: Firing, now: float) -> None:
        handle = Handle(token.key if isinstance(token.key, bytes) else b"")
        # Who suspects all that it still hears from is behind with its mail, in which their objections lie.
        lately = now - self._awareness.scale(self._config.probe_interval)
        behind = self._suspicions.is_lonely(handle) and self._prober.has_heard(lately)
        if firing is Firing.LATE or behind:
            self._suspicions.postpone(handle, now)
            return
        self._outcome(handle, self._suspicions.expired(handle, now), now)

    def excuse(self, now: float) -> None:
        """The machine slept, or had no network: what was silence to us may have been our own."""
        self._prober.abandon()
        for handle in self._table.in_state(NodeState.SUSPECT):
            self._suspicions.postpone(handle, now)

    def withdraw(self, site: str, now: float) -> None:
        """The site is out of reach, so that no objection can come: nobody there is suspected any more."""
        for handle in self._table.in_state(NodeState.SUSPECT):
            if self._table[handle].site == site:
                self._suspicions.dismiss(handle)
                self._table.apply(handle, Fact.CLEARED, now)
                if handle not in self._suspicions.quarantine:
                    self._outbox.notify(MemberCleared(self._table[handle].node))

    def _outcome(self, handle: Handle, outcome: Outcome, now: float) -> None:
        """Tells what became of a suspicion."""
        if outcome is Outcome.NOTHING:
            return
        known, notify = self._table[handle], self._outbox.notify
        quiet = handle in self._suspicions.quarantine
        if outcome is Outcome.DECLARED_DEAD:
            self._syncer.changed()
            self._prober.forget(handle)
            notify(MemberDown(known.node, known.claim.boot, DownReason.DEAD))
            return
        if outcome is Outcome.CLEARED:
            if not quiet:
                notify(MemberCleared(known.node))
            return
        if outcome is Outcome.SUSPECTED and not quiet:
            notify(MemberSuspected(known.node))
        if self._suspicions.troubled(handle, now):
            notify(MemberQuarantined(known.node))


def number_of(token: GossipTimer) -> int:
    """The probe that a timer is about."""
    return token.key if isinstance(token.key, int) else 0
