"""What a look at a job shows: plain records, made by `views.py` and read by the control API and the live view."""

from __future__ import annotations

from enum import Enum

from mesh.lazy.dataclasses import dataclass
from mesh.model.controls import NO_CONTROLS, JobControls, ScoutStatus
from mesh.model.delivery import Delivery
from mesh.model.frames import FrameSet
from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.manifest import Manifest
from mesh.model.policy import JobPolicy
from mesh.model.progressive import Progressive, StillStage, StopReason
from mesh.model.provenance import SourceRevision
from mesh.model.queues import QueueStatus
from mesh.model.reuse import ReuseSummary
from mesh.model.status import JobState
from mesh.model.units import Unit
from mesh.sched.notifications import JobResult


@dataclass(frozen=True, slots=True)
class UploadView:
    """A result that is crossing a slow link, or waits for it."""

    node: NodeId
    site: str
    """The node's site, or empty if the submitter is there too."""
    frame: int
    rate: int
    """Bytes per second, or 0 if unknown."""


@dataclass(frozen=True, slots=True)
class ActivityView:
    """A unit being rendered, as last heard."""

    job: JobId
    node: NodeId
    unit: Unit
    buckets: int
    """Of the whole frame."""
    fraction: float
    stalled_for: float = 0.0
    """As in `Activity`."""


@dataclass(frozen=True, slots=True)
class ShareView:
    node: NodeId
    frames: int
    buckets: int
    seconds: float
    redone: int
    failures: int


@dataclass(frozen=True, slots=True)
class FailureView:
    node: NodeId
    unit: Unit
    reason: str
    log: Digest | None


@dataclass(frozen=True, slots=True)
class MissingView:
    """A node's report that a frame needs files that were not uploaded."""

    node: NodeId
    frame: int
    paths: tuple[str, ...]
    is_current: bool
    """False if the node rendered with an earlier tree of the job."""


@dataclass(frozen=True, slots=True)
class AttemptView:
    """One try at a unit, as the ledger tells."""

    node: NodeId
    unit: Unit
    seconds: float
    """0 where it failed."""
    failure: str | None = None
    log: Digest | None = None
    forgiven: bool = False
    """It failed before somebody said retry."""
    is_copy: bool = False


@dataclass(frozen=True, slots=True)
class FrameView:
    """Frames that stand alike."""

    frames: FrameSet
    done: bool
    failed: bool
    fraction: float
    nodes: tuple[NodeId, ...]


@dataclass(frozen=True, slots=True)
class QueueView:
    """Whom a job waits for that nobody is at work on."""

    jobs: tuple[JobId, ...] = ()
    """What the nodes are at that may render it, the jobs with most nodes first."""
    nodes: tuple[NodeId, ...] = ()
    """Those nodes, as far as is heard here."""
    idle: tuple[tuple[Obstacle, int], ...] = ()
    """How many idle nodes are kept out by what."""
    over_quota: bool = False
    """Others may not, for its user has as many nodes as one may have."""


class Obstacle(Enum):
    """The first thing, in this order, that keeps a node from rendering a job."""

    FEATURES = "features"
    """Its release lacks a feature that the job needs."""
    ENGINE = "engine"
    """It has not the job's engine, or renders nothing at all."""
    BUILD = "build"
    """It has another build of the job's engine: one of the two was installed later."""
    NEEDS = "needs"
    """It has not what the job needs beside that, such as a device."""
    QUARANTINED = "quarantined"
    """It comes and goes, as gossip has it."""
    FULL = "full"
    """Its disk takes nothing."""
    NODES = "nodes"
    """The job names other nodes."""
    TAGS = "tags"
    """It lacks a tag that the job asks for."""
    SITE = "site"
    """It is at another site than those that may have the job's scene."""
    RESERVED = "reserved"
    """It works only for jobs that ask for it, by name or by one of its tags."""
    MEMORY = "memory"
    """It has less than the job asks for, or than its scene turned out to take."""
    CARD = "card"
    """The job has run out of memory on its graphics card."""
    DISK = "disk"
    """It has no room for the files of its scene."""
    EXCLUDED = "excluded"
    """Somebody excluded it by hand."""
    BLOCKED = "blocked"
    """Too many of the job's units failed on it."""
    DISTRUSTED = "distrusted"
    """It was caught with false pixels."""
    HELD = "held"
    """It could render the job, but is drained, outside its hours or in use."""


