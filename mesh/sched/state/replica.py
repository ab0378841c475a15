"""What of a job's ledger and claims has yet to be said or heard: to keepers, watchers and those who work on it."""

from __future__ import annotations

from dataclasses import field, replace

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Boot, NodeId
from mesh.sched.ledger.intervals import IntervalSet
from mesh.sched.ledger.logs import LogName
from mesh.sched.state.usage import Usage
from mesh.wire.ledger import Activity, Upload


@dataclass(slots=True)
class WorkClaim:
    """What another node means to finish, by its newest statement."""

    boot: Boot
    stamp: int
    spans: IntervalSet
    spare: int
    speed: float
    activities: tuple[Activity, ...]
    at: float
    """When it was said, on this node's clock."""
    seat: int = 0
    lanes: int = 1
    sending_pace: float = 0.0
    uploads: tuple[Upload, ...] = ()


@dataclass(slots=True)
class Replica:
    """Written by `sync`."""

    claims: dict[NodeId, WorkClaim] = field(default_factory=dict)
    fresh_logs: dict[LogName, int] = field(default_factory=dict)
    """Logs with news for the other keepers: first new entry."""
    fresh_for_watchers: dict[LogName, int] = field(default_factory=dict)
    """The same for those who watch."""
    fresh_claims: dict[NodeId, None] = field(default_factory=dict)
    own_claim_fresh: bool = False
    own_claim_at: float = -1e9
    """When this node last stated its claim."""
    is_dormant: bool = False
    """See `dormancy.py`."""
    awake_since: float = -1e9
    """When it last ceased to be dormant."""
    flushed_at: float = -1e9
    watchers: dict[NodeId, float] = field(default_factory=dict)
    """Until when each wants news."""
    watching_until: float = 0.0
    kept_before: bool = False
    """Whether this node kept the ledger when it last looked."""
    pulse_pause: float = 0.0
    """Seconds between comparisons of a ledger: grows while nobody works on its job."""
    home: NodeId | None = None
    """The keeper that this node reports to where it keeps no ledger itself."""
    summary_done: int = 0
    """What a keeper last said, where this node does not keep the ledger itself."""
    summary_failed: int = 0
    summary_complete: bool = False
    summary_longest_frame: float = 0.0
    summary_seconds_left: float | None = None
    hinted_at: float = -1e9
    """When a keeper last told this node whom it might ask for work."""
    worked_at: float = 0.0
    """When somebody was last known to work on it."""
    usage: Usage = field(default_factory=Usage)
    """Nodes at work on it of late, where this node follows the ledger."""

    def succeed(self, before: Replica) -> None:
        """Who is to be told, after a life that a mistake of ours ended."""
        self.worked_at = before.worked_at
        self.watchers, self.watching_until = before.watchers, before.watching_until

    def set_dormant(self, now: float, *, is_dormant: bool) -> None:
        """The claims of a job that wakes get a whole lease, because nobody has renewed them."""
        self.is_dormant = is_dormant
        if not is_dormant:
            self.awake_since = now
            self.renew_all(now)

    def doubt(self) -> None:
        """More may be missing than when a keeper last said that it is over."""
        self.summary_complete = False

    def say(self) -> None:
        """What this node claims has changed, and is to be told."""
        self.own_claim_fresh = True

    def worked(self, now: float) -> None:
        self.worked_at = now

    def disclaim(self, node: NodeId, spans: IntervalSet) -> None:
        """Others have these of it now."""
        claim = self.claims.get(node)
        if claim is not None:
            claim.spans.remove_all(spans)

    def lapse(self, node: NodeId) -> WorkClaim | None:
        """The node claims nothing any more, until it says something newer. Returns what it claimed last."""
        claim = self.claims.get(node)
        if claim is not None:
            self.claims[node] = replace(
                claim, spans=IntervalSet(), spare=0, activities=(), seat=0, uploads=()
            )
        return claim

    def drop(self, node: NodeId) -> None:
        self.claims.pop(node, None)

    def renew_all(self, now: float) -> None:
        """As if all others had just said what they claim."""
        for claim in self.claims.values():
            claim.at = now
