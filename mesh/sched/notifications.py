"""What the scheduler reports to the rest of its node in `Notify` effects: to the event log, the collector and any
watchers."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.manifest import Manifest
from mesh.model.units import Unit
from mesh.wire.jobs import Edit


@dataclass(frozen=True, slots=True)
class JobKnown:
    job: JobId
    manifest: Manifest
    submitter: NodeId


@dataclass(frozen=True, slots=True)
class JobChanged:
    """The job's view has changed, for example because it was edited, has finished or has become durable."""

    job: JobId


@dataclass(frozen=True, slots=True)
class JobEdited:
    """A register of the job was written."""

    job: JobId
    edit: Edit


@dataclass(frozen=True, slots=True)
class EditRefused:
    """`sender` forwarded an edit that is not signed by a node with the right to make it."""

    job: JobId
    edit: Edit
    sender: NodeId


@dataclass(frozen=True, slots=True)
class TooManyJobs:
    """A submitter's jobs exceed its memory quota on this node, which takes no part in the surplus jobs."""

    submitter: NodeId


@dataclass(frozen=True, slots=True)
class JobRefused:
    """`sender` forwarded a job that does not match its submitter's signature."""

    job: JobId
    name: str
    sender: NodeId


@dataclass(frozen=True, slots=True)
class JobFinished:
    """Nothing is missing any more, as far as this node knows; `failed` counts frames."""

    job: JobId
    failed: int


@dataclass(frozen=True, slots=True)
class JobDurable:
    """These other nodes store the manifest and the scene. They are as many as required, or all that exist."""

    job: JobId
    nodes: tuple[NodeId, ...]


@dataclass(frozen=True, slots=True)
class JobDropped:
    """The job was deleted, or has been kept for the configured time after its end. It is now forgotten."""

    job: JobId


@dataclass(frozen=True, slots=True)
class JobUnreadable:
    """The job's stored records cannot be used, for the given `reason`, so it is unknown here. If this happens at
    start-up, another node may offer the job again."""

    job: JobId
    reason: str


@dataclass(frozen=True, slots=True)
class JobResult:
    """The result of a unit, and the nodes that hold it."""

    unit: Unit
    pixels: Digest
    size: int
    renderer: NodeId
    seconds: float
    holders: tuple[NodeId, ...]
    """The nodes that were believed to hold it when this record was made, normally including the renderer."""
    epoch: int = 0
    """As in `ResultFact`."""
    is_copy: bool = False


@dataclass(frozen=True, slots=True)
class ResultKnown:
    job: JobId
    result: JobResult


@dataclass(frozen=True, slots=True)
class FrameGivenUp:
    job: JobId
    frame: int
    reason: str


@dataclass(frozen=True, slots=True)
class UnitStarted:
    """A unit was started on this node."""

    job: JobId
    unit: Unit


@dataclass(frozen=True, slots=True)
class UnitFailed:
    """A unit has failed on some node. This is reported as soon as the ledger here has the failure."""

    job: JobId
    unit: Unit
    node: NodeId
    reason: str
    log: Digest | None


@dataclass(frozen=True, slots=True)
class WorkReassigned:
    """`node` has died or gone silent, and this or another node has adopted `buckets` of its work, in `frames` frames."""

    job: JobId
    node: NodeId | None
    """None if the previous owner is unknown."""
    buckets: int
    frames: int


@dataclass(frozen=True, slots=True)
class SpeculativeStart:
    """`node` takes too long for `unit`, so `helper` has started it as well; the first result counts."""

    job: JobId
    unit: Unit
    node: NodeId
    helper: NodeId


@dataclass(frozen=True, slots=True)
class PixelsLost:
    """This many results are no longer on this node's disk, and no other online node holds them."""

    job: JobId
    results: int


@dataclass(frozen=True, slots=True)
class ResultsAway:
    """This many frames need results that only the offline `nodes` hold. Those are rendered again in `seconds` unless
    one of the nodes returns."""

    job: JobId
    frames: int
    nodes: tuple[NodeId, ...]
    seconds: float


@dataclass(frozen=True, slots=True)
class ResultsGivenUp:
    """None of `nodes` returned in time, so the results of this many frames that only they hold are rendered again."""

    job: JobId
    frames: int
    nodes: tuple[NodeId, ...]


@dataclass(frozen=True, slots=True)
class AuditDiffers:
    """`auditor` rendered a `unit` of `renderer` again and got different pixels. It is not known yet which of them is
    wrong."""

    job: JobId
    renderer: NodeId
    auditor: NodeId
    unit: Unit


@dataclass(frozen=True, slots=True)
class NodeConvicted:
    """`witnesses` found that `node` published an incorrect result. The node is banned, and its work is rendered
    again."""

    job: JobId
    node: NodeId
    unit: Unit
    witnesses: tuple[NodeId, ...]


@dataclass(frozen=True, slots=True)
class SelfConvicted:
    """`witnesses` found that this node published an incorrect result."""

    job: JobId
    unit: Unit
    witnesses: tuple[NodeId, ...]


@dataclass(frozen=True, slots=True)
class NodePardoned:
    """The ban on `node` is lifted: `by` has included it again, or, if `by` is None, later audits found its result
    correct."""

    job: JobId
    node: NodeId
    by: NodeId | None


@dataclass(frozen=True, slots=True)
class ConvictionRefused:
    """`sender` forwarded a ban of `node` that the named witnesses have not signed."""

    job: JobId
    node: NodeId
    sender: NodeId


@dataclass(frozen=True, slots=True)
class EntryRefused:
    """`sender` forwarded ledger entries in the name of `author` that the author has not signed."""

    job: JobId
    author: NodeId
    sender: NodeId


@dataclass(frozen=True, slots=True)
class LogContradicted:
    """`author` has signed conflicting versions of its log. This node accepts no more entries of that log."""

    job: JobId
    author: NodeId


@dataclass(frozen=True, slots=True)
class NodeBlocked:
    """`node` takes no more part in the job: too many of its units failed."""

    job: JobId
    node: NodeId
