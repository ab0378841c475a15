"""What a scheduler keeps on disk of a job, through `Persist`, and reads back at its next start."""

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
from mesh.wire.jobs import MOST_REPLACED, Edit, Edits
from mesh.wire.ledger import BuildName, LogRun, MergedSum, PieceNames, ResultFact
from mesh.wire.trust import MAX_CONVICTIONS, Conviction

OF_MESH = JobId(bytes(32))
"""Stands for the job where a record is of none."""


@dataclass(frozen=True, slots=True)
class JobRecord:
    manifest: Manifest
    policy: JobPolicy
    submitter: NodeId
    signature: Annotated[bytes, AtMost(169)]


@dataclass(frozen=True, slots=True)
class EditsRecord:
    edits: Edits
    replaced: Annotated[tuple[Edit, ...], AtMost(MOST_REPLACED)] = ()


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
    """When the job had ended, as this node knew it; deleted where it goes on after all. Without the job's other records, it
    is what is left of one that was forgotten."""

    unix_ms: Counter
    forgotten: bool = False
    """Others said so, who have forgotten it."""
    tombstone: Tombstone | None = added(None, Feature.DELETE)
    is_scene_evictable: bool = added(False)


@dataclass(frozen=True, slots=True)
class StoredRecord:
    """A unit rendered and on disk here, not yet in the ledger."""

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
    """A second copy of somebody's pixels that is kept here; `holders` are the others."""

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
"""By the first word of the key: ("job",), ("edits",), ("ended",), ("log", author, boot, first), ("stored", unit),
("copy", pixels) and ("imported", unit, pixels); ("convictions",) of the mesh."""
