"""What the scheduler is told beside the common events. What it tells others is in `notifications.py`."""

from __future__ import annotations

from collections.abc import Container
from dataclasses import field

from mesh.lazy.dataclasses import dataclass
from mesh.model.features import SUPPORTED
from mesh.model.ids import Boot, Digest, JobId, NodeId
from mesh.model.lanes import Lanes
from mesh.model.manifest import Manifest
from mesh.model.policy import JobPolicy
from mesh.model.scene_parts import SceneParts
from mesh.wire.gossip import EngineBuild
from mesh.wire.jobs import EditName
from mesh.wire.ledger import ThumbnailFact


@dataclass(frozen=True, slots=True)
class PeerInfo:
    """What gossip says of another node."""

    node: NodeId
    boot: Boot
    name: str = ""
    engines: tuple[EngineBuild, ...] = ()
    slots: int = 1
    load: float = 0.0
    tags: tuple[str, ...] = ()
    site: str = ""
    rtt: float | None = None
    """Seconds, where known."""
    memory_bytes: int = 0
    """0 where unknown."""
    exclusive: bool = False
    """Works only for jobs that ask for it, by name or by tags."""
    quarantined: bool = False
    """It comes and goes: it keeps what it has, and gets nothing new."""
    full: bool = False
    """Its disk takes nothing: it begins nothing, and goes on once there is room."""
    features: int = SUPPORTED
    held: bool = False
    """It starts no rendering for now (`mesh.model.machines.Hold`)."""
    temporary: bool = False
    """It is a cloud machine, whose disk goes away with it."""
    pooled: bool = False
    """It is a pool's worker, so it keeps no ledger and no safety copy."""


@dataclass(frozen=True, slots=True)
class Start:
    """The first event of a life, after any Restore: timers may be set from here on."""

    unix_ms: int = 0
    """The time of day, for what must outlast lives; 0 where there is none, as in simulations."""
    others: bool = False
    """Other members are known from earlier lives."""


@dataclass(frozen=True, slots=True)
class RestoredRecord:
    """One record that Persist wrote in an earlier life."""

    job: JobId
    key: tuple[str, ...]
    record: object


@dataclass(frozen=True, slots=True)
class Restore:
    """Everything on disk, before Start. May come in several parts."""

    records: tuple[RestoredRecord, ...]


@dataclass(frozen=True, slots=True)
class SubmitJob:
    """A job begins here. Its scene is on this node's disk."""

    job: JobId
    manifest: Manifest
    submitter: NodeId
    signature: bytes
    policy: JobPolicy = field(default_factory=JobPolicy)
    parts: SceneParts | None = None
    """Set if the scene is split."""


@dataclass(frozen=True, slots=True)
class PeerUp:
    peer: PeerInfo


@dataclass(frozen=True, slots=True)
class PeerChanged:
    """Something in its PeerInfo changed; another boot means that it died and came back."""

    peer: PeerInfo


@dataclass(frozen=True, slots=True)
class PeerDown:
    """Dead or gone, as gossip has it. A suspicion is not yet this."""

    node: NodeId


@dataclass(frozen=True, slots=True)
class PeerAway:
    """Its site is out of reach. It is not dead, and goes on with what it has in hand; PeerUp says that it is back."""

    node: NodeId


@dataclass(frozen=True, slots=True)
class PeerVanished:
    """Its connection broke and nobody listens at its address: its process has ended, in all likelihood, long
    before gossip may say so. Nothing is lost where that is wrong, but work may be done twice."""

    node: NodeId


@dataclass(frozen=True, slots=True)
class Removed:
    """Everybody who was ever put out of the mesh. Results of theirs that were never audited are audited now."""

    nodes: frozenset[NodeId]


@dataclass(frozen=True, slots=True)
class DiskDamaged:
    """A block that this node should have could not be read: look what else is gone."""


