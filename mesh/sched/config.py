"""The scheduler's numbers, each with its unit. The node's configuration fills them in."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import NodeId
from mesh.model.stalls import COMPUTING_SECONDS, NOTICE_SECONDS


@dataclass(frozen=True, slots=True)
class SchedConfig:
    # ledger
    keepers: int = 6
    """Nodes that keep a job's whole ledger, the submitter among them while it lives."""
    flush_seconds: float = 0.05
    """News is gathered this long before it is sent on."""
    pulse_seconds: float = 1.0
    """How often a keeper compares its ledger with another's while the job runs."""
    pulse_most_seconds: float = 60.0
    """The same for a job that waits or has ended: the pauses double up to this."""
    watch_seconds: float = 30.0
    """How long somebody who watches is sent news without asking again."""
    fanout: int = 4
    """Nodes that a job or an edit is passed on to by each that hears of it."""
    small_mesh: int = 16
    """Up to this many peers are simply all told."""
    rumour_seconds: float = 0.5
    """After so long a few nodes are asked whether they have heard of a new job."""
    roll_call_seconds: float = 5.0
    """How often the lists of known jobs are compared with a random peer."""

    submitter_bytes: int = 128 << 20
    """Of every node's memory, for the jobs of one submitter: some 4,000."""

    # claims and leases
    lease_seconds: float = 12.0
    """A claim that is not renewed for so long is nobody's."""
    progress_seconds: float = 600.0
    """A unit whose renderer neither progresses nor computes for so long has failed."""
    notice_seconds: float = NOTICE_SECONDS
    computing_seconds: float = COMPUTING_SECONDS
    """These two are the fixed times of `mesh/model/stalls.py`. Only the simulator shortens them."""
    late_seconds: float = 5.0
    """A timer so late tells that this process stood still, and others may have taken over what it claimed."""
    rescue_seconds: float = 0.25
    """What a dead node has claimed is adopted after this times (1 + rank among the keepers)."""
    settle_seconds: float = 1.0
    """What others say may be on its way for so long: only after that is anything concluded from what is missing, such as that
    nobody claims some work."""

    # stealing
    steal_seconds: float = 1.0
    """A request not answered for so long is given up."""
    prefetch_seconds: float = 0.03
    """Ask for the next work so long before the current unit ends, or three steal round trips if longer."""
    engine_ahead_seconds: float = 0.02
    """The engine has the next unit so long before the current one ends, so that it never waits."""
    grain_factor: float = 20.0
    """No unit is cut into pieces that take less than this many steals,"""
    far_grain_factor: float = 4.0
    far_grain_seconds: float = 0.3
    """unless they take so many steals and so many seconds: a long steal is mostly waiting, as across a link, and little work."""
    steal_cost_seconds: float = 0.003
    """What a steal costs at least."""
    far_steal_seconds: float = 0.04
    """What a steal across sites is supposed to cost before one was made."""
    deal_seconds: float = 5.0
    """Within this time of hearing of a new job a node gets its part along the broadcast tree; later it steals."""
    deal_patience_seconds: float = 0.5
    """How long a node that was told of a new job waits for its part, while whoever told it has no work itself yet."""
    wait_seconds: float = 0.25
    """First pause of a node that found no work; doubles up to `wait_most_seconds`."""
    wait_most_seconds: float = 8.0
    lifelines: int = 2
    """After each wait in vain, a node without a home leaves its request with so many more nodes, up to this plus log2 of
    all nodes."""

    # copies
    copy_seconds: float = 10.0
    """A node asked to keep a copy must have it within this time."""
    copies_at_once: int = 8
    """Requests that make others fetch copies and are out at one time, per node."""
    recopy_seconds: float = 10.0
    """A holder must be gone for so long before its copies are made again."""
    away_seconds: float = 120.0
    """What only nodes hold that have been away for so long is rendered again; 0 for not before people say retry."""
    scene_copies: int = 2
    """Other nodes that must have manifest and scene for a submission to be durable."""

    # stragglers
    speculation_share: float = 0.05
    """At most this part of a job's buckets, or a few units, is started again while slow nodes render them."""

    # failures
    attempts: int = 3
    """A unit that failed on so many distinct nodes, or so often where fewer exist, has failed."""
    node_failures: int = 3
    """A node whose units of a job failed so often takes no more of that job's work."""

    # audits
    audit_share: float = 0.02
    """So much of all work is done twice, to see whether results are true; 0 for none."""

    # sharing
    job_share: float = 0.75
    """A job holds at most this part of the nodes unless it is alone."""
    turn_seconds: float = 10.0
    """A node that is due to several jobs works for one of them so long, then for the next."""
    first_frames: int = 0
    """So many frames of a new job go before everything else."""
    starved_seconds: float = 600.0
    """A job that nobody has worked on for so long goes first; 0 for never."""

    user_nodes: int = 0
    """At most so many nodes work for the jobs of one user; 0 for any number."""

    # ends
    retain_seconds: float = 7 * 86400.0
    """Ledger and pixels of a finished job are kept so long."""

    # worker pools
    pool: NodeId | None = None
    """The pool that this node is a worker of."""
    name: str = ""
    """A pool's worker records its name in the ledger, because the roster does not."""

    def grain_seconds(self, cost: float) -> float:
        """How long the smallest piece takes that is cut for a steal of `cost` seconds."""
        return min(self.grain_factor * cost, max(self.far_grain_factor * cost, self.far_grain_seconds))

    @property
    def patrol_seconds(self) -> float:
        """How often a keeper looks for work that nobody claims."""
        return self.settle_seconds / 2
