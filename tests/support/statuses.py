"""Snapshots as a node gives them out, of a mesh that is not there: what people are shown in tests."""

from __future__ import annotations

import hashlib
from dataclasses import replace

from mesh.api.older_nodes import job_with_problems, with_problems
from mesh.model.ids import short
from mesh.model.status import (
    ActivityStatus,
    EventStatus,
    JobState,
    JobStatus,
    MeshStatus,
    NodeState,
    NodeStatus,
)


def node_status(name: str, **changes: object) -> NodeStatus:
    """A live, idle node, with `changes`."""
    identity = hashlib.sha256(name.encode()).digest()
    node = NodeStatus(
        node=identity.hex(),
        short=short(identity),
        name=name,
        state=NodeState.ALIVE,
        is_me=False,
        address="127.0.0.1:7401",
        site="paris/floor2",
        tags=(),
        engines=("builtin 0.1",),
        slots=2,
        load=0.0,
        rtt_ms=0.4,
        seen_seconds=0.2,
        activities=(),
        frames_done=0,
        buckets_done=0,
    )
    return replace(node, **changes)  # type: ignore[arg-type]


def activity(frame: int, fraction: float, **changes: object) -> ActivityStatus:
    """A whole frame being rendered, with `changes`."""
    whole = ActivityStatus("ab" * 32, "still-life", frame, (0, 40), 40, fraction, f"frame {frame}")
    return replace(whole, **changes)  # type: ignore[arg-type]


def job_status(name: str = "still-life", done: int = 0, total: int = 24, **changes: object) -> JobStatus:
    """A running job with `done` of `total` frames rendered, with `changes`."""
    identity = hashlib.sha256(name.encode()).digest()
    job = JobStatus(
        job=identity.hex(),
        short=short(identity),
        name=name,
        submitter="ada@studio",
        submitted_ms=1_700_000_000_000,
        state=JobState.DONE if done == total else JobState.RUNNING,
        engine="builtin",
        frames=f"1-{total}",
        frames_total=total,
        frames_done=done,
        frames_failed=0,
        buckets_total=total * 40,
        buckets_done=done * 40,
        fraction=done / total,
        elapsed_seconds=62.0,
        eta_seconds=None if done in (0, total) else 95.0,
        durable=True,
        shares=(),
        width=960,
        height=540,
        samples=64,
        failures=(),
    )
    job = replace(job, **changes)  # type: ignore[arg-type]
    return job if "problems" in changes else job_with_problems(job)


def event(number: int, text: str, **changes: object) -> EventStatus:
    one = EventStatus(number, 1_700_000_000_000 + number * 1000, "note", text)
    return replace(one, **changes)  # type: ignore[arg-type]


def mesh_status(**changes: object) -> MeshStatus:
    """A mesh of this node alone, with `changes`."""
    status = MeshStatus(
        mesh="c0ffee01",
        name="studio-mesh",
        me=node_status("render1").node,
        revision=1,
        nodes=(node_status("render1", is_me=True, rtt_ms=None),),
        jobs=(),
        events=(),
        cache_bytes=3_200_000_000,
        cache_limit_bytes=20_000_000_000,
    )
    status = replace(status, **changes)  # type: ignore[arg-type]
    return status if "problems" in changes else replace(status, problems=with_problems(status).problems)
