"""A job's scheduling policy, which is separate from its manifest: which nodes may run it, and in what order
relative to other jobs.

Nothing here affects a pixel. The settings that can be edited while the job runs (priority, category, tags,
nodes, the jobs it comes after, paused, controls) start from these values. Order, chunk and memory are fixed
at submission.
"""

from __future__ import annotations

from typing import Annotated

from mesh.lazy.dataclasses import dataclass
from mesh.model.bounds import AtMost, Range
from mesh.model.controls import NO_CONTROLS, JobControls
from mesh.model.extensible import Extensible, OpenEnum, added
from mesh.model.features import Feature
from mesh.model.frames import MAX_FRAMES
from mesh.model.ids import JobId, NodeId

MOST_PRIORITY = 1000
MOST_TAGS = 8
MOST_NODES = 64
"""The maximum number of nodes that a job can be restricted to."""
MOST_JOBS = 64
"""The maximum number of jobs that a job can wait for."""


class FrameOrder(OpenEnum):
    FORWARD = "forward"
    FIRST_LAST_MIDDLE = "first-last-middle"
    """First, last, then the middle of every gap: shows early what an animation will look like."""
    SCATTERED = "scattered"
    """Evenly over the whole range at every moment, by bit reversal."""


@dataclass(frozen=True, slots=True)
class JobPolicy(Extensible):
    priority: Annotated[int, Range(1, MOST_PRIORITY)] = 1
    """Divides the job's usage: beside a job of 1, a job of 2 gets twice as many nodes."""
    category: Annotated[str, AtMost(256)] = ""
    """Categories with work to do get equal parts of the mesh."""
    tags: Annotated[tuple[Annotated[str, AtMost(128)], ...], AtMost(MOST_TAGS)] = ()
    """Only nodes that carry all of these."""
    on: Annotated[tuple[NodeId, ...], AtMost(MOST_NODES)] = ()
    """Only these nodes; empty for any."""
    chunk: Annotated[int, Range(0, MAX_FRAMES)] = 0
    """At most this many frames are handed to a node at once; 0 for as many as suits."""
    order: FrameOrder = FrameOrder.FORWARD
    after: Annotated[tuple[JobId, ...], AtMost(MOST_JOBS)] = ()
    """Starts when these jobs are done, with no frame failed."""
    paused: bool = False
    memory_bytes: Annotated[int, Range(0, 1 << 56)] = 0
    """Only nodes with at least this much memory; 0 for any."""
    site: Annotated[str, AtMost(96)] = ""
    """Only nodes of this site, or below it, take part, and have any of its scene or pixels; empty for all."""
    controls: JobControls = added(NO_CONTROLS, Feature.JOB_CONTROLS)
