"""Keeps a deleted job from coming back.

Every node drops a job as soon as it has the edit that deletes it, and keeps that edit as a tombstone. A node that was off
still has the job. When it lists or offers the job, it is sent the edit and verifies it like any other. A deletion always
comes with a cancel, which is all that a node of 0.1.0 receives.
"""

from __future__ import annotations

from mesh.model.ids import JobId, NodeId
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.wire.jobs import EditName, JobEdits
from mesh.wire.records import Tombstone

_CHANGES = (
    EditName.RERENDER,
    EditName.SUCCESSOR,
    EditName.OVERWRITTEN,
    EditName.OUTDATED,
    EditName.UNAFFECTED,
)


def tombstone_of(job: Job) -> Tombstone | None:
    """What to keep of the job, or None if it was not deleted."""
    deletion = job.edits.get(EditName.DELETED)
    if deletion is None:
        return None
    changes = tuple(edit for edit in job.edits.all() if edit.name in _CHANGES)
    return Tombstone(job.manifest.name, deletion, job.edits.get(EditName.CANCELLED), changes)


def send_tombstone(core: Core, to: NodeId, job: JobId) -> bool:
    """Tell a node that still has the job that it was deleted. Returns whether it was."""
    tombstone = core.tombstones.get(job)
    if tombstone is None:
        return False
    cancel = () if tombstone.cancel is None else (tombstone.cancel,)
    core.send(to, JobEdits(job, (*tombstone.changes, *cancel, tombstone.deletion)))
    return True
