"""Where a job's scene and results are stored, on this node's disk and on other nodes."""

from __future__ import annotations

from collections.abc import Collection, Container, Iterable
from dataclasses import field
from enum import Enum

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import Digest, JobId, NodeId
from mesh.sched.state.parts import PartState
from mesh.sched.state.timer import SchedTimer
from mesh.wire.ledger import Upload
from mesh.wire.records import CopyRecord, EndedRecord, StoredRecord

READING, COPYING = JobId(b"reading"), JobId(b"copying")
"""Placeholder job IDs that pin the inputs of a unit, and copies that are being fetched. Those pins end with the process."""


class SceneState(Enum):
    ABSENT = "absent"
    FETCHING = "fetching"
    HERE = "here"


@dataclass(slots=True)
class Copy:
    """A result on this node's disk: its size in bytes, and the other nodes that are believed to hold it.

    `others` has no duplicates, but is a tuple. It has only one or two nodes for each of very many results, and a
    set would take more memory than the rest of the record.
    """

    size: int
    others: tuple[NodeId, ...] = ()
    is_evictable: bool = False
    """It is no longer pinned, and may be gone. The ledger records that only when a node needs the result."""
    is_delivered: bool = False
    """This node is the job's submitter, and has synced and hashed the result's files."""

    @property
    def needs_backup(self) -> bool:
        return not (self.is_evictable or self.is_delivered)

    def record(self, pixels: Digest) -> CopyRecord:
        return CopyRecord(pixels, self.size, self.others[:8], self.is_evictable, self.is_delivered)

    def add_holders(self, nodes: Iterable[NodeId]) -> None:
        self.others = tuple(dict.fromkeys((*self.others, *nodes)))

    def remove_holder(self, node: NodeId) -> None:
        if node in self.others:
            self.others = tuple(other for other in self.others if other != node)


@dataclass(frozen=True, slots=True)
class OfflineResults:
    """The valid results of a job whose holders are all offline (`availability.py`)."""

    frames: int
    """The number of frames that need such a result."""
    nodes: tuple[NodeId, ...]
    pixels: tuple[Digest, ...]
    since: float
    """When the first of the holders went offline."""
    due: float | None
    """When the results will be rendered again unless a holder returns, or None if that waits for a user's retry."""


@dataclass(slots=True)
class EvictionState:
    """When this node asks the submitter what it may evict (`eviction.py`)."""

    mark: object = None
    """The state of the job at the last request. A change resets the pause."""
    pause: float = 0.0
    cursor: int = 0
    asked: set[Digest] = field(default_factory=set)
    """The roots in the last request, without those that have been stored again since."""


@dataclass(slots=True)
class Stored:
    """The state of a job's scene and results on disk. Written by `storage`."""

    scene: SceneState = SceneState.ABSENT
    """If the scene is split, this is the state of its common files."""
    parts: PartState = field(default_factory=PartState)
    replaced_root: Digest | None = None
    """The tree that `scene` is about, once an edit has replaced the manifest's."""
    scene_seconds: float = 0.0
    """The estimated seconds until the rest of the scene has arrived, as of `scene_measured`."""
    scene_measured: float = 0.0
    fetch_began: float = 0.0
    scene_asked: bool = False
    """This node is asked to keep the scene, whether or not it can render it."""
    scene_askers: dict[NodeId, None] = field(default_factory=dict)
    durable: bool = False
    durable_on: dict[NodeId, None] = field(default_factory=dict)
    """On the submitter, the other nodes that have confirmed that they store the manifest and the scene."""
    asked_to_copy: dict[NodeId, None] = field(default_factory=dict)
    postponed: SchedTimer | None = None
    """The timer of the last fetch for which this node's disk had no free space."""
    crowded: set[NodeId] = field(default_factory=set)
    """The nodes that have postponed a copy of the scene, or of a part of it."""
    copies: dict[Digest, Copy] = field(default_factory=dict)
    """The results on this node's disk."""
    pinned_bytes: int = 0
    """The size of the `copies` that are not evictable."""
    largest: int = 0
    """The size of the largest result that this node has rendered, or was asked to hold."""
    bucket_bytes: float = 0.0
    """The size for each bucket of the last result that this node has rendered."""
    uploads: tuple[Upload, ...] = ()
    """This node's results that a slow link delays (`uploads.py`)."""
    is_backlogged: bool = False
    """So many results wait for the link that rendering more would gain nothing."""
    written: Container[int] = ()
    """On the submitter, the frames that count as written to the destination."""
    is_scene_evictable: bool = False
    is_scene_unchecked: bool = False
    """The job has been over, so a full disk may have taken files of its scene."""
    eviction: EvictionState = field(default_factory=EvictionState)
    nodes_without_space: Collection[NodeId] = ()
    """The entries of `Facts.nodes_without_space` that are current. A node that no longer follows the ledger knows
    only about itself."""
    reported_space: tuple[bool, bool] | None = None
    """Whether this node lacked free space at the last check, and whether the ledger recorded that afterwards."""
    unpublished: list[StoredRecord] = field(default_factory=list)
    """Results of an earlier process run, which are copied and published soon after the start."""
    offline_results: OfflineResults | None = None
    """The results that are known to be unavailable for now. While there are any, the job is not done."""
    unobtainable: dict[Digest, tuple[NodeId, ...]] = field(default_factory=dict)
    """Results that no node sent when this node last fetched them, each with the nodes that are known to lack it.
    Those nodes are cleared once a client has requested the result."""
    ignores_offline_nodes: bool = False
    """A user on this node has asked to continue without the nodes that are offline."""
    asked_at: float | None = None
    """When a client first asked for the results of a delivered job whose ledger lacks some."""

    def carry_over_from(self, before: Stored) -> None:
        """After a restart on an internal error, take over the state that cannot be rebuilt from the stored records."""
        if before.scene is SceneState.HERE:  # FETCHING is not kept: the fetch may never have been emitted
            self.scene = before.scene
        self.parts = PartState(before.parts.scene, asked=before.parts.asked, needs_all=before.parts.needs_all)
        self.scene_asked, self.replaced_root = before.scene_asked, before.replaced_root
        self.durable, self.durable_on = before.durable, before.durable_on
        self.ignores_offline_nodes = before.ignores_offline_nodes
        self.is_scene_evictable, self.written = before.is_scene_evictable, before.written

    def put(self, pixels: Digest, copy: Copy) -> Copy:
        self.drop(pixels)
        self.copies[pixels] = copy
        self.pinned_bytes += 0 if copy.is_evictable else copy.size
        return copy

    def drop(self, pixels: Digest) -> Copy | None:
        self.eviction.asked.discard(pixels)
        copy = self.copies.pop(pixels, None)
        self.pinned_bytes -= 0 if copy is None or copy.is_evictable else copy.size
        return copy

    def restore(self, record: CopyRecord, others: tuple[NodeId, ...]) -> None:
        """Register a result that an earlier process run stored on this disk."""
        self.put(record.pixels, Copy(record.size, others, record.is_evictable, record.is_delivered))

    def restore_ended(self, record: EndedRecord) -> None:
        self.is_scene_evictable = record.is_scene_evictable

    def restore_unpublished(self, record: StoredRecord) -> None:
        """Register a result that an earlier process run rendered but did not publish."""
        self.unpublished.append(record)
