"""Plans a job that has waited for its files, now that they exist. These functions block."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from mesh.api.bodies.core import PendingRequest, SubmitRequest
from mesh.api.bodies.delivery import DeliveryDetail
from mesh.api.client import ApiClient
from mesh.api.convert import from_json
from mesh.api.errors import NodeGone, NoNode
from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.engines.contract import Needed, Wish
from mesh.engines.options import unpack
from mesh.engines.protocol import Existing
from mesh.engines.registry import engine
from mesh.engines.sandbox.launch import node_environment
from mesh.errors import MeshError
from mesh.jobs.files.extra import find_extra
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.clashes import (
    check_originals,
    check_reads,
    inputs_being_replaced,
    newer_version_notes,
)
from mesh.jobs.planning.movies import plan_movie
from mesh.jobs.planning.packages import with_package
from mesh.jobs.planning.plan import InspectedScene, PlannedJob, scene_notes
from mesh.jobs.planning.submitting import attach_movie, attach_package, draft_recipe
from mesh.jobs.planning.targets import SceneTarget
from mesh.jobs.results.outputs import DEFAULT_FOLDER, parse_output
from mesh.jobs.results.ownership import Owners
from mesh.jobs.results.recipes import Records
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.parts import look_of, with_terms
from mesh.jobs.submission import JobWish, prepare
from mesh.model.frames import parse_frames
from mesh.model.ids import JobId
from mesh.model.status import JobState, JobStatus
from mesh.scenes.pack import SceneNames
from mesh.services.sound_check import check_sound_in_child
from mesh.services.subtitle_check import read_subtitles_in_child


def wish_of(request: PendingRequest, config: NodeConfig) -> JobWish:
    """Raises NoEngine, BadOptions."""
    renderer = engine(request.engine)
    options = unpack(renderer.options, request.options, renderer.name)
    wish = Wish(
        Path(request.scene),
        options,
        request.frames,
        request.size,
        Path(request.folder),
        request.allow_missing,
        config.engines.get(renderer.name, {}),
        volumes=config.paths,
        environment=request.environment,
    )
    return JobWish(
        renderer, wish, request.name, request.terms, request.allow_outside, config.libraries, request.extra
    )


def plan_arrived(
    request: PendingRequest,
    earlier: Sequence[tuple[JobStatus, DeliveryDetail]],
    config: NodeConfig,
    paths: Paths,
    scratch_folder: Callable[[], Path],
) -> PlannedJob:
    """Its output was checked when it was submitted. `earlier` are the jobs that it comes after.

    Raises ReadsOldFrames, ReadsOtherVersion, ReplacesInput, and every error of the scene or its movie.
    """
    spec = (
        with_terms(JobSpec(detach=True), request.terms)
        if request.spec is None
        else from_json(JobSpec, request.spec)
    )
    spec, wish = (
        replace(spec, ticket=request.terms.ticket),
        replace(wish_of(request, config), look=look_of(spec), percent=spec.percent),
    )
    prepared = prepare(wish)
    if destination := prepared.terms.destination:
        destination = replace(destination, beside=prepared.plan.beside)
        prepared = replace(prepared, terms=replace(prepared.terms, destination=destination))
    asked = (
        parse_frames(spec.frames) if spec.frames else request.frames
    )  # --skip-existing may have left some out
    target = SceneTarget(wish.wish.scene)
    scene = InspectedScene(
        spec,
        target,
        wish.engine,
        asked,
        request.terms,
        wish.look,
        Existing.REFUSE,
        None,
        wish,
        prepared,
    )
    owners = Owners(paths.owners, config.paths)
    notes = [*scene_notes(scene), *newer_version_notes(scene, owners)]
    for status, delivery in earlier:
        notes += check_reads(scene, status, delivery, owners)
    for error in inputs_being_replaced(scene, owners, partial(_progressing_jobs, paths)):
        raise error
    pattern = parse_output(spec.output, scene.name, (), len(scene.frames), scene.files)
    if prepared.plan.originals:
        output = destination.output if destination else spec.output or f"{request.folder}/{DEFAULT_FOLDER}"
        check_originals(scene, parse_output(output, scene.name, (), len(scene.frames), scene.files))
    job = PlannedJob(scene, pattern, scene.frames, spec.output, request.terms.destination, notes=tuple(notes))
    caller = node_caller(config, paths, lambda _spec: ApiClient.connect(paths))
    return with_package(plan_movie(job, caller, scratch_folder), caller)


def node_caller(
    config: NodeConfig, paths: Paths, connect: Callable[[JobSpec], AbstractContextManager[ApiClient]]
) -> Caller:
    """The node reads sound and subtitles in child processes."""
    environment = node_environment(paths, config.engines)
    return Caller(
        paths,
        connect,
        check_sound=partial(check_sound_in_child, environment),
        read_subtitles=partial(read_subtitles_in_child, environment),
    )


def _progressing_jobs(paths: Paths) -> list[JobStatus]:
    """Their files can stay unchanged for minutes between two frames. Other jobs may never continue, so nothing waits for them."""
    with ApiClient.connect(paths) as client:
        return [job for job in client.jobs() if job.state in (JobState.RUNNING, JobState.DONE)]


def with_recipe(request: SubmitRequest, planned: PlannedJob, paths: Paths) -> SubmitRequest:
    return replace(request, terms=replace(request.terms, recipe=draft_recipe(planned, Records.of(paths))))


def attach_parts(paths: Paths, job: JobId, planned: PlannedJob) -> list[str]:
    """Submit the job's package and movie, and return a note for each that is refused."""
    notes: list[str] = []

    @contextmanager
    def noting(part: str) -> Iterator[None]:
        try:
            yield
        except (NodeGone, NoNode):  # it is starting or stopping, so this is tried again
            raise
        except MeshError as error:
            notes.append(f"its {part} is not made. {error}")

    with ApiClient.connect(paths) as client:
        if planned.package is not None:
            with noting("package"):
                attach_package(client, job.hex(), planned)
        for index in range(len(planned.movies)):
            with noting("movie"):
                attach_movie(client, job.hex(), planned, index)
    return notes


def scene_names(job: JobWish) -> SceneNames:
    """What its scene asks for. Raises what the engine finds wrong."""
    files = job.engine.plan(job.wish).files
    with suppress(MeshError):  # planning reports a pattern that matches nothing yet
        files += tuple(Needed(str(file), file, least=0) for file in find_extra(job.extra, job.wish))
    return SceneNames({file.name: file.local for file in files}, {file.name: file.least for file in files})
