"""Decides when this node sends a notification, so that a group of nodes sends each alert once.

The longest-running node that has `[notify]` sends. The next two step in later, in case it has no route to the destinations.
Before it sends, a node gets a lease from every arbiter: the elders and those three nodes. The answers also carry any receipts
for the alerts, so a node that has just started does not repeat what another has sent.

An alert is sent twice only if the sender dies before its receipt leaves the machine, or if two senders have no arbiter in
common, as in a partition.
"""

from __future__ import annotations

from dataclasses import field
from enum import Enum

from mesh.journal import alerts
from mesh.journal.context import JournalContext
from mesh.journal.events import JournalTimer, SendAlerts
from mesh.journal.leases import SendLeases
from mesh.journal.replica import JournalReplica
from mesh.journal.table import DAY_MS
from mesh.lazy.dataclasses import dataclass
from mesh.model.alerts import AlertEvent
from mesh.model.ids import NodeId
from mesh.wire.journal import (
    MAX_BATCH,
    Alert,
    EntryKind,
    JournalEntry,
    LeaseAnswer,
    LeaseRelease,
    LeaseRequest,
)

BACKLOG_DAYS = 7
"""An alert about a one-time event is not sent if it is older than this."""
CANDIDATES = 3
STEP_IN_SECONDS = 30.0
ALONE_SECONDS = 30.0
"""How long a node that starts waits for its former peers."""
MEETING_SECONDS = 3.0
"""How long it then waits after it has met the first peer, to learn of the others."""
ANSWER_SECONDS = 15.0
"""An arbiter that is silent for this long is treated as being on the other side of a partition."""
_ASK_AGAIN_SECONDS = 3.0
_FIRST_BACKOFF, _MAX_BACKOFF = 10.0, 600.0
_DIGEST_FROM = 5
"""This many alerts of one event are combined into one notification."""
_DIGEST_SECONDS = 30.0


class NotifierState(Enum):
    IDLE = "idle"
    ASKING = "asking"
    SENDING = "sending"


class _Step(Enum):
    DUE = "an alert is due"
    GRANTED = "all arbiters have agreed"
    ABANDONED = "the lease was refused, or is no longer needed"
    ENDED = "the notification was sent or has failed"


TRANSITIONS: dict[tuple[NotifierState, _Step], NotifierState] = {
    (NotifierState.IDLE, _Step.DUE): NotifierState.ASKING,
    (NotifierState.ASKING, _Step.GRANTED): NotifierState.SENDING,
    (NotifierState.ASKING, _Step.ABANDONED): NotifierState.IDLE,
    (NotifierState.SENDING, _Step.ENDED): NotifierState.IDLE,
}


@dataclass(frozen=True, slots=True)
class NotifierConfig:
    name: str
    since_ms: int = 0
    """When `[notify]` was first set on this machine. Jobs that ended earlier are not reported."""
    delays: dict[AlertEvent, float] = field(default_factory=dict)
    """How many seconds an alert must stay open before it is sent."""


@dataclass(frozen=True, slots=True)
class _Unsent:
    entry: JournalEntry
    alert: Alert
    event: AlertEvent
    due: float


