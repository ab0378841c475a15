"""Tells the scenes that this node needs now from those that it would only fetch ahead."""

from __future__ import annotations

from mesh.sched.fairness.ranking import waits_for
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job
from mesh.sched.state.stored import SceneState


def needed_scenes(core: Core) -> list[Job]:
    """The jobs whose files are fetched even onto a crowded disk: those with work here, and the one that can start soonest.

    A movie or a package waits for its shot, so it must not take that place.
    """
    needed, shots = list[Job](), list[Job]()
    for job in core.awake.values():
        if (
            not (job.ended or job.paused or waits_for(core, job))
            and job.open_work()
            and core.i_can_render(job)
        ):
            inputs, work = job.manifest.inputs, job.work
            is_shot = inputs is None or inputs.dedicated
            shots += [job] if is_shot else []
            needed += [job] if work.runs or work.owned or work.last_steps or not is_shot else []
    shots.sort(
        key=lambda job: (
            job.stored.scene is not SceneState.HERE,
            -core.priority(job),
            job.manifest.submitted_ms,
        )
    )
    return needed + shots[:1]
