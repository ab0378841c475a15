"""Inspects each scene and checks its output. Nothing is uploaded or submitted here."""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import click

from mesh.api.bodies.core import CheckRequest
from mesh.api.errors import NoNode
from mesh.cli.options.engine import chosen_engine, chosen_scenes, is_specified, read_options
from mesh.cli.options.look import check_look
from mesh.cli.shared.common import connect, telling
from mesh.cli.shared.solo import is_farm_member
from mesh.cli.submitting.flags import SubmitFlags
from mesh.cli.submitting.movie import plan_movie
from mesh.cli.submitting.orders import JobOrder, LateOrder, ReadyOrder
from mesh.cli.submitting.repository import check_out
from mesh.cli.submitting.scene_movie import plan_scene_movie
from mesh.cli.submitting.targets import SceneTarget, scene_targets
from mesh.cli.submitting.words import is_archive
from mesh.config.load import load_config
from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.engines.contract import Wish
from mesh.engines.support.job_names import scene_job_name
from mesh.errors import ExitCode, MeshError, Mistakes
from mesh.jobs.kinds.movie.wish import BadMovie, MovieWish
from mesh.jobs.progressive import with_default_total
from mesh.jobs.results.destination import check_within
from mesh.jobs.results.outputs import OutputPattern, check_room, frames_to_write, parse_output, work_folder
from mesh.jobs.submission import JobWish, engine_of, find_build, job_name, prepare
from mesh.migration.formats import check_formats


class NoNodeToDetach(MeshError):
    """{flag} leaves the job to the mesh, but no node is running on this machine. Start one with `mesh join`."""

    exit_code = ExitCode.NO_MESH


class FramesUnknown(MeshError):
    """The frame range of {scene} is unknown until the file exists. With --wait-for-files, specify the frames with --frames."""

    exit_code = ExitCode.USAGE


class NoSceneOutput(MeshError):
    """{file} has no output path of its own, so --scene-output cannot be used. Choose a place with -o."""

    exit_code = ExitCode.USAGE


class MixedEngines(MeshError):
    """{file} needs the renderer {engine}, but the options of this command are those of {other}. Submit it with a separate command."""

    exit_code = ExitCode.USAGE


class SameFileNames(MeshError):
    """{first} and {second} would both write {pattern}. Give -o a folder, in which frames are named after their job, or submit
    the scenes one by one with different folders."""

    exit_code = ExitCode.USAGE


@dataclass(frozen=True, slots=True, eq=False)
class PlannedJob:
    """A scene that is ready to be submitted, and where its frames go."""

    order: JobOrder
    flags: SubmitFlags
    pattern: OutputPattern
    frames: tuple[int, ...]
    """The frames to render. With --skip-existing, those that are already on disk are left out."""
    output: str | None
    """The user's -o, or the scene's own output path."""
    movie: MovieWish | None = None
    after: tuple[PlannedJob, ...] = ()
    """The jobs of the same command that it waits for."""


def plan_jobs(files: Sequence[Path], flags: SubmitFlags, mistakes: Mistakes) -> list[PlannedJob]:
    """Check everything about all scenes, and add each error to `mistakes`. The result is valid only if there are none."""
    if flags.snapshot:
        with mistakes:
            _check_snapshot(files, flags)
    if flags.checks_out:
        with mistakes:
            files, flags = check_out(files, flags)
        if flags.checkout is None:
            return []
    scenes = chosen_scenes(chosen_engine(click.get_current_context()), flags.given)
    planned = [_plan_job(target, flags, mistakes) for target in scene_targets(files, scenes, flags.name)]
    return [job for job in planned if job is not None]


def _check_snapshot(files: Sequence[Path], flags: SubmitFlags) -> None:
    renderer = chosen_engine(click.get_current_context())
    if not renderer.takes_snapshots:
        raise click.UsageError(f"The renderer {renderer.name} does not support --snapshot.")
    if len(files) > 1 or flags.wait_for_files or flags.checks_out:
        raise click.UsageError(
            "--snapshot needs a single SCENE, and cannot be used with --wait-for-files or a checkout."
        )


def check_together(jobs: Sequence[PlannedJob], mistakes: Mistakes) -> None:
    """Add an error to `mistakes` if several of the jobs would write the same file."""
    with mistakes:
        _check_names_differ(jobs)
    movies = [job.movie.output for job in jobs if job.movie is not None]
    if len(set(movies)) < len(movies):
        mistakes.add(BadMovie(file=movies[0], reason="several jobs would write it. Submit them one by one"))


def _check_names_differ(jobs: Sequence[PlannedJob]) -> None:
    """Raises SameFileNames if two jobs would write the same file. Case is ignored, as some file systems do."""
    writers: dict[str, list[PlannedJob]] = {}
    for job in jobs:
        for pattern in (job.pattern, *map(job.pattern.beside, job.order.beside)):
            others = writers.setdefault(os.path.abspath(pattern.folder / pattern.stem).casefold(), [])
            for other in others:
                if other is not job and not set(job.order.frames).isdisjoint(other.order.frames):
                    raise SameFileNames(first=other.order.name, second=job.order.name, pattern=pattern)
            others.append(job)