class Notifier:
    def __init__(
        self, context: JournalContext, config: NotifierConfig, replica: JournalReplica, leases: SendLeases
    ) -> None:
        self._context, self._config, self._replica, self._leases = context, config, replica, leases
        self.state = NotifierState.IDLE
        self.leaving = False
        self._unsent: dict[bytes, _Unsent] = {}
        self._not_before = 0.0
        self._awaits_peers = False
        self._failures = 0
        self._attempt = int(context.me.boot)
        """Numbers the attempts. It starts at the boot number, so that an answer to an earlier run never matches."""
        self._batch: list[_Unsent] = []
        self._arbiters: list[NodeId] = []
        self._silent: list[NodeId] = []
        """The arbiters that have not answered yet."""
        self._deadline = self._ask_at = 0.0

    def start(self, *, expects_peers: bool) -> None:
        self._awaits_peers = expects_peers
        self._not_before = self._context.now + (ALONE_SECONDS if expects_peers else 0.0)

    def forget(self, key: bytes) -> None:
        self._unsent.pop(key, None)

    def consider(self, entry: JournalEntry, alert: Alert, event: AlertEvent) -> None:
        """Queue an open alert, if this node sends such events and its group has not sent this one."""
        context, key = self._context, entry.key
        sent = context.table.get(EntryKind.RECEIPT, alerts.receipt_key(key, context.me.group))
        if sent is not None or not event.bit & context.me.events:
            return
        oldest = max(self._config.since_ms, context.unix_ms - BACKLOG_DAYS * DAY_MS)
        if event.lasts or entry.at_ms >= oldest:
            age = max(0, context.unix_ms - entry.at_ms) / 1000
            wait = max(0.0, self._config.delays.get(event, 0.0) - age)
            self._unsent[key] = _Unsent(entry, alert, event, context.now + wait)

    def peers_changed(self, gone: list[NodeId]) -> None:
        """Shorten the wait at start-up once a peer is known, and abandon a lease request if one of its
        arbiters is gone."""
        if self._awaits_peers and self._context.peers:
            self._awaits_peers = False
            self._not_before = self._context.now + MEETING_SECONDS
        if self.state is NotifierState.ASKING and any(node in gone for node in self._arbiters):
            self._abandon()

    def on_answer(self, sender: NodeId, answer: LeaseAnswer) -> None:
        if self.state is NotifierState.ASKING and answer.attempt == self._attempt and sender in self._silent:
            self._silent.remove(sender)
            if not answer.granted:
                self._abandon()

    def on_ended(self, *, accepted: bool) -> None:
        """Finish an attempt to send and release the lease. Write receipts if it was `accepted`, or else
        back off exponentially."""
        context = self._context
        self.state = TRANSITIONS[self.state, _Step.ENDED]
        receipts = tuple(
            alerts.receipt(unsent.entry, context.me.group, self._config.name, context.unix_ms)
            for unsent in (self._batch if accepted else ())
        )
        self._replica.write(receipts)
        self._release(receipts)
        self._failures = 0 if accepted else min(self._failures + 1, 16)
        if not accepted:
            self._not_before = context.now + min(_MAX_BACKOFF, _FIRST_BACKOFF * 2 ** (self._failures - 1))

    def decide(self) -> None:
        """Take the next step. This runs after every event."""
        if self.state is NotifierState.IDLE and self._unsent and not self.leaving:
            self._begin_attempt()
        if self.state is NotifierState.ASKING:
            self._collect_leases()

    def senders(self, event: AlertEvent) -> list[NodeId]:
        """Return the nodes of this node's group that may send `event`, in the order in which they try."""
        context = self._context
        candidates = (
            peer for peer in context.by_age if peer.group == context.me.group and peer.events & event.bit
        )
        return [peer.node for peer in candidates][:CANDIDATES]

    def _begin_attempt(self) -> None:
        """If it is this node's turn to send an alert, choose the batch and start to collect leases.
        Otherwise set a timer.

        A node's turn comes `STEP_IN_SECONDS` later for each sender that ranks before it.
        """
        context, me = self._context, self._context.me.node
        ranks = {event: nodes.index(me) for event in AlertEvent if me in (nodes := self.senders(event))}
        turns = [
            (max(self._not_before, unsent.due + ranks[unsent.event] * STEP_IN_SECONDS), unsent)
            for unsent in self._unsent.values()
            if unsent.event in ranks
        ]
        due = sorted(
            (unsent for at, unsent in turns if at <= context.now), key=lambda unsent: unsent.entry.at_ms
        )
        if not due:
            if turns:
                context.wake(JournalTimer.NOTIFY, min(at for at, _ in turns))
            return
        # A digest includes what is about to be due, because machines that fail together are found dead one by one.
        soon = context.now + min(_DIGEST_SECONDS, self._config.delays.get(due[0].event, 0.0) / 2)
        same_event = [
            unsent
            for at, unsent in sorted(turns, key=lambda turn: turn[0])
            if unsent.event is due[0].event and at <= soon
        ]
        self.state = TRANSITIONS[self.state, _Step.DUE]
        self._batch = same_event[:MAX_BATCH] if len(same_event) >= _DIGEST_FROM else due[:1]
        self._attempt += 1
        arbiters = dict.fromkeys((*context.elders, *self.senders(due[0].event)))
        self._arbiters = [node for node in arbiters if node != me]
        self._silent = list(self._arbiters)
        self._deadline, self._ask_at = context.now + ANSWER_SECONDS, context.now
        if not self._leases.acquire(context.me.group, me, self._attempt, context.now):
            self._arbiters = []
            self._abandon()

    def _collect_leases(self) -> None:
        """Send the batch once every arbiter has granted the lease or timed out. Until then, ask the silent
        ones again and again.

        The attempt is abandoned if all of its alerts have been sent by another node or closed meanwhile.
        """
        context = self._context
        self._batch = [unsent for unsent in self._batch if unsent.entry.key in self._unsent]
        if not self._batch:
            self._abandon()
        elif not self._silent or context.now >= self._deadline:
            self.state = TRANSITIONS[self.state, _Step.GRANTED]
            at_ms = self._batch[0].entry.at_ms
            context.effects.append(SendAlerts(tuple(unsent.alert for unsent in self._batch), at_ms))
        else:
            if context.now >= self._ask_at:
                self._ask_at = context.now + _ASK_AGAIN_SECONDS
                keys = tuple(unsent.entry.key for unsent in self._batch)
                for node in self._silent:
                    context.send(node, LeaseRequest(self._attempt, context.me.group, keys))
            context.wake(JournalTimer.NOTIFY, self._ask_at)

    def _abandon(self) -> None:
        """Give the lease back, and try again after a random pause, so that two rivals do not collide again."""
        context = self._context
        self.state = TRANSITIONS[self.state, _Step.ABANDONED]
        self._release(())
        self._not_before = context.now + context.rng.uniform(0.5, 2.0)
        context.wake(JournalTimer.NOTIFY, self._not_before)

    def _release(self, receipts: tuple[JournalEntry, ...]) -> None:
        """Release the lease here and at every arbiter, pass on the `receipts`, and clear the attempt."""
        context = self._context
        self._leases.release(context.me.group, context.me.node, self._attempt)
        for node in self._arbiters:
            context.send(node, LeaseRelease(self._attempt, context.me.group, receipts))
        self._batch, self._arbiters, self._silent = [], [], []

    def check(self) -> None:
        assert (self.state is NotifierState.IDLE) == (not self._batch)
        assert set(self._silent) <= set(self._arbiters)
        assert self._context.me.events or not self._unsent
