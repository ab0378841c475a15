"""Gives a finished job one duration on all nodes.

Each node learns of the end at another time, some only the next morning. One keeper therefore writes the duration into the
job's DURATION register, and all nodes report that.
"""

from __future__ import annotations

from mesh.sched.state.core import Core
from mesh.sched.state.end import EndState
from mesh.sched.state.job import Job
from mesh.sched.sync.dissemination import Dissemination
from mesh.wire.jobs import UNSIGNED, Edit, EditName

_UNIT_MS = 10
"""The register counts hundredths of a second, which is enough for eight months."""
_MAX = 2**31 - 1


def publish_duration(core: Core, dissemination: Dissemination, job: Job) -> None:
    """Writes the duration of a job that has ended, if this node is the first keeper that can."""
    if job.end.state is not EndState.COMPLETE or job.end.unix_ms is None or _current(job) is not None:
        return
    able = (
        node
        for node in job.keepers
        if node == core.me or (core.is_online(node) and core.reads_extensions(node))
    )
    if job.facts.complete and job.signature != UNSIGNED and next(able, None) == core.me:
        units = (job.end.unix_ms - job.manifest.submitted_ms) // _UNIT_MS
        dissemination.write_edit(job, EditName.DURATION, number=min(max(0, units), _MAX))


def ended_ms(job: Job) -> int | None:
    """The time at which the job ended, or None if it has not. It is this node's own measurement until the register arrives."""
    if job.end.unix_ms is None:
        return None
    if (edit := _current(job)) is not None:
        return job.manifest.submitted_ms + edit.number * _UNIT_MS
    cancel = job.edits.get(EditName.CANCELLED)
    return cancel.counter if cancel is not None and cancel.number and not job.complete else job.end.unix_ms


def _current(job: Job) -> Edit | None:
    """Return the DURATION edit, unless the job was retried or rerendered since and so has to end again."""
    edit = job.edits.get(EditName.DURATION)
    if edit is None or job.facts.rerenders.newest > edit.counter:
        return None
    return None if job.edits.written_since((EditName.RETRY,), edit.counter) else edit
