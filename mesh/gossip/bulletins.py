"""Forwards membership updates between groups in `Bulletin` messages. Only active relays do this.

The traffic on a link does not grow with the number of nodes behind it. Each destination group has a byte
budget and a queue of members, and receives a member's newest record when that member's turn comes.

The active relays of a group divide its members among them by handle, so that an update crosses a link only
once. An update from outside is forwarded by the relay that received it (`routes.py` says to which groups).
Within a site it spreads as an ordinary rumour.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import field

from mesh.gossip.config import GossipConfig
from mesh.gossip.election import Elections
from mesh.gossip.events import GossipTimerKind
from mesh.gossip.outbox import Outbox, SizeOf
from mesh.gossip.push_pull import PushPull
from mesh.gossip.routes import Routes
from mesh.gossip.signatures import VerifiedRecord, node_of
from mesh.gossip.suspicions import Suspicions
from mesh.gossip.table import MemberTable, UpdateKind
from mesh.gossip.timers import Timers
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Boot, NodeId
from mesh.model.sites import child_of, is_in, parent_of, parting
from mesh.wire.gossip import (
    ENTRY_SIZE,
    SYNC_ACCUSATIONS,
    SYNC_RECORDS,
    Accusation,
    Bulletin,
    Handle,
    Record,
    handle_of,
)

_BURST_BYTES = 4096.0
"""The capacity of a group's token bucket, in bytes. It exceeds the size of any one member's update."""
_LinkEnd = frozenset[tuple[Handle, Boot]]
"""One end of a link: the handle and boot number of each active relay of a group."""


@dataclass(slots=True)
class _GroupQueue:
    """The members whose updates wait to be sent to one group, and the token bucket that limits the rate."""

    refilled: float
    """When `allowance` was last refilled."""
    urgent: dict[Handle, UpdateKind] = field(default_factory=dict)
    routine: dict[Handle, UpdateKind] = field(default_factory=dict)
    allowance: float = _BURST_BYTES
    """Bytes that may be sent now."""
    failures: int = 0
    """How many bulletins could not be delivered. Each failure moves on to the group's next relay."""
    sync_due: bool = False
    """Whether a push-pull with the group is due."""
    next_sync_at: float = 0.0
    """The earliest time for the next push-pull. It keeps digests within `relay_rate`, however often
    relays change."""

    @property
    def has_pending(self) -> bool:
        return bool(self.urgent or self.routine or self.sync_due)

    def put(self, handle: Handle, news: UpdateKind) -> None:
        """Queues a member. One that is already queued keeps its place, unless it now becomes urgent."""
        if UpdateKind.URGENT in news or handle in self.urgent:
            news |= self.routine.pop(handle, UpdateKind(0))
            self.urgent[handle] = self.urgent.get(handle, UpdateKind(0)) | news
        else:
            self.routine[handle] = self.routine.get(handle, UpdateKind(0)) | news


