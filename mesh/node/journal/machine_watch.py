"""Raises and clears the alerts about machines: one is lost, or this one's disk is nearly full.

A machine is lost when gossip declares it dead, or when its whole site becomes unreachable. So is an absent member whose
death no running node saw, as after a power cut. A node that stops in order says goodbye, and is not lost. Nor is a pool's
worker or a cloud machine, which is never expected back.
"""

from __future__ import annotations

import heapq
from dataclasses import replace

import trio

from mesh.gossip import events as gossip
from mesh.journal.alerts import alert_key
from mesh.journal.context import ELDERS
from mesh.journal.table import DAY_MS
from mesh.lazy.dataclasses import dataclass
from mesh.model.alerts import AlertEvent
from mesh.model.features import Feature
from mesh.model.ids import NodeId
from mesh.model.problems.fix import ANY_ADMIN
from mesh.model.problems.kinds.machines import disk_low, machine_subject
from mesh.model.problems.kinds.network import some_names
from mesh.model.problems.problem import Problem
from mesh.model.status import NodeState
from mesh.node.journal.sightings import record_sighting
from mesh.node.journal.writer import JournalWriter, unix_ms
from mesh.node.runtime import Node
from mesh.node.status.network_problems import offline_problem, site_problem
from mesh.node.storage.disk_space import disk_spaces
from mesh.wire.journal import Alert

_REMEMBERED_MS = 120_000
"""How long a node that is not an elder remembers a loss, in case the elders turn out to be lost as well."""
_WHOLE_SITE = (0, 0)
"""The `last_seen` of an unreachable site. It can return without a new incarnation."""
_SITE_NEWS_MS = 45_000
"""Within this time, a node that still reaches a site may only not have heard of its loss yet."""
_ABSENT_SECONDS = 20.0
"""How long a member must be absent. A node that has just met the others needs this to learn who runs and who has left."""
_RECOVERED = 1.5
"""A disk has recovered at this multiple of the limit, so that it does not cause an alert for every frame."""


@dataclass(frozen=True, slots=True)
class _Loss:
    member: gossip.Member
    at_ms: int
    site: str | None = None
    """Set if the member stands for a whole site."""


