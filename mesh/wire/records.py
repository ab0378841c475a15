"""The records of a job that a scheduler stores with `Persist`, and reads back at its next start."""

from __future__ import annotations

from typing import Annotated

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import AtMost
from mesh.model.extensible import added
from mesh.model.features import Feature
from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.manifest import Manifest
from mesh.model.policy import JobPolicy
from mesh.model.previews import NO_PHASES, UnitPhases
from mesh.model.reuse import FrameReuse
from mesh.model.units import Unit
from mesh.wire.fields import Counter, Seconds, Size
from mesh.wire.jobs import MAX_REPLACED, Edit, Edits
from mesh.wire.ledger import BuildName, LogRun, MergedSum, PieceNames, ResultFact
from mesh.wire.trust import MAX_CONVICTIONS, Conviction

OF_MESH = JobId(bytes(32))
"""The job ID under which records that belong to no job are stored."""


@dataclass(frozen=True, slots=True)
class JobRecord:
    manifest: Manifest
    policy: JobPolicy
    submitter: NodeId
    signature: Annotated[bytes, AtMost(169)]


@dataclass(frozen=True, slots=True)
class EditsRecord:
    edits: Edits
    replaced: Annotated[tuple[Edit, ...], AtMost(MAX_REPLACED)] = ()


@dataclass(frozen=True, slots=True)
class Tombstone:
    """What is kept of a deleted job: its name for the log, and the signed edits for nodes that still have it."""

    name: str
    deletion: Edit
    cancel: Edit | None
    changes: Edits = added(())
    """The edits by which those nodes find out whether their own jobs were made from its last frames."""


@dataclass(frozen=True, slots=True)
class EndedRecord:
    """When the job ended, as far as this node knows. It is deleted if the job resumes. It is all that remains
    of a forgotten job."""

    unix_ms: Counter
    forgotten: bool = False
    """Other nodes have reported that the job ended, and have already forgotten it."""
    tombstone: Tombstone | None = added(None, Feature.DELETE)
    is_scene_evictable: bool = added(False)


@dataclass(frozen=True, slots=True)
class StoredRecord:
    """A unit that this node has rendered and stored, but not yet entered into the ledger."""

    unit: Unit
    pixels: Digest
    size: Size
    seconds: Seconds
    pieces: PieceNames = b""
    """As in `ResultFact`."""
    epoch: Counter = added(0, Feature.RERENDER)
    """As in `ResultFact`."""
    log: Digest | None = added(None)
    """As in `ResultFact`."""
    phases: UnitPhases = added(NO_PHASES)
    merged: MergedSum | None = added(None, Feature.PROGRESSIVE)
    build: BuildName = added("")
    """As in `ResultFact`."""
    reuse: FrameReuse | None = added(None, Feature.REUSE)

    def as_result(self, holders: tuple[NodeId, ...] = ()) -> ResultFact:
        return ResultFact(
            self.unit,
            self.pixels,
            self.size,
            self.seconds,
            holders,
            self.pieces,
            self.epoch,
            self.log,
            self.phases,
            self.merged,
            self.build,
            self.reuse,
        )


@dataclass(frozen=True, slots=True)
class CopyRecord:
    """A copy of another node's result that this node keeps. `holders` are the other nodes that have it."""

    pixels: Digest
    size: Size
    holders: Annotated[tuple[NodeId, ...], AtMost(8)]
    is_evictable: bool = added(False)
    is_delivered: bool = added(False)
    """These two are as in `mesh/sched/state/stored.py`."""


@dataclass(frozen=True, slots=True)
class ImportedRecord:
    """Another node's result from a ledger of data format 1, whose pixels this node holds (`sched/recovery/imports.py`)."""

    unit: Unit
    pixels: Digest
    size: Size
    seconds: Seconds


@dataclass(frozen=True, slots=True)
class ConvictionsRecord:
    convictions: Annotated[tuple[Conviction, ...], AtMost(MAX_CONVICTIONS)]


RECORDS: dict[str, type[object]] = {
    "job": JobRecord,
    "edits": EditsRecord,
    "ended": EndedRecord,
    "log": LogRun,
    "stored": StoredRecord,
    "copy": CopyRecord,
    "imported": ImportedRecord,
    "convictions": ConvictionsRecord,
}
"""The record type for the first element of each key. The keys are ("job",), ("edits",), ("ended",),
("log", author, boot, first), ("stored", unit), ("copy", pixels) and ("imported", unit, pixels).
("convictions",) is stored under `OF_MESH`."""