class BulletinSender:
    """Queues membership updates for each neighbouring group, and sends them in rate-limited bulletins."""

    def __init__(
        self,
        config: GossipConfig,
        table: MemberTable,
        timers: Timers,
        elections: Elections,
        routes: Routes,
        suspicions: Suspicions,
        push_pull: PushPull,
        outbox: Outbox,
        size_of: SizeOf,
    ) -> None:
        self._config = config
        self._table = table
        self._timers = timers
        self._elections = elections
        self._routes = routes
        self._suspicions = suspicions
        self._push_pull = push_pull
        self._outbox = outbox
        self._size_of = size_of
        self._queues: dict[str, _GroupQueue] = {}
        self._recent: dict[Handle, float] = {}
        """The members with an update in the last `resend_window` seconds, and its time; oldest first."""
        self._relays: tuple[object, ...] = ()
        """The active relays of each group that this node is a relay for, as of the last change."""
        self._link_ends: dict[str, tuple[_LinkEnd, _LinkEnd]] = {}
        """For each group that this node forwards to: our end of the link, and theirs."""

    def on_relays_changed(self, now: float) -> None:
        """Reacts to a change in the relays or their reports. Updates may have been lost with a relay that
        failed.

        If the relays of our own groups have changed, recent records are queued again. Each link with a new
        or restarted relay at either end gets a push-pull.
        """
        own_groups = self._elections.relayed_groups()
        watched = {
            group: own_group for own_group in own_groups for group in self._routes.linked_groups(own_group)
        }
        self._queues = {group: queue for group, queue in self._queues.items() if group in watched}
        relays = tuple(self._elections.relays(own_group).active for own_group in own_groups)
        if relays != self._relays:
            self._relays = relays
            self._enqueue_for_groups(dict.fromkeys(self._recent, UpdateKind.RECORD), None, now)
        old_ends = self._link_ends
        self._link_ends = {
            group: (self._link_end(own_group), self._link_end(group)) for group, own_group in watched.items()
        }
        for group, ends in self._link_ends.items():
            if old_ends.get(group) != ends:
                self._queue_for(group, now).sync_due = True

    def _link_end(self, group: str) -> _LinkEnd:
        """The handle and boot number of each active relay of `group`."""
        return frozenset(
            (relay, self._table[relay].claim.boot) for relay in self._elections.relays(group).active
        )

    def forward(self, news: dict[Handle, UpdateKind], via: str | None, now: float) -> None:
        """Queues updates of members for other groups, and remembers them in case the relays change soon.

        `via` is the site from which the updates arrived, or None if they came from our own site.
        """
        for handle in news:
            self._recent.pop(handle, None)
            self._recent[handle] = now
        while self._recent and next(iter(self._recent.values())) < now - self._config.resend_window:
            del self._recent[next(iter(self._recent))]
        self._enqueue_for_groups(news, via, now)

    def _enqueue_for_groups(self, news: dict[Handle, UpdateKind], via: str | None, now: float) -> None:
        """Queues each update for the siblings of every group that this node is a relay for.

        `via` is the site from which the updates arrived, or None if they came from our own site.
        """
        for group in self._elections.relayed_groups():
            parent = parent_of(group)
            if parent is None:
                continue
            # The sibling group that the updates came from. If they came from beyond the parent, they enter
            # the siblings here, and are routed as this group's own.
            source = None if via is None or is_in(group, via) else child_of(parent, via) or group
            for handle, update in news.items():
                known = self._table.get(handle)
                if known is None:
                    continue
                for to in self._destinations(group, source, known):
                    self._put(to, handle, update, now)

    def _destinations(self, group: str, source: str | None, member: VerifiedRecord) -> Sequence[str]:
        """The siblings of `group` to which this relay forwards an update of `member`.

        An update of one of the group's own members goes to the siblings for which this relay is responsible.
        An update of any other member is forwarded only if it has just arrived from outside the group, so
        that `source` is set.
        """
        if is_in(group, member.site):
            siblings = self._routes.forward_targets(group, group)
            return [to for to in siblings if self._is_responsible(group, to, member.handle)]
        return () if source is None else self._routes.forward_targets(group, source)

    def _is_responsible(self, group: str, to: str, handle: Handle) -> bool:
        """Whether this node is the relay of `group` that forwards updates of the member `handle` to the group
        `to`.

        The members are divided among the active relays that reach `to`, or among all of them if none does.
        """
        active = self._elections.relays(group).active
        able = [relay for relay in active if not self._routes.reports_unreachable(relay, to)] or active
        return able[handle[0] % len(able)] == self._table.me

    def _put(self, to: str, handle: Handle, news: UpdateKind, now: float) -> None:
        self._queue_for(to, now).put(handle, news)

    def _queue_for(self, to: str, now: float) -> _GroupQueue:
        """Returns the queue for the group `to`, and makes sure that a timer will send what the caller adds."""
        if not self._timers.is_set(GossipTimerKind.RELAY):
            self._outbox.set_timer(GossipTimerKind.RELAY, now + self._config.relay_interval / 2)
        return self._queues.setdefault(to, _GroupQueue(now))

    def tick(self, now: float) -> None:
        """Sends each group a bulletin with as many queued updates as its budget allows, and opens the
        push-pulls that are due."""
        for group, queue in self._queues.items():
            elected = self._elections.relays(group)
            relays = [*elected.active, *elected.reserve]
            # Nothing is kept for an unreachable group. A push-pull catches it up when it answers again.
            if not relays or self._routes.reports_unreachable(self._table.me, group):
                queue.urgent.clear()
                queue.routine.clear()
                queue.sync_due = False
                continue
            relay = self._table[relays[queue.failures % len(relays)]].node
            if queue.sync_due and now >= queue.next_sync_at:
                queue.sync_due = False
                queue.next_sync_at = now + ENTRY_SIZE * len(self._table) / self._config.relay_rate
                self._push_pull.open_with(relay)
            bulletin = self._take_bulletin(queue, now)
            if bulletin.records or bulletin.accusations:
                self._outbox.send(relay, bulletin)
        if any(queue.has_pending for queue in self._queues.values()):
            self._outbox.set_timer(GossipTimerKind.RELAY, now + self._config.relay_interval)

    def _take_bulletin(self, queue: _GroupQueue, now: float) -> Bulletin:
        """Takes as many members from the queue as the token bucket allows, urgent ones first, and builds
        their bulletin.

        Records and accusations are looked up only now, so the bulletin has the newest ones.
        """
        gained = (now - queue.refilled) * self._config.relay_rate
        queue.allowance, queue.refilled = min(_BURST_BYTES, queue.allowance + gained), now
        records: list[Record] = []
        accusations: list[Accusation] = []
        for pending in (queue.urgent, queue.routine):
            for handle in list(pending):
                known = self._table.get(handle)
                new_records = (
                    [known.record] if known is not None and UpdateKind.RECORD in pending[handle] else []
                )
                new_accusations = self._suspicions.accusations_of(handle)
                size = sum(map(self._size_of, (*new_records, *new_accusations)))
                if size > queue.allowance or len(records) == SYNC_RECORDS:
                    return Bulletin(tuple(records), tuple(accusations[:SYNC_ACCUSATIONS]))
                queue.allowance -= size
                records += new_records
                accusations += new_accusations
                del pending[handle]
        return Bulletin(tuple(records), tuple(accusations[:SYNC_ACCUSATIONS]))

    def on_send_failed(self, to: NodeId, bulletin: Bulletin, now: float) -> None:
        """Queues the members of an undelivered bulletin again, for the next relay of the same group."""
        known = self._table.get(handle_of(to))
        if known is None or known.site == self._table.own.site:
            return
        _, group = parting(self._table.own.site, known.site)
        if group in self._queues:
            self._queues[group].failures += 1
            for record in bulletin.records:
                self._put(group, handle_of(node_of(record.public_key)), UpdateKind.RECORD, now)
            for accusation in bulletin.accusations:
                self._put(group, accusation.target, UpdateKind.URGENT, now)

    def check(self) -> None:
        """Raises AssertionError if queued updates have no timer to send them, or a member is queued twice."""
        waiting = any(queue.has_pending for queue in self._queues.values())
        assert not waiting or self._timers.is_set(GossipTimerKind.RELAY), (
            "updates are queued, but no timer will send them"
        )
        assert all(not queue.urgent.keys() & queue.routine.keys() for queue in self._queues.values())
