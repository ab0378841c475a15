"""Inspects one scene and checks its output. Nothing is uploaded or submitted here."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

import click

from mesh.cli.common import connect, telling
from mesh.cli.engine_options import chosen_engine, read_options
from mesh.cli.look import check_look
from mesh.cli.orders import JobOrder, LateOrder, ReadyOrder
from mesh.cli.submitting.flags import SubmitFlags
from mesh.config.load import load_config
from mesh.config.paths import Paths
from mesh.control.bodies import CheckRequest
from mesh.control.client import Client
from mesh.control.errors import NoNode
from mesh.control.outputs import OutputPattern, check_room, frames_to_write, parse_output, work_folder
from mesh.control.submission import JobWish, engine_of, find_build, job_name, prepare
from mesh.engines.contract import Wish
from mesh.errors import ExitCode, MeshError, Mistakes


class NoNodeToDetach(MeshError):
    """--detach leaves the job to the mesh, but no node is running on this machine. Start one with `mesh join`."""

    exit_code = ExitCode.NO_MESH


class FramesUnknown(MeshError):
    """The frame range of {scene} is unknown until the file exists. With --wait-for-files, specify the frames with --frames."""

    exit_code = ExitCode.USAGE


@dataclass(frozen=True, slots=True)
class PlannedJob:
    """A scene that is ready to be submitted, and where its frames go."""

    order: JobOrder
    pattern: OutputPattern
    frames: tuple[int, ...]
    """The frames to render. With --skip-existing, those that are already on disk are left out."""


def plan_job(scene: Path, flags: SubmitFlags, mistakes: Mistakes) -> PlannedJob | None:
    """Check everything about one scene, and add each error to `mistakes`. The result is valid only if there are none."""
    job: JobWish | None = None
    order: JobOrder | None = None
    planned: PlannedJob | None = None
    with mistakes:
        job = _request(scene, flags)
        order = _order(job, flags)
    with mistakes:
        check_look(flags.look, () if order is None else order.files)
    with mistakes:
        pattern, frames = _output(scene, order, flags)
        planned = None if order is None else PlannedJob(order, pattern, frames)
    with mistakes:
        _ask_node(job, order, flags)
    return planned


def _request(scene: Path, flags: SubmitFlags) -> JobWish:
    renderer = chosen_engine(click.get_current_context()) if flags.engine else engine_of(scene)
    config = load_config(Paths.locate().config_file)
    wish = Wish(
        scene,
        read_options(renderer, dict(flags.given)),
        flags.frames,
        flags.resolution,
        Path.cwd(),
        flags.allow_missing,
        config.engines.get(renderer.name, {}),
    )
    return JobWish(renderer, wish, flags.name, flags.terms, flags.allow_outside, config.libraries)


def _order(job: JobWish, flags: SubmitFlags) -> JobOrder:
    scene = job.wish.scene
    if not flags.wait_for_files:
        with telling(f"Scanning {scene.name}."):
            return ReadyOrder(prepare(job))
    if flags.frames is None and job.engine.knows_frames:
        raise FramesUnknown(scene=scene.name)
    job_name(job)
    return LateOrder(job)


def _output(scene: Path, order: JobOrder | None, flags: SubmitFlags) -> tuple[OutputPattern, tuple[int, ...]]:
    """The names of the files, and the frames to render. `order` is None if the scene could not be inspected."""
    frames = flags.frames or (1,) if order is None else order.frames
    files = () if order is None else order.files
    pattern = parse_output(flags.output, flags.name or scene.stem, flags.formats, len(frames), files)
    if not flags.detach:
        frames = frames_to_write(pattern, frames, flags.existing, () if order is None else order.beside)
        with work_folder(pattern) as work:
            check_room(work.parent, 0 if order is None else order.frame_bytes)
    return pattern, frames


def _ask_node(job: JobWish | None, order: JobOrder | None, flags: SubmitFlags) -> None:
    """Have the node check the request against the nodes and jobs that it knows. If no node is running, the check happens
    when one has started. Raises every validation error together, or NoNodeToDetach."""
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
        if flags.detach:
            raise NoNodeToDetach() from error
