"""A farm of `Journal` machines in virtual time. Messages are delayed, and each node learns of the others' changes late."""

from __future__ import annotations

import heapq
import itertools
import random
from collections import Counter
from dataclasses import dataclass, field

from mesh.journal import alerts, events
from mesh.journal.machine import Journal
from mesh.journal.notifier import NotifierConfig, NotifierState
from mesh.journal.table import JournalTable
from mesh.model.alerts import AlertEvent
from mesh.model.ids import Boot, NodeId
from mesh.wire.effects import MessageReceived, Send, SetTimer, TimerFired
from mesh.wire.journal import Alert, EntryKind
from mesh.wire.messages import decode, encode

EPOCH_MS = 1_800_000_000_000
ALL_EVENTS = sum(event.bit for event in AlertEvent)


@dataclass(eq=False)
class Machine:
    name: str
    events: int = 0
    group: int = 0
    since_ms: int = 0
    delays: dict = field(default_factory=dict)
    has_internet: bool = True
    side: int = 0
    """Machines on different sides of a partition cannot reach each other."""
    disk: dict = field(default_factory=dict)
    journal: Journal | None = None
    boot: int = 0
    started: float = 0.0
    leaving: bool = False
    seen: dict = field(default_factory=dict)

    @property
    def node(self):
        return NodeId(self.name.encode().ljust(32))

    @property
    def peer(self):
        return events.JournalPeer(self.node, Boot(self.boot), self.group, self.events)


class JournalFarm:
    def __init__(self, seed, *machines):
        self.rng = random.Random(seed)
        self.machines = {machine.node: machine for machine in machines}
        self.now = 0.0
        self.sent = []
        """The sender and the titles of each notification."""
        self.messages = 0
        self._queue, self._order, self._last_arrival = [], itertools.count(), {}

    @property
    def unix_ms(self):
        return EPOCH_MS + round(self.now * 1000)

    @property
    def counts(self):
        return Counter(title for _, titles in self.sent for title in titles)

    def later(self, seconds, action):
        heapq.heappush(self._queue, (self.now + seconds, next(self._order), action))

    def run(self, seconds):
        end = self.now + seconds
        while self._queue and self._queue[0][0] <= end:
            at, _, action = heapq.heappop(self._queue)
            self.now = at + 1e-9
            action()
        self.now = max(self.now, end)

    def start(self, *machines, expects_peers=True):
        for machine in machines:
            machine.boot, machine.started, machine.leaving, machine.seen = self.unix_ms, self.now, False, {}
            config = NotifierConfig(machine.name, machine.since_ms, machine.delays)
            table = JournalTable(machine.disk.values())
            machine.journal = Journal(machine.peer, table, config, random.Random(self.rng.random()))
            self.feed(machine, events.StartJournal(self.unix_ms, expects_peers))
            self._announce(machine, 0, 2)

    def stop(self, machine):
        """Stop in order: complete the notification under way, say goodbye, and linger for a second."""
        machine.leaving = True
        self.feed(machine, events.StopJournal())

        def go():
            if machine.journal.notifier.state is not NotifierState.IDLE:
                self.later(0.1, go)
            else:
                machine.journal = None
                self._announce(machine, 0, 0.1)

        go()

    def crash(self, machine):
        machine.journal = None
        self._announce(machine, 3, 8)

    def move(self, machine, side):
        machine.side = side
        self._announce(machine, 3, 8)

    def _announce(self, machine, soonest, latest):
        for other in self.machines.values():
            if other is not machine:
                for viewer, seen in ((other, machine), (machine, other)):
                    self.later(self.rng.uniform(soonest, latest), lambda a=viewer, b=seen: self._learn(a, b))

    def _learn(self, viewer, other):
        if viewer.journal is not None:
            viewer.seen.pop(other.node, None)
            if other.journal is not None and other.side == viewer.side:
                viewer.seen[other.node] = other.peer
            self.feed(viewer, events.JournalPeers(tuple(viewer.seen.values())))

    def observe(self, machine, title, event=AlertEvent.JOB_DELIVERED):
        key = alerts.alert_key(event, title.encode())
        present = machine.journal.table.get(EntryKind.ALERT, key)
        if not alerts.is_open(present):
            entry = alerts.raised(key, Alert(event.value, title, ""), self.unix_ms, present)
            self.feed(machine, events.WriteEntry(entry))

    def clear(self, machine, title, event):
        entry = machine.journal.table.get(EntryKind.ALERT, alerts.alert_key(event, title.encode()))
        self.feed(machine, events.WriteEntry(alerts.cleared(entry)))

    def feed(self, machine, event):
        effects = machine.journal.handle(event, self.now)
        machine.journal.notifier.check()
        for effect in effects:
            match effect:
                case Send(to=to, message=message):
                    self._send(machine, self.machines[to], message)
                case SetTimer(token=token, at=at):
                    self._deliver(at - self.now, machine, TimerFired(token))
                case events.SaveEntry(name=name, entry=None):
                    machine.disk.pop(name, None)
                case events.SaveEntry(name=name, entry=entry):
                    machine.disk[name] = entry
                case events.SendAlerts(alerts=batch):
                    if machine.has_internet:
                        self.sent.append((machine.name, [alert.title for alert in batch]))
                    self._deliver(
                        self.rng.uniform(0.5, 9), machine, events.SendingEnded(machine.has_internet)
                    )

    def _send(self, sender, receiver, message):
        self.messages += 1
        if sender.side == receiver.side:
            pair, data = (sender, receiver), encode(message)
            at = self._last_arrival[pair] = max(
                self._last_arrival.get(pair, 0), self.now + self.rng.uniform(0, 0.3)
            )
            self._last_arrival[pair] += 1e-6
            self._deliver(at - self.now, receiver, MessageReceived(sender.node, decode(data, 1 << 20)))

    def _deliver(self, seconds, machine, event):
        journal = machine.journal
        self.later(seconds, lambda: journal and machine.journal is journal and self.feed(machine, event))