@dataclass(frozen=True, slots=True)
class WaitView:
    """What keeps a job from going on, beside being paused; empty where nothing does."""

    after: tuple[JobId, ...] = ()
    """Jobs that must be done first."""
    obstacles: tuple[tuple[Obstacle, int], ...] = ()
    """Where no node that is here may take part: how many are kept out by what."""
    scene: bool = False
    """Nobody that is here has its scene."""
    scene_lost: bool = False
    """Not even its submitter, who is here."""
    memory: int = 0
    """Bytes that the largest of those have which are kept out for their memory."""
    limited: bool = False
    """Nothing is left of the frames that may be rendered for now."""
    early: bool = False
    """Its start time has not come. `limited` is then set too."""
    forgotten: bool = False
    """It was over while this node was away, and the others have forgotten it."""
    behind: QueueView = QueueView()
    full: tuple[NodeId, ...] = ()
    """Those of the `obstacles` that only lack disk space."""
    away: tuple[NodeId, ...] = ()
    """Nodes that are not here and hold alone what is needed of `away_frames` frames."""
    away_frames: int = 0
    away_for: float = 0.0
    """Seconds since the first of them went."""
    away_seconds: float | None = None
    """Until that is rendered again; None for not before one of them is back, or people say retry."""
    elsewhere: bool = False
    """It is another node's job, and nobody was heard since this one started or slept."""
    held: tuple[NodeId, ...] = ()
    """The nodes that `obstacles` counts as HELD."""
    source: JobId | None = None
    """The unfinished job whose results this one reads."""
    source_lost: bool = False
    """That job had been delivered, and renders frames again that no node or file has any more."""

    @property
    def on_others(self) -> bool:
        """Whether it waits for nodes that are away, and people may say not to."""
        return bool(self.away_frames) or self.elsewhere


@dataclass(frozen=True, slots=True)
class StillView:
    """The current picture of a progressive still, as in `mesh.model.progressive.ProgressiveStatus`."""

    stage: StillStage
    fraction: float
    """The progress towards the nearest limit."""
    samples: int
    noise: float | None
    seconds: float
    limits: Progressive
    stopped_by: StopReason
    picture: JobResult | None
    shares: tuple[tuple[NodeId, int], ...]

    @property
    def version(self) -> str:
        return "" if self.picture is None else self.picture.pixels[:8].hex()


@dataclass(frozen=True, slots=True)
class JobView:
    job: JobId
    manifest: Manifest
    policy: JobPolicy
    submitter: NodeId
    state: JobState
    frames_done: int
    frames_failed: int
    buckets_total: int
    buckets_done: int
    buckets_failed: int
    elapsed: float
    """Seconds from the submission to the end, or to now."""
    eta: float | None
    """Seconds, at the pace of the nodes that render now."""
    durable_on: tuple[NodeId, ...]
    durable: bool
    """As the submitter knows it; elsewhere, as the ledger tells."""
    shares: tuple[ShareView, ...]
    activities: tuple[ActivityView, ...]
    failures: tuple[FailureView, ...]
    """Newest last, the last twenty."""
    complete_view: bool
    """Whether this node follows the ledger; otherwise counts are what a keeper said lately."""
    scene_here: bool
    priority: int
    blocked: tuple[NodeId, ...]
    keepers: tuple[NodeId, ...]
    category: str
    tags: tuple[str, ...]
    on: tuple[NodeId, ...]
    excluded: tuple[NodeId, ...]
    waits: WaitView
    limit: str
    """The frames that may be rendered for now; empty for all."""
    speculated: int
    """Buckets that were also started on an idle node while a slow one rendered them."""
    checked: int
    """Buckets rendered again to see whether they are true."""
    distrusted: tuple[NodeId, ...]
    """Nodes that published false pixels of this job or another."""
    usage: float
    """Nodes at work on it, averaged over ten seconds."""
    after: tuple[JobId, ...]
    """Jobs that must be done first, whether or not they are."""
    memory: int
    """Bytes that a node must have, as it was asked for, or as it turned out."""
    too_far: tuple[tuple[str, float], ...] = ()
    """Sites that are left out, and the seconds that the scene would take to get there."""
    ended_ms: int = 0
    """The Unix time of the end, which is the same on all nodes. It is 0 while the job has not ended."""
    delivery: Delivery = Delivery()
    results_missing: bool = False
    """The job is done because it was delivered, but the ledger here lacks some of its results."""
    unlisted: bool = False
    source: SourceRevision | None = None
    ticket: str = ""
    reuse: ReuseSummary | None = None
    rerendered: bool = False
    """Whether a user has asked to render frames again. Only nodes with that feature render the job from then on."""
    missing: tuple[MissingView, ...] = ()
    has_added_files: bool = False
    warnings: tuple[tuple[str, NodeId], ...] = ()
    """The warnings of renderers, each with the node that reported it."""
    still: StillView | None = None
    controls: JobControls = NO_CONTROLS
    scouting: ScoutStatus | None = None
    queue: QueueStatus | None = None
    queued_with: str = ""
    """This and the next are as in `JobTerms`."""
    in_order: bool = False
    uploads: tuple[UploadView, ...] = ()
