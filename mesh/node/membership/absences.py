"""Lists the members that gossip does not know, because they have been off for long or since before this node started.

The roster says who is a member. The journal's sightings say whether a member stopped in order, and whether it is a cloud
machine, which is not expected back.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable
from datetime import UTC, datetime

from mesh.gossip.events import Member
from mesh.gossip.membership import Membership
from mesh.identity.warrants import expiry_of
from mesh.model.ids import Boot, NodeId
from mesh.model.machines import Hold
from mesh.model.status import NodeState
from mesh.node.membership.trust import Trust
from mesh.wire.gossip import Meta, handle_of
from mesh.wire.journal import MemberSighting
from mesh.wire.orders import MachineProfile

MEETING_SECONDS = 10
"""How long a node that starts waits for the running members before it lists the others as absent."""
_FIRST_START_MS = 60_000
"""How long a new member may take to start its node."""
_NO_PROFILE = MachineProfile()


class Absences:
    def __init__(
        self, membership: Membership, trust: Trust, profile: Callable[[NodeId], MachineProfile | None]
    ) -> None:
        self._membership = membership
        self._trust = trust
        self._profile = profile
        self.has_waited = False
        """Whether `MEETING_SECONDS` have passed. No member is absent before that."""
        self.sightings: dict[NodeId, tuple[int, MemberSighting]] = {}
        """The journal's latest sighting of each member, with its time."""
        self.gossiped_temporary: dict[NodeId, bool] = {}
        """Whether each member that gossip has known in this run is a cloud machine. Any member can forge a sighting."""
        self._cloud_runs: dict[bytes, str] = {}
        self._cloud_names: Counter[str] = Counter()
        """The names of the cloud machines in the history, which identify those that have no sighting."""
        self._unreachable: tuple[int, tuple[Member, ...]] = (-1, ())

    def set_cloud_run(self, key: bytes, name: str | None) -> None:
        """Record the machine of a run in the history. With None, the run has left the history."""
        if (old := self._cloud_runs.pop(key, None)) is not None:
            self._cloud_names[old] -= 1
            if not self._cloud_names[old]:
                del self._cloud_names[old]
        if name is not None:
            self._cloud_runs[key] = name
            self._cloud_names[name] += 1

    def is_temporary(self, node: NodeId) -> bool:
        return self.gossiped_temporary.get(node, node in self.sightings and self.sightings[node][1].temporary)

    def certificate_end(self, member: Member) -> datetime | None:
        """Return None for an absent member that was not seen to stop, because it may have renewed its certificate."""
        if member.warrant:
            return expiry_of(member.warrant)
        ends = self.sightings[member.node][1].certificate_ends if member.node in self.sightings else 0
        return datetime.fromtimestamp(ends, UTC) if ends else None

    def everyone(self) -> tuple[Member, ...]:
        """Return the members that gossip knows, followed by the absent ones."""
        return (*self._membership.members(), *self.absent())

    def absent(self) -> tuple[Member, ...]:
        return tuple(filter(None, map(self._absent, self._trust.standing.admitted)))

    def view(self, node: NodeId) -> Member | None:
        """Return one member of `everyone`."""
        return self._membership.view(node) or self._absent(node)

    def unreachable(self, revision: int) -> tuple[Member, ...]:
        """If no other node answers, return the members that may be running. The result is reused within a `revision`."""
        if not self._membership.is_alone:
            return ()
        if revision != self._unreachable[0]:
            others = (one for one in self.everyone() if one.node != self._membership.me)
            self._unreachable = revision, tuple(one for one in others if one.is_expected)
        return self._unreachable[1]

    def _absent(self, node: NodeId) -> Member | None:
        standing = self._trust.standing
        if not self.has_waited or self._membership.node_of(handle_of(node)) or node in standing.removed:
            return None
        admission, profile = standing.admitted.get(node), self._profile(node) or _NO_PROFILE
        if admission is None:
            return None
        now_ms = time.time_ns() // 1_000_000
        if node in self.sightings:
            seen_ms, last = self.sightings[node]
        elif admission.name in self._cloud_names or 0 <= now_ms - admission.at_ms < _FIRST_START_MS:
            return None
        else:
            seen_ms, last = max(admission.at_ms, profile.serial), MemberSighting(admission.name)
        if self.is_temporary(node):
            return None
        meta = Meta(
            site=profile.site or last.site,
            tags=profile.tags,
            engines=profile.all_engines,
            features=last.features,
            release=last.release,
            hold=Hold.STOPPING if profile.stopped else 0,
            system=last.system,
        )
        return Member(
            node,
            profile.name or last.name,
            last.address,
            Boot(last.boot),
            incarnation=0,
            state=NodeState.LEFT if last.left or profile.stopped else NodeState.DEAD,
            quarantined=False,
            meta=meta,
            rtt=None,
            seen=max(0, now_ms - seen_ms) / 1000,
            absent=True,
        )