class MachineWatch:
    """Create it once the journal's sightings are loaded, and before this run is recorded."""

    def __init__(self, node: Node, writer: JournalWriter) -> None:
        self._node, self._writer = node, writer
        self._losses: dict[NodeId, _Loss] = {}
        self._site_back = False
        self._members_changed = True
        self._keeps_sightings = False
        self._is_alone = True
        self._absent_since: dict[NodeId, float] = {}
        self.low_disk: Problem | None = None
        previous_run = node.absences.sightings.get(node.me)
        self._had_stopped_in_order = previous_run is not None and previous_run[1].left

    def notice(self, news: object) -> None:
        membership = self._node.core.membership
        self._members_changed = True
        match news:
            case gossip.MemberDown(node=node, reason=gossip.DownReason.DEAD):
                if (member := membership.view(node)) and member.is_expected:
                    self._losses[node] = _Loss(member, unix_ms())
            case gossip.SiteLost(site=site):
                members = filter(None, map(membership.view, membership.live_in_site(site)))
                if member := next((one for one in members if one.is_expected), None):
                    self._losses[member.node] = _Loss(member, unix_ms(), site)
            case gossip.SiteBack():
                self._site_back = True

    def leave(self) -> None:
        """Record this node's own goodbye, because the nodes that hear it may be of an older release."""
        if me := self._node.members.view(self._node.me):
            record_sighting(self._writer, replace(me, state=NodeState.LEFT))

    def update(self) -> None:
        if self._members_changed:
            self._members_changed = False
            self._record_sightings()
        recent = unix_ms() - _REMEMBERED_MS
        self._losses = {
            node: loss
            for node, loss in self._losses.items()
            if loss.at_ms > recent and not self._is_over(node, _last_seen(loss))
        }
        if self._losses and self._writer.journal.is_elder:
            self._raise_losses()
        for entry, alert in self._writer.open_alerts(AlertEvent.MACHINE_LOST):
            is_news = alert.last_seen == _WHOLE_SITE and entry.at_ms > unix_ms() - _SITE_NEWS_MS
            if alert.node and (self._site_back or not is_news) and self._is_over(alert.node, alert.last_seen):
                self._writer.clear(entry)
        self._site_back = False

    def _record_sightings(self) -> None:
        """The longest-running nodes that have the feature do this for the farm. The elders may lack it."""
        me, members = self._node.me, self._node.members.members()
        temporary = {one.node: one.meta.temporary for one in members if not one.pooled}
        self._node.absences.gossiped_temporary |= temporary
        online = [one for one in members if one.is_online]
        able = (one for one in online if one.meta.features & Feature.SIGHTINGS and not one.pooled)
        oldest = heapq.nsmallest(ELDERS, ((one.boot, one.node) for one in able))
        self._keeps_sightings = any(node == me for _, node in oldest)
        if self._is_alone != (len(online) == 1):
            self._is_alone, self._absent_since = not self._is_alone, {}
        for member in members if self._keeps_sightings else ():
            record_sighting(self._writer, member)

    def _is_over(self, node: NodeId, last_seen: tuple[int, int]) -> bool:
        """Return whether a lost machine has returned, has turned out to have left in order, or was removed."""
        if node == self._node.me:
            return not self._is_alone
        if self._node.directory.is_removed(node) or self._node.absences.is_temporary(node):
            return True
        member = self._node.absences.view(node)
        if member is None or member.state is NodeState.DEAD or member.out_of_reach:
            return False
        if member.absent:  # it has left, and the incarnation of its goodbye is not stored
            return member.boot >= last_seen[0]
        return (member.boot, member.incarnation) > last_seen

    def _raise_losses(self) -> None:
        node = self._node
        states = {one.state for one in node.core.membership.members() if one.node != node.me}
        alone = NodeState.ALIVE not in states
        if alone and NodeState.SUSPECT in states:
            return  # wait until it is clear whether this node has lost all others
        losses, self._losses = list(self._losses.values()), {}
        if alone and len(losses) > 1:
            self._raise_alone(losses)
        else:
            self._raise_each(losses)

    def raise_absences(self) -> None:
        """Raise an alert for each absent member that no open alert covers."""
        absences, now = self._node.absences, trio.current_time()
        missing = [one for one in absences.absent() if self._is_missing(one)] if self._keeps_sightings else []
        self._absent_since = {one.node: self._absent_since.get(one.node, now) for one in missing}
        alerts = [alert for _, alert in self._writer.open_alerts(AlertEvent.MACHINE_LOST)]
        covered = {alert.node for alert in alerts}
        if self._node.me in covered:
            return
        at_sites = (absences.view(one.node) for one in alerts if one.node and one.last_seen == _WHOLE_SITE)
        sites = {member.meta.site for member in at_sites if member}
        losses = [
            _Loss(one, unix_ms())
            for one in missing
            if now - self._absent_since[one.node] >= _ABSENT_SECONDS
            and one.node not in covered
            and one.meta.site not in sites
        ]
        if self._is_alone and losses:
            self._raise_alone(losses)
        else:
            self._raise_each(losses)

    def _is_missing(self, absent: gossip.Member) -> bool:
        """Whether the member is known to have run, and cannot have said goodbye while this node was switched off."""
        sighting = self._node.absences.sightings.get(absent.node)
        if sighting is None or not absent.is_expected:
            return False
        return not self._had_stopped_in_order or sighting[0] >= self._node.boot  # a boot is a time of day

    def _raise_alone(self, losses: list[_Loss]) -> None:
        """The alert is about this node, so every node clears it as soon as it sees this one."""
        node, event, at_ms = self._node, AlertEvent.MACHINE_LOST, losses[0].at_ms
        name, names = node.config.name, some_names(tuple(loss.member.name for loss in losses))
        title = f"{name} has lost all other machines"
        text = f"{name} can no longer reach {names}. They are down, or its own network is."
        alert = Alert(event.value, title, text, node=node.me, node_name=name, last_seen=_before(node.boot))
        self._writer.raise_alert(alert_key(event, node.me, at_ms), alert, at_ms)

    def _raise_each(self, losses: list[_Loss]) -> None:
        node = self._node
        for loss in losses:
            if loss.site is not None:
                names = tuple(map(node.directory.node_name, node.core.membership.live_in_site(loss.site)))
                site = site_problem(loss.site, names, node.members.members())
                self._raise(loss, f"{site.subject.name} is unreachable", _text(site), some_names(names))
            # The reader may be at any machine, so neither this one's attempts nor its rights count.
            elif problem := offline_problem(loss.member, None, admins=ANY_ADMIN):
                self._raise(loss, f"{loss.member.name} is lost", _text(problem), loss.member.name)

    def _raise(self, loss: _Loss, title: str, text: str, name: str) -> None:
        member, event = loss.member, AlertEvent.MACHINE_LOST
        # Nodes agree on the incarnation of a dead member, but not on that of a member at an unreachable site.
        episode = member.incarnation if loss.site is None else -(loss.at_ms // DAY_MS)
        key = alert_key(event, member.node, member.boot, -1 if member.absent else episode)
        if loss.site is not None or member.absent or not self._writer.has(key):
            alert = Alert(
                event.value, title, text, node=member.node, node_name=name, last_seen=_last_seen(loss)
            )
            self._writer.raise_alert(key, alert, loss.at_ms)

    async def poll(self) -> None:
        """Check for absent members, and check this machine's disks."""
        self.raise_absences()
        node, event = self._node, AlertEvent.DISK_LOW
        spaces = await trio.to_thread.run_sync(disk_spaces, node.paths, node.config, abandon_on_cancel=True)
        raised = [entry for entry, alert in self._writer.open_alerts(event) if alert.node == node.me]
        low = next((space for space in spaces if space.is_low), None)
        machine, before = machine_subject(node.me, node.config.name), self.low_disk
        self.low_disk = None
        if low is not None:
            self.low_disk = disk_low(machine, use=low.use, free_bytes=low.free, min_bytes=low.min_free)
        if bool(before) != bool(self.low_disk):
            node.revision.bump()
        if raised and all(space.free >= _RECOVERED * space.min_free for space in spaces):
            for entry in raised:
                self._writer.clear(entry)
        elif self.low_disk and not raised:
            name, text, now = node.config.name, _text(self.low_disk), unix_ms()
            alert = Alert(
                event.value, f"The disk of {name} is nearly full", text, node=node.me, node_name=name
            )
            self._writer.raise_alert(alert_key(event, node.me, now), alert, now)


def _last_seen(loss: _Loss) -> tuple[int, int]:
    member = loss.member
    if member.absent:
        return _before(member.boot)
    return (min(member.boot, 2**62), min(member.incarnation, 2**62)) if loss.site is None else _WHOLE_SITE


def _before(boot: int) -> tuple[int, int]:
    """Return a `last_seen` that every record of this run exceeds."""
    return min(max(boot - 1, 0), 2**62), 2**62


def _text(problem: Problem) -> str:
    return f"{problem.subject.name}: {problem.message}"
