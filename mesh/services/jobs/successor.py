"""Builds the request for a job that replaces another: the same scene and settings, for a build that nodes have now."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from mesh.api.bodies.core import JobPlan, SubmitRequest
from mesh.api.bodies.jobs import ResubmitRequest
from mesh.api.convert import Json, to_json
from mesh.api.terms import JobTerms
from mesh.engines.contract import NoBuild
from mesh.engines.earlier_faults import HasEarlierFaults
from mesh.engines.jpeg2000_options import Jpeg2000Options, group_size
from mesh.engines.movie_options import MovieOptions
from mesh.engines.options import DependsOnFrames, pack, unpack
from mesh.engines.registry import engine
from mesh.errors import MeshError
from mesh.jobs.submission import choose_build, known_builds, picture_for, submitter
from mesh.model.builds import is_same_series, shares_its_frame, why_unmixable
from mesh.model.features import Feature, feature_names
from mesh.model.frames import covers, format_frames, parse_frames
from mesh.model.ids import JobId
from mesh.model.kinds import Kind, kind_of
from mesh.model.manifest import Manifest
from mesh.model.status import MeshStatus
from mesh.model.traits import MAX_PIECES
from mesh.model.words import listed
from mesh.sched.view_types import JobView

(_CORRECTIONS,) = feature_names(Feature.SCENE_CORRECTIONS)


class FramesNotReplaced(MeshError):
    """{name} reads frames {wanted} of {source}, but the job that replaces it has only frames {frames}. Encode the folder
    that has all frames instead."""

    kind = "FramesNotReplaced"


class CannotMix(MeshError):
    """{name} cannot mix builds, because {reason}. The job is unchanged."""

    kind = "CannotMix"


def successor_request(
    plan: JobPlan, terms: JobTerms, request: ResubmitRequest, mesh: MeshStatus
) -> SubmitRequest:
    """Raises BadFrameSet, NoEngine, BadOptions, CannotMix or NoBuild."""
    old = plan.manifest
    frames = tuple(old.frames) if request.frames is None else parse_frames(request.frames)
    renderer = engine(old.engine)
    options = saved = unpack(renderer.options, old.options, old.engine)
    if request.frames is not None and isinstance(renderer, DependsOnFrames):
        options = renderer.for_frames(options, frames)
    # Other options can mean another bake, so a farm without older nodes keeps them as they are.
    has_older_nodes = any(_CORRECTIONS not in node.features for node in mesh.nodes)
    if has_older_nodes and isinstance(renderer, HasEarlierFaults):
        options = renderer.excluding_earlier_nodes(options, [file.path for file in plan.files])
    if request.mix_builds:
        shares = shares_its_frame(old.picture, len(frames))
        if why := why_unmixable(old.engine, old.build, old.traits, shares_frames=shares):
            raise CannotMix(name=old.name, reason=why)
    if request.build or request.mix_builds:
        build = _of_same_series(old, request.build, mesh)
    else:
        build = choose_build(renderer, options, old.needs, mesh)
    terms = replace(terms, mix_builds=old.mix_builds if request.mix_builds is None else request.mix_builds)
    return SubmitRequest(
        name=old.name,
        submitter=request.submitter or submitter(),
        files=plan.all_files,
        entry=old.entry,
        frames=frames,
        picture=old.picture if old.progressive else picture_for(renderer, options, old.picture, build),
        engine=old.engine,
        build=build,
        options=old.options if options == saved else pack(options),
        traits=renderer.traits(options),
        needs=old.needs,
        terms=terms,
        inputs=old.inputs,
    )


def result_options_of(job: Manifest | SubmitRequest) -> dict[str, Json]:
    """Return the engine's part of `JobRecipe.options`. Raises NoEngine and BadOptions."""
    renderer = engine(job.engine)
    options = unpack(renderer.options, job.options, job.engine)
    return dict(to_json(dict(renderer.result_options(options))))


def _of_same_series(old: Manifest, wanted: str, mesh: MeshStatus) -> str:
    """Return `wanted`, or without it the old build if a machine still has that. Raises NoBuild."""
    known = known_builds(old.engine, old.needs, mesh)
    fitting = [build for build in known if build == old.build or is_same_series(old, build)]
    if (wanted or old.build) in fitting:
        return wanted or old.build
    if fitting and not wanted:
        return fitting[0]
    choice = f"The job can use {listed(fitting)}. " if fitting else ""
    hint = f"{choice}For another version, submit the scene again."
    raise NoBuild(engine=old.engine, which=f" {wanted or old.build} for this job", hint=hint)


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
        **old.controls.as_terms(),
        in_order=old.in_order,
        queued_with=old.queued_with,
    )


def reading(request: SubmitRequest, old: Manifest, source: JobView, *, is_whole: bool) -> SubmitRequest:
    """Make the successor of `old` read another job. A movie or package that had its whole shot grows with it.

    Raises FramesNotReplaced.
    """
    assert old.inputs is not None
    frames = source.manifest.frames
    if not covers(frames, old.inputs.frames):
        wanted = format_frames(old.inputs.frames)
        name = old.name.removesuffix(" segments")
        raise FramesNotReplaced(
            name=name, wanted=wanted, source=source.manifest.name, frames=format_frames(frames)
        )
    inputs = replace(old.inputs, job=source.job, picture=source.manifest.picture)
    has_gaps = len(frames) != frames[-1] - frames[0] + 1
    if has_gaps or not is_whole:
        return replace(request, inputs=inputs)
    if kind_of(old) is Kind.PACKAGE:
        inputs = replace(inputs, frames=frames, group=group_size(len(frames)))
        encoding = replace(
            unpack(Jpeg2000Options, request.options, request.engine), count=len(frames), group=inputs.group
        )
        return replace(request, frames=tuple(inputs.units), options=pack(encoding), inputs=inputs)
    inputs = replace(inputs, frames=frames, group=max(inputs.group, -(-len(frames) // MAX_PIECES)))
    options = unpack(MovieOptions, request.options, request.engine)
    options = replace(options, first=frames[0], count=len(frames), segment=inputs.group)
    return replace(request, frames=tuple(inputs.units), options=pack(options), inputs=inputs)


def joining(request: SubmitRequest, segments: JobView) -> SubmitRequest:
    """Make the successor of a movie join other segments."""
    assert request.inputs is not None
    units = segments.manifest.frames
    cut = unpack(MovieOptions, segments.manifest.options, request.engine)
    options = unpack(MovieOptions, request.options, request.engine)
    if options.sound:
        options = replace(options, sound_shift=options.sound_shift + cut.first - options.first)
    return replace(
        request,
        options=pack(replace(options, first=cut.first, count=cut.count, segment=cut.segment)),
        inputs=replace(request.inputs, job=segments.job, frames=units, group=len(units)),
    )