@dataclass(frozen=True, slots=True)
class SetCapacity:
    """What this node offers."""

    slots: int
    """Units that it renders at once, normally 1, for a unit uses all threads; 0 stops taking work (an artist at the
    machine)."""
    engines: tuple[EngineBuild, ...]
    tags: tuple[str, ...] = ()
    site: str = ""
    memory_bytes: int = 0
    threads: int = 1
    """Buckets that the engine has in hand at once: they cannot be taken from a running unit."""
    exclusive: bool = False
    """Works only for jobs that ask for it, by name or by tags."""
    full: bool = False
    """Its disk takes nothing for now."""
    lanes: tuple[tuple[EngineBuild, tuple[Lanes, ...]], ...] = ()
    """The renderers that have several units of a job at once."""
    held: bool = False
    """Start no unit. Other nodes steal the work that this one owns."""
    interrupt: bool = False
    """With `held`, also give up the units that are being rendered."""


@dataclass(frozen=True, slots=True)
class SetRenderers:
    """The processor, or each graphics card, now renders `count` frames of a job at once. Surplus units start again later."""

    job: JobId
    count: int
    restart: bool = False
    """All running units start again, because their renderers have too many threads."""


@dataclass(frozen=True, slots=True)
class ActOnJob:
    """Write one register of a job, from any node with the right: the node has checked that."""

    job: JobId
    name: EditName
    subject: bytes = b""
    number: int = 0
    words: tuple[str, ...] = ()
    nodes: tuple[NodeId, ...] = ()


@dataclass(frozen=True, slots=True)
class RetryJob:
    """Forgive all failures so far: failed frames are missing again."""

    job: JobId


@dataclass(frozen=True, slots=True)
class RerenderFrames:
    """Render these frames again. The node has checked that it has the right."""

    job: JobId
    frames: str


@dataclass(frozen=True, slots=True)
class ReplaceScene:
    """Continue a job with the tree `root`, which is on this disk. The node has checked that it has the right."""

    job: JobId
    root: Digest
    adds_files: bool
    """False if only the file map differs."""


@dataclass(frozen=True, slots=True)
class ReportThumbnail:
    """Add a thumbnail that is on this disk to the job's ledger. It is made again if it gets evicted."""

    job: JobId
    fact: ThumbnailFact


@dataclass(frozen=True, slots=True)
class ReportWarning:
    """Add a warning to the job's ledger, so that it reaches the submitter."""

    job: JobId
    text: str
    is_absent_file: bool = False
    """Whether `text` is only the path of a file that a renderer has looked for in vain. Users do not see those."""


@dataclass(frozen=True, slots=True)
class ResultsDelivered:
    """This node has submitted the job, and has synced and hashed the files of these results."""

    job: JobId
    roots: tuple[Digest, ...]
    written: Container[int]
    """All frames that count as written. Several may have the same pixels."""


@dataclass(frozen=True, slots=True)
class DiskRoom:
    """How many more bytes the block store could pin."""

    free: int


@dataclass(frozen=True, slots=True)
class DeleteJob:
    """Have every node drop the job. The node has checked that it has the right."""

    job: JobId


@dataclass(frozen=True, slots=True)
class GoOnWithout:
    """People here say that the job is not to wait for nodes that are away. Everybody may, since pixels that exist twice
    harm nobody."""

    job: JobId


@dataclass(frozen=True, slots=True)
class WantFrames:
    """A client of this node needs a delivered frame that could not be fetched. With `frame` None, it needs results that the
    ledger lacks. What no online node has is rendered again."""

    job: JobId
    frame: int | None = None


@dataclass(frozen=True, slots=True)
class Watch:
    """Somebody on this node looks at the job (show, collect): keep its whole ledger here for a while."""

    job: JobId


@dataclass(frozen=True, slots=True)
class Leave:
    """Hand back everything claimed; take no more. Give the effects time to be sent, then stop."""


@dataclass(frozen=True, slots=True)
class Woke:
    """The machine slept for `asleep` seconds that its steady clock did not count: claims are dropped before
    anything else. Where that clock went on, late timers tell, and this is not needed."""

    asleep: float


@dataclass(frozen=True, slots=True)
class ClockReading:
    """A reading of the machine's clock, which may have been set since the start."""

    unix_ms: int
