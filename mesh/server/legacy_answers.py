"""Fills in the fields that b57ee70's answers had for a job's frames and its plan."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

import trio

from mesh.api.bodies.core import MAX_LISTED_FRAMES, JobDetail, JobPlan
from mesh.api.legacy.settings import read_options, to_settings
from mesh.model.frames import parse_frames
from mesh.model.ids import JobId
from mesh.model.status import FrameStatus
from mesh.server.service import MeshService


async def with_frames(service: MeshService, job: JobId) -> JobDetail:
    """The job with an entry for each frame, unless it has too many to list in every answer."""
    detail = service.job(job)
    if detail.status.frames_total > MAX_LISTED_FRAMES:
        return detail
    frames: list[FrameStatus] = []
    seen = 0
    while (page := service.frames(job, seen)).seen > seen:
        frames += _one_by_one(page.frames)
        if (seen := page.seen) < detail.status.frames_total:
            await trio.lowlevel.checkpoint()
    return replace(detail, frames=tuple(sorted(frames, key=lambda one: one.frame)))


def _one_by_one(groups: Iterable[FrameStatus]) -> list[FrameStatus]:
    return [replace(group, frames=str(frame)) for group in groups for frame in parse_frames(group.frames)]


def with_settings(plan: JobPlan) -> JobPlan:
    """The plan with `settings`, if it is for the built-in renderer and this release can read its options."""
    options = read_options(plan.manifest.engine, plan.manifest.options)
    return plan if options is None else replace(plan, settings=to_settings(options, plan.manifest.picture))
