"""Limits the memory that the jobs of one submitter may take.

Every node holds every job in memory, so without a limit one submitter could exhaust the memory of the whole farm.
"""

from __future__ import annotations

from collections import Counter

from mesh.model.frames import FrameSet
from mesh.model.ids import JobId, NodeId
from mesh.model.manifest import Manifest
from mesh.sched.state.job import Job

_JOB_BYTES, _RANGE_BYTES, _EDIT_BYTES = 32 << 10, 12, 1 << 10
"""Generous estimates of the memory for a job, for a range of its frames, and for an edit."""
_SLACK = 5 / 4
"""Other submitters may exceed the quota by this factor. This node may still hold jobs that their submitter has
forgotten, and must not refuse a job that the submitter's own node has accepted."""


class SubmitterQuota:
    """Tracks the estimated memory of each submitter's jobs against a quota."""

    def __init__(self, me: NodeId, max_bytes: int) -> None:
        """`max_bytes` is the quota of each submitter."""
        self._me = me
        self._max_bytes = max_bytes
        self._bytes_by_job: dict[JobId, int] = {}
        self._bytes_by_submitter: Counter[NodeId] = Counter()

    def update(self, job: Job) -> None:
        """Update the estimate for a job. Call this whenever the job is new or its edits have changed."""
        size = _estimated_bytes(job.manifest) + _EDIT_BYTES * len(job.edits)
        self._bytes_by_submitter[job.submitter] += size - self._bytes_by_job.get(job.id, 0)
        self._bytes_by_job[job.id] = size

    def free(self, job: Job) -> None:
        """Stop counting a job that has been forgotten."""
        self._bytes_by_submitter[job.submitter] -= self._bytes_by_job.pop(job.id)

    def is_within_quota(self, submitter: NodeId, new: Manifest | None = None) -> bool:
        """Return whether the submitter is within its quota, counting the job `new` if it is given. Without `new`,
        this decides whether its existing jobs may grow by another edit."""
        used = self._bytes_by_submitter[submitter] + (0 if new is None else _estimated_bytes(new))
        return used <= self._max_bytes * (1 if submitter == self._me else _SLACK)


def _estimated_bytes(manifest: Manifest) -> int:
    return _JOB_BYTES + len(manifest.options) + _RANGE_BYTES * FrameSet.of(manifest.frames).apart
