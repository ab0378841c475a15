"""Reports the progress of a job's scout frames, and estimates the whole job from them."""

from __future__ import annotations

import math
from dataclasses import replace

from mesh.model.controls import ScoutStatus, scout_frames, scout_summary
from mesh.model.kinds import usable_machines
from mesh.sched.eligibility import node_groups
from mesh.sched.frame_ledger import FrameLedger
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job


def scout_status(core: Core, job: Job) -> ScoutStatus | None:
    """Return the progress of the scout frames, or None if the job has none or has ended. Once they are finished,
    extrapolate the whole job's time and size from them."""
    if job.gate.scouts is None or job.ended:
        return None
    ledger, total = FrameLedger(job.facts, job.layout), len(job.manifest.frames)
    frames = scout_frames(job.manifest.frames, job.controls.scout)
    done, failed = (sum(map(test, frames)) for test in (ledger.is_done, ledger.has_failed))
    status = ScoutStatus(frames, done, failed, job.gate.is_scouted)
    if not status.finished:
        return status
    if rendered := list(filter(None, map(ledger.finished, frames))):
        left = total - job.facts.frames_done - job.facts.frames_failed
        able = sum(len(group.nodes) for group in node_groups(core, job) if group.obstacle is None)
        usable = usable_machines(job.manifest, frames=left, samples=0)
        machines = max(1, min(able, usable, job.controls.max_nodes or able))
        # The first phase is loading the scene, which each machine does once.
        loading, frame_seconds = (
            max(frame.phases[0] for frame in rendered),
            sum(sum(frame.phases[1:]) for frame in rendered) / done,
        )
        status = replace(
            status,
            seconds_left=loading + frame_seconds * math.ceil(left / machines),
            machines=machines,
            total_bytes=total * sum(part.size for frame in rendered for part in frame.results) // done,
        )
    return replace(status, summary=scout_summary(status))
