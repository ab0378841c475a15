"""Builds the request for a job that replaces another: the same scene and settings, for a build that nodes have now."""

from __future__ import annotations

from collections.abc import Iterable

from mesh.api.bodies.core import JobPlan, SubmitRequest
from mesh.api.bodies.jobs import ResubmitRequest
from mesh.api.terms import JobTerms
from mesh.engines.options import unpack
from mesh.engines.registry import engine
from mesh.jobs.submission import choose_build, picture_for, submitter
from mesh.model.frames import parse_frames
from mesh.model.ids import JobId
from mesh.model.status import MeshStatus
from mesh.sched.view_types import JobView


def successor_request(
    plan: JobPlan, terms: JobTerms, request: ResubmitRequest, mesh: MeshStatus
) -> SubmitRequest:
    """Raises BadFrameSet, NoEngine, BadOptions or NoBuild."""
    old = plan.manifest
    frames = tuple(old.frames) if request.frames is None else parse_frames(request.frames)
    renderer = engine(old.engine)
    options = unpack(renderer.options, old.options, old.engine)
    build = choose_build(renderer, options, old.needs, mesh)
    return SubmitRequest(
        name=old.name,
        submitter=request.submitter or submitter(),
        files=plan.all_files,
        entry=old.entry,
        frames=frames,
        picture=old.picture if old.progressive else picture_for(renderer, options, old.picture, build),
        engine=old.engine,
        build=build,
        options=old.options,
        traits=renderer.traits(options),
        needs=old.needs,
        terms=terms,
        inputs=old.inputs,
    )


def current_terms(old: JobView, after: Iterable[JobId]) -> JobTerms:
    """The old job's scheduling terms with its edits applied. The new job is not paused, and has no frame limit."""
    return JobTerms(
        priority=old.priority,
        category=old.category,
        tags=old.tags,
        on=tuple(node.hex() for node in old.on),
        chunk=old.policy.chunk,
        order=old.policy.order,
        after=tuple(job.hex() for job in after),
        site=old.policy.site,
        memory_bytes=old.policy.memory_bytes,
        source=old.source,
        progressive=old.manifest.progressive,
    )
