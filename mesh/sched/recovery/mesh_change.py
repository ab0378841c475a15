"""What happens to a node's jobs when it has joined another mesh since it last ran.

The node's own jobs move with it: it signs them again, and starts their ledgers with the results that it rendered. The rest
of each ledger, and the jobs of other submitters, are signed for the old mesh and stay there. So does a job that has ended
and that other nodes helped to render, because the move would lose their frames.

A signature that fails is not evidence of a move. It may also mean a damaged roster, or a record of another release. Jobs
are deleted only if their `Origin` is known to be another mesh; otherwise their records are kept and the user is notified.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from enum import Enum

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId, NodeId
from mesh.sched.events import RestoredRecord
from mesh.sched.ledger.logs import decode_entry
from mesh.sched.notifications import JobUnreadable
from mesh.sched.rights import Rights
from mesh.sched.state.core import Core
from mesh.sched.sync.recorder import Recorder
from mesh.wire.effects import Unpin
from mesh.wire.jobs import UNSIGNED, Edit, EditName
from mesh.wire.ledger import Entry, LogRun, ResultFact
from mesh.wire.records import EditsRecord, EndedRecord, JobRecord, StoredRecord


class Origin(Enum):
    """The mesh that the node belonged to when it wrote its records. It is restored along with them."""

    THIS_MESH = "this mesh"
    OTHER_MESH = "other mesh"
    UNKNOWN = "unknown"
    """Release 0.1.0 did not record it."""


@dataclass(frozen=True, slots=True)
class JobUnverified(JobUnreadable):
    """A stored job was not opened because its signature fails. Its records and blocks stay where they are."""

    name: str


class MeshChange:
    def __init__(self, core: Core, recorder: Recorder, rights: Rights) -> None:
        self._core = core
        self._recorder = recorder
        self._rights = rights
        self.origin = Origin.THIS_MESH

    def is_of_this_mesh(self, job_id: JobId, record: JobRecord) -> bool:
        if record.signature == UNSIGNED:
            return self.origin is not Origin.OTHER_MESH
        return self._rights.may_submit(job_id, record)

    def resolve(self, job_id: JobId, record: JobRecord, stored: Sequence[RestoredRecord]) -> None:
        """Handle a stored job that is not signed for this mesh.

        This node's own job is moved to this mesh if possible. A job that is not moved is deleted if it is known to
        be from another mesh, and otherwise kept and reported.
        """
        core, records = self._core, [item.record for item in stored]
        ended = next((item for item in records if isinstance(item, EndedRecord)), None)
        can_move = record.submitter == core.me and (ended is None or not _others_rendered(records, core.me))
        moved = self.origin is Origin.OTHER_MESH
        # A warrant of an unknown admin suggests a move. That is enough to take a job along, but not to delete one.
        probably = self.origin is Origin.UNKNOWN and not self._rights.is_member(record.signature)
        if can_move and (moved or probably):
            # Delete key by key, so that the records of other releases stay.
            for key in dict.fromkeys(item.key for item in stored):
                core.persist(job_id, key, None)
            self._move(job_id, record, records, ended)
        elif moved:
            core.persist(job_id, (), None)
            core.effects.append(Unpin(job_id))
        else:
            core.notify(
                JobUnverified(job_id, "its signature is not valid in this mesh", record.manifest.name)
            )

    def _move(
        self, job_id: JobId, record: JobRecord, records: Sequence[object], ended: EndedRecord | None
    ) -> None:
        """Sign the job and its edits for this mesh, and start its ledger with the results that this node rendered."""
        core = self._core
        signature = self._rights.sign_job(job_id, record.policy)
        edits = (replace(edit, author=core.me) for edit in _user_edits(records))
        signed = (self._rights.sign_edit(job_id, edit) for edit in edits)
        job = self._recorder.open(replace(record, signature=signature), job_id, signed)
        self._recorder.persist_job(job)
        if ended is not None:
            job.end.restore(ended.unix_ms)
            core.persist(job_id, ("ended",), ended)
        for fact in _rendered(records, core.me):
            self._recorder.append(job, Entry(result=fact))


def _user_edits(records: Sequence[object]) -> Iterator[Edit]:
    for record in records:
        if isinstance(record, EditsRecord):
            yield from (edit for edit in record.edits if edit.name is not EditName.KEEPERS)


def _rendered(records: Sequence[object], me: NodeId) -> Iterator[ResultFact]:
    """The results that this node rendered, whether or not it published them."""
    for record in records:
        facts: list[ResultFact] = []
        if isinstance(record, LogRun) and record.author == me:
            facts = [entry.result for entry in map(decode_entry, record.entries) if entry.result is not None]
        elif isinstance(record, StoredRecord):
            facts = [record.as_result()]
        yield from (replace(fact, holders=()) for fact in facts)


def _others_rendered(records: Sequence[object], me: NodeId) -> bool:
    return any(
        isinstance(record, LogRun)
        and record.author != me
        and any(decode_entry(entry).result is not None for entry in record.entries)
        for record in records
    )
