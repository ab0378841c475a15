"""The failure detector: chooses the members to probe, accuses those that fail, and reports how suspicions
end."""

from __future__ import annotations

from mesh.gossip.awareness import Awareness
from mesh.gossip.config import GossipConfig
from mesh.gossip.election import ElectedRelays
from mesh.gossip.events import (
    DownReason,
    GossipTimer,
    GossipTimerKind,
    MemberCleared,
    MemberDown,
    MemberQuarantined,
    MemberSuspected,
)
from mesh.gossip.local_node import LocalGossipNode
from mesh.gossip.outbox import Outbox
from mesh.gossip.probing import Prober, ProbeVerdict
from mesh.gossip.push_pull import PushPull
from mesh.gossip.states import MemberFact
from mesh.gossip.suspicions import SuspicionOutcome, Suspicions
from mesh.gossip.table import MemberTable
from mesh.gossip.timers import Firing
from mesh.model.status import NodeState
from mesh.wire.base import Message
from mesh.wire.gossip import Accusation, Handle, Record


class Detector:
    """Connects `Prober`, which runs single probes, with `Suspicions`, which counts accusations."""

    def __init__(
        self,
        config: GossipConfig,
        local_node: LocalGossipNode,
        table: MemberTable,
        outbox: Outbox,
        awareness: Awareness,
        suspicions: Suspicions,
        prober: Prober,
        push_pull: PushPull,
    ) -> None:
        self._config = config
        self._local_node = local_node
        self._table = table
        self._outbox = outbox
        self._awareness = awareness
        self._suspicions = suspicions
        self._prober = prober
        self._push_pull = push_pull
        self._at_neighbour = False

    def tick(self, _token: GossipTimer, firing: Firing, now: float) -> None:
        """Starts the next periodic probe.

        The target alternates between the next member in round-robin order and our successor in the order
        of handles. Every member is therefore probed by its predecessor every other second. With random
        targets alone, one crash in a hundred would go unprobed for more than four seconds.
        """
        self._outbox.set_timer(
            GossipTimerKind.PROBE, now + self._awareness.scale(self._config.probe_interval)
        )
        if firing is Firing.LATE:
            self._awareness.add(1)
        self._at_neighbour = self._config.neighbours and not self._at_neighbour
        target = self._table.neighbour(1) if self._at_neighbour else self._table.next_in_ring()
        if target is not None:
            self._prober.probe(target, self.accusations_to_show(target.handle), now)

    def probe_relays(self, elected: ElectedRelays, now: float) -> None:
        """Probes the site's other active relays, if this node is an active or reserve relay.

        This happens in every probe interval, because a dead relay holds up the site's updates until it is
        replaced.
        """
        if self._table.me in (*elected.active, *elected.reserve):
            for handle in elected.active:
                if handle != self._table.me and not self._prober.is_probing(handle):
                    self._prober.probe(self._table[handle], self.accusations_to_show(handle), now)

    def accusations_to_show(self, handle: Handle) -> list[Message]:
        """The accusations to show a suspect or dead member, so that it can refute them (Lifeguard's buddy
        system)."""
        if not self._config.buddy or self._table.state(handle) in (None, NodeState.ALIVE):
            return []
        return list(self._suspicions.accusations_of(handle))

    def on_probe_timeout(self, token: GossipTimer, firing: Firing, now: float) -> None:
        """Handles a probe that got no Ack in time: probes the target a second time, or accuses it.

        Nothing happens if the probe was extended, if our own network seems to be at fault, or if this node
        is leaving.
        """
        handle, verdict = self._prober.on_probe_timeout(probe_number(token), firing, now)
        target = self._table.get(handle)
        if (
            target is None
            or self._local_node.leaving
            or verdict in (ProbeVerdict.PENDING, ProbeVerdict.ISOLATED)
        ):
            return
        # A member that is already suspect gets no second chance.
        if verdict is ProbeVerdict.FAILED_ONCE and self._table.state(handle) is NodeState.ALIVE:
            self._prober.probe(target, [], now, second=True)
        elif self._table.is_live(handle):
            self._report_outcome(handle, self._suspicions.accuse(target, now), now)
            if target.pooled:
                self._probe_more_workers(now)

    def _probe_more_workers(self, now: float) -> None:
        """Probes up to three more pool workers after one has failed.

        Workers are killed in batches. At one probe a second, a few survivors would take too long to find
        them all.
        """
        table = self._table
        for worker in table.random_members(
            3, lambda handle: handle in table.workers and table.state(handle) is NodeState.ALIVE
        ):
            if not self._prober.is_probing(worker.handle):
                self._prober.probe(worker, [], now)

    def on_accusation(self, accusation: Accusation, now: float) -> None:
        """Handles a received accusation. One against this node's current incarnation is refuted.

        If it makes one of our neighbours suspect, we probe that member at once. A confirmation or
        refutation then need not wait for a periodic probe.
        """
        if accusation.target == self._table.me:
            if (accusation.boot, accusation.incarnation) == self._local_node.known.version:
                self._local_node.refute(now)
            return
        outcome = self._suspicions.on_accusation(accusation, now)
        self._report_outcome(accusation.target, outcome, now)
        if (
            outcome is SuspicionOutcome.SUSPECTED
            and self._config.neighbours
            and self._table.is_neighbour(accusation.target)
        ):
            target = self._table[accusation.target]
            self._prober.probe(target, self.accusations_to_show(target.handle), now)

    def refutation(self, accusation: Accusation) -> Record | None:
        """The target's newer record, if it refutes `accusation`. The caller sends it to the node that still
        spreads the accusation."""
        target = self._suspicions.refuting_record(accusation) if self._config.appeal else None
        return None if target is None else target.record

    def on_suspicion_timeout(self, token: GossipTimer, firing: Firing, now: float) -> None:
        """Handles a suspicion timeout. The decision is postponed if a refutation may be waiting unread."""
        handle = Handle(token.key if isinstance(token.key, bytes) else b"")
        # A node that suspects all other members although datagrams still arrive is probably behind with
        # reading them, and the refutations are in that backlog.
        recently = now - self._awareness.scale(self._config.probe_interval)
        has_backlog = self._suspicions.is_sole_accuser(handle) and self._prober.has_received_since(recently)
        if firing is Firing.LATE or has_backlog:
            self._suspicions.postpone(handle, now)
            return
        self._report_outcome(handle, self._suspicions.on_timeout(handle, now), now)

    def forgive_silence(self, now: float) -> None:
        """Cancels all probes and extends all suspicions, after this machine slept or had no network."""
        self._prober.abandon()
        for handle in self._table.in_state(NodeState.SUSPECT):
            self._suspicions.postpone(handle, now)

    def clear_suspects_of(self, site: str, now: float) -> None:
        """Clears all suspects of a site that has become unreachable, because their refutations could not
        arrive."""
        for handle in self._table.in_state(NodeState.SUSPECT):
            if self._table[handle].site == site:
                self._suspicions.dismiss(handle)
                self._table.apply(handle, MemberFact.CLEARED, now)
                if handle not in self._suspicions.quarantine:
                    self._outbox.notify(MemberCleared(self._table[handle].node))

    def _report_outcome(self, handle: Handle, outcome: SuspicionOutcome, now: float) -> None:
        """Notifies the rest of the node of a change in a member's suspicion.

        A quarantined member is not reported as suspected or cleared. A new accusation may also put the
        member into quarantine.
        """
        if outcome is SuspicionOutcome.NOTHING:
            return
        known, notify = self._table[handle], self._outbox.notify
        is_quarantined = handle in self._suspicions.quarantine
        if outcome is SuspicionOutcome.DECLARED_DEAD:
            self._push_pull.invalidate_digest()
            self._prober.forget(handle)
            notify(MemberDown(known.node, known.claim.boot, DownReason.DEAD))
            return
        if outcome is SuspicionOutcome.CLEARED:
            if not is_quarantined:
                notify(MemberCleared(known.node))
            return
        if outcome is SuspicionOutcome.SUSPECTED and not is_quarantined:
            notify(MemberSuspected(known.node))
        if self._suspicions.update_quarantine(handle, now):
            notify(MemberQuarantined(known.node))


def probe_number(token: GossipTimer) -> int:
    """The number of the probe that a timer belongs to."""
    return token.key if isinstance(token.key, int) else 0
