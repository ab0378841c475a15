"""Describes work in progress: which frames are being rendered, and which node has each bucket of a frame."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from itertools import groupby

from mesh.model.ids import NodeId
from mesh.model.previews import BucketArea, BucketState, RenderingFrame
from mesh.model.units import Grid, Unit
from mesh.sched.frame_ledger import FrameLedger
from mesh.sched.view_types import ActivityView

MAX_AREAS = 4096
"""In a frame with more buckets, neighbours in a row that have the same node and state form one area."""
MAX_BUCKETS = 1 << 18
"""A frame with more buckets has no map."""


def rendering_frames(
    ledger: FrameLedger, activities: Iterable[ActivityView], name: Callable[[NodeId], str]
) -> tuple[RenderingFrame, ...]:
    by_frame: dict[int, list[ActivityView]] = {}
    for activity in activities:
        if ledger.layout.has(activity.unit) and not ledger.is_done(activity.unit.frame):
            by_frame.setdefault(activity.unit.frame, []).append(activity)
    found = []
    for frame, running in sorted(by_frame.items()):
        done = ledger.positions_done(frame) + sum(one.fraction * one.unit.size for one in running)
        nodes = tuple(dict.fromkeys(name(one.node) for one in running))
        found.append(RenderingFrame(frame, round(min(1.0, done / ledger.layout.buckets), 3), nodes))
    return tuple(found)


def bucket_areas(
    grid: Grid, rendered: Sequence[tuple[str, Unit]], running: Sequence[tuple[str, Unit]]
) -> tuple[BucketArea, ...]:
    """Return the map of one frame. Each unit comes with the name of its node."""
    if grid.count > MAX_BUCKETS:
        return ()
    owners = [("", BucketState.WAITING)] * grid.count
    for units, state in ((running, BucketState.RENDERING), (rendered, BucketState.DONE)):
        for node, unit in units:
            buckets = slice(unit.start, unit.stop)
            owners[buckets] = [(node, state)] * len(owners[buckets])
    span = 1 if grid.count <= MAX_AREAS else grid.columns
    areas = []
    for (_, owner), group in groupby(range(grid.count), lambda index: (index // span, owners[index])):
        indices = list(group)
        first, last = grid.rect(indices[0]), grid.rect(indices[-1])
        areas.append(BucketArea(first.x0, first.y0, last.x1 - first.x0, first.height, *owner))
    return tuple(areas)