def _plan_job(target: SceneTarget, flags: SubmitFlags, mistakes: Mistakes) -> PlannedJob | None:
    job: JobWish | None = None
    order: JobOrder | None = None
    planned: PlannedJob | None = None
    with mistakes:
        if is_archive(target.file, flags.engine):
            from mesh.cli.submitting.archived import prepare_archived

            order = ReadyOrder(prepare_archived(target, flags))
        else:
            job = _request(target, flags)
            order = _order(job, flags)
    with mistakes:
        check_look(flags.look, () if order is None else order.files)
    with mistakes:
        if order is not None or not flags.scene_output:
            output = (
                _scene_output(target, order) if order is not None and flags.scene_output else flags.output
            )
            pattern, frames = _output(target, order, flags, output)
            if order is not None:
                movie = plan_movie(order, frames, flags)
                if flags.given.get("movie_file") is None:
                    movie = plan_scene_movie(order, frames, flags, pattern.folder)
                if movie is not None:
                    movie = replace(movie, within=str(flags.confined_to or ""))
                planned = PlannedJob(order, flags, pattern, frames, output, movie)
    with mistakes:
        _ask_node(job, order, flags)
    return planned


def _request(target: SceneTarget, flags: SubmitFlags) -> JobWish:
    scene, name = target.file, target.name
    renderer = chosen_engine(click.get_current_context())
    # Scripts written for 0.1.0 expect a single --scene to write frames with the name of the file.
    by_scene = flags.deliver or flags.scene_output or len(set(chosen_scenes(renderer, flags.given))) > 1
    if not flags.engine and (own := engine_of(scene)).name != renderer.name:
        raise MixedEngines(file=scene, engine=own.name, other=renderer.name)
    if flags.wait_for_files and by_scene and target.scene and not name:
        # The file cannot be asked yet whether it has other scenes.
        name = scene_job_name(scene.stem, target.scene)
    config = load_config(Paths.locate().config_file)
    options = read_options(renderer, flags.given, target.scene)
    has_samples = is_specified(click.get_current_context(), "samples")
    wish = Wish(
        scene,
        with_default_total(options, flags.terms.progressive, has_samples=has_samples),
        flags.frames,
        flags.resolution,
        flags.folder,
        flags.allow_missing,
        config.engines.get(renderer.name, {}),
        name_after_scene=by_scene,
        volumes=config.paths,
        snapshot=flags.snapshot,
    )
    terms, libraries = flags.terms, config.libraries
    if checkout := flags.checkout:
        path = scene.relative_to(checkout.root).as_posix()
        terms, libraries = (
            replace(terms, source=replace(checkout.source, path=path)),
            (*libraries, str(checkout.root)),
        )
    return JobWish(
        renderer,
        wish,
        name,
        terms,
        flags.allow_outside,
        libraries,
        flags.extra,
        flags.readable,
        look=flags.look,
    )


def _order(job: JobWish, flags: SubmitFlags) -> JobOrder:
    scene = job.wish.scene
    if not flags.wait_for_files:
        with telling(f"Scanning {scene.name}."):
            prepared = prepare(job)
        if flags.snapshot:
            entry = replace(prepared.files[0], local=flags.snapshot, size=flags.snapshot.stat().st_size)
            prepared = replace(prepared, files=(entry, *prepared.files[1:]))
        # The node must not add files from a working copy by itself, because that may hold another revision by then.
        return ReadyOrder(replace(prepared, source=None) if flags.checkout else prepared)
    if flags.frames is None and job.engine.knows_frames:
        raise FramesUnknown(scene=scene.name)
    job_name(job)
    return LateOrder(job)


def _scene_output(target: SceneTarget, order: JobOrder) -> str:
    if not order.output:
        raise NoSceneOutput(file=target.file.name)
    return order.output


def _output(
    target: SceneTarget, order: JobOrder | None, flags: SubmitFlags, output: str | None
) -> tuple[OutputPattern, tuple[int, ...]]:
    """The names of the files, and the frames to render. `order` is None if the scene could not be inspected."""
    frames = flags.frames or (1,) if order is None else order.frames
    files = () if order is None else order.files
    name = target.name or target.file.stem if order is None else order.name
    pattern = parse_output(output, name, flags.formats, len(frames), files)
    if flags.confined_to:
        check_within(pattern.folder, flags.confined_to)
    if flags.deliver or not flags.detach:
        frames = frames_to_write(pattern, frames, flags.existing, () if order is None else order.beside)
        with work_folder(pattern) as work:
            check_room(work.parent, 0 if order is None else order.frame_bytes)
    return pattern, frames


def _ask_node(job: JobWish | None, order: JobOrder | None, flags: SubmitFlags) -> None:
    """Have the node check the request against the nodes and jobs that it knows. If no node is running, the check happens
    when one has started. Raises every validation error together, NewerFormat or NoNodeToDetach."""
    # A job that waits for files may depend on jobs that are still waiting for their own.
    terms = replace(flags.terms, after=()) if flags.wait_for_files else flags.terms
    try:
        with connect() if flags.detach else Client.connect(Paths.locate()) as client:
            client.check(CheckRequest(terms))
            with telling("Waiting for nodes to detect their renderers."):
                if isinstance(order, ReadyOrder):
                    plan = order.prepared.plan
                    find_build(order.prepared.engine, plan.options, plan.needs, client)
                elif order is None and job and (options := job.engine.glance(job.wish)) is not None:
                    find_build(job.engine, options, (), client)
    except NoNode as error:
        check_formats(Paths.locate().home)
        if flags.detach and (flags.wait_for_files or not is_farm_member(Paths.locate())):
            raise NoNodeToDetach(flag=flags.detach_flag) from error
