"""Tells the scenes that this node needs now from those that it would only fetch ahead."""

from __future__ import annotations

from enum import Enum, auto

from mesh.model.ids import Digest
from mesh.sched.fairness.ranking import waits_for
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.stored import SceneState


class Need(Enum):
    NOW = auto()
    """Its job has work here, or is the one that can start soonest."""
    INSTEAD = auto()
    """That other job leaves this node idle, or has a lower priority."""
    LATER = auto()


def need_for(core: Core, scene: Digest) -> Need:
    jobs = [job for job in core.awake.values() if _can_run(core, job)]
    own = [job for job in jobs if job.scene_root == scene]
    if not own:
        return Need.LATER
    if any(job.work.runs or job.work.owned or job.work.last_steps or not _is_shot(job) for job in own):
        return Need.NOW
    first = min(
        filter(_is_shot, jobs),
        key=lambda job: (
            job.stored.scene is not SceneState.HERE,
            -core.priority(job),
            job.manifest.submitted_ms,
        ),
    )
    if first.scene_root == scene:
        return Need.NOW
    is_idle = not any(job.work.runs for job in jobs)
    return Need.INSTEAD if is_idle or max(map(core.priority, own)) > core.priority(first) else Need.LATER


def _can_run(core: Core, job: Job) -> bool:
    is_held_back = job.ended or job.paused or waits_for(core, job)
    return not is_held_back and bool(job.open_work()) and core.i_can_render(job)


def _is_shot(job: Job) -> bool:
    """A movie or a package waits for its shot, so it must not take that one's place."""
    return job.manifest.inputs is None or job.manifest.inputs.dedicated
