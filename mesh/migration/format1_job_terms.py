"""Converts the manifest, policy and edits of a format 1 job. Every node computes the same result.

Signatures of format 1 do not cover the new id. The converted job and its edits are therefore marked `UNSIGNED` until
their authors sign them again (`mesh/sched/recovery/imports.py`).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import fields
from typing import Any

from mesh.engines.options import pack
from mesh.lazy.dataclasses import dataclass
from mesh.migration import format1_job_records as old
from mesh.migration.format1_blocks import planes_of
from mesh.migration.format1_job_ids import series_for
from mesh.model.bounds import cut_to_bytes
from mesh.model.frames import MAX_FRAMES
from mesh.model.ids import JobId
from mesh.model.manifest import Manifest
from mesh.model.policy import MOST_JOBS, MOST_NODES, MOST_PRIORITY, MOST_TAGS, FrameOrder, JobPolicy
from mesh.model.tolerance import EXACT, Tolerance
from mesh.model.traits import Picture, Traits
from mesh.sched.recovery.imports import COUNTER_STEP
from mesh.wire.jobs import UNSIGNED, Edit, EditName

_DROPPED = ("keepers", "retry")
"""Keepers are appointed again. A retry has no effect left, because the failures that it forgave are not migrated."""


# The options of the three engines in format 2. They are frozen here, so that every later release computes the same job id.


@dataclass(frozen=True, slots=True)
class _BuiltinOptions:
    samples: int
    camera: str
    environment: str
    environment_rotation: float
    environment_strength: float
    turntable: bool
    scene: str
    clip: str
    variant: str
    fps: float
    seed: int
    max_depth: int
    layers: tuple[str, ...]
    noise: float
    clamp: float
    f_stop: float
    focus: float
    shutter: float
    motion_steps: int
    without: tuple[str, ...]
    turn: int


@dataclass(frozen=True, slots=True)
class _RoundingOptions:
    samples: int
    seed: int


@dataclass(frozen=True, slots=True)
class _SleepOptions:
    milliseconds: int
    seed: int
    last_step: int = 0


def convert_manifest(job: old.Job) -> Manifest:
    was = job.record.manifest
    settings = was.settings
    size = settings.width, settings.height, settings.bucket
    picture = Picture(*size, planes_of(settings.layers))
    options: object
    if was.engine == "builtin":
        options, tolerance = _builtin_options(settings), EXACT
    elif was.engine == "rounding":
        options, tolerance = _RoundingOptions(settings.samples, settings.seed), Tolerance(2e-6, 0.015, 1e-7)
    else:
        options, tolerance = _SleepOptions(settings.samples, settings.seed), None
        picture = Picture(*size, files=("*.0.txt",))
    return Manifest(
        name=was.name,
        submitter=was.submitter,
        submitted_ms=was.submitted_ms,
        scene_root=was.scene_root,
        entry=was.entry,
        frames=was.frames,
        picture=picture,
        engine=was.engine,
        build=was.engine_build,
        options=pack(options),
        traits=Traits(tolerance, settings.samples, series=series_for(job.id)),
    )


def _builtin_options(settings: old.Settings) -> _BuiltinOptions:
    changed = {"turntable": settings.turntable > 0, "without": (), "turn": settings.turntable}
    names = (one.name for one in fields(_BuiltinOptions) if one.name not in changed)
    values: dict[str, Any] = {name: getattr(settings, name) for name in names} | changed
    return _BuiltinOptions(**values)


def convert_policy(policy: old.Policy, new_ids: Mapping[JobId, JobId]) -> JobPolicy:
    """Format 1 had fewer bounds, so values are cut to today's. `new_ids` maps old job ids to new ones."""
    return JobPolicy(
        priority=_priority(policy.priority),
        category=cut_to_bytes(policy.category, 256),
        tags=tuple(cut_to_bytes(tag, 128) for tag in policy.tags[:MOST_TAGS]),
        on=policy.on[:MOST_NODES],
        chunk=min(policy.chunk, MAX_FRAMES),
        order=FrameOrder(policy.order),
        after=tuple(new_ids[job] for job in policy.after if job in new_ids)[:MOST_JOBS],
        paused=policy.paused,
        memory_bytes=min(policy.memory_bytes, 1 << 56),
    )


def convert_edits(job: old.Job, new_ids: Mapping[JobId, JobId]) -> Iterator[Edit]:
    """Format 1 did not record when an edit was made, so edits are dated at the submission and keep their order."""
    in_hex = {before.hex(): now.hex() for before, now in new_ids.items()}
    for edit in job.edits:
        if edit.name in _DROPPED:
            continue
        name, number, words = EditName(edit.name), edit.number, edit.words
        if name is EditName.PRIORITY:
            number = _priority(number)
        elif name is EditName.TAGS:
            words = words[:MOST_TAGS]
        elif name is EditName.AFTER:
            words = tuple(in_hex[word] for word in words if word in in_hex)
        counter = job.record.manifest.submitted_ms + COUNTER_STEP * edit.counter
        yield Edit(name, edit.subject, counter, edit.author, number, words, edit.nodes, UNSIGNED)


def _priority(number: int) -> int:
    return max(1, min(number, MOST_PRIORITY))
