"""Builds the status of a progressive still."""

from __future__ import annotations

from collections.abc import Callable

from mesh.model.ids import NodeId
from mesh.model.progressive import ProgressiveStatus, SampleShare, StillStage
from mesh.sched.view_types import JobView


def still_status(view: JobView, node_name: Callable[[NodeId], str]) -> ProgressiveStatus | None:
    """Return None for any other job."""
    still, total = view.still, view.manifest.divisions
    if still is None:
        return None
    return ProgressiveStatus(
        stage=still.stage,
        samples=still.samples,
        total=total,
        noise=still.noise,
        seconds=round(still.seconds, 3),
        time_limit=still.limits.time_limit,
        noise_limit=still.limits.noise_limit,
        sync_interval=still.limits.sync_interval,
        stopped_by=still.stopped_by,
        can_continue=still.stage is StillStage.FINISHED and bool(still.stopped_by) and still.samples < total,
        version=still.version,
        shares=tuple(SampleShare(node.hex(), node_name(node), samples) for node, samples in still.shares),
    )
