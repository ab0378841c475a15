"""The submit command."""

from __future__ import annotations

import inspect
import re
import sys
from collections.abc import Callable
from copy import copy
from dataclasses import replace
from pathlib import Path
from typing import Any, ClassVar

import click

from mesh.cli.collect import existing_policy, nothing_to_write, output_options
from mesh.cli.common import Sectioned, connect, telling
from mesh.cli.completers import complete_engines
from mesh.cli.engine_options import choose_engine, chosen_engine, options_of, read_options
from mesh.cli.look import check_look, read_look
from mesh.cli.misuse import slips
from mesh.cli.orders import JobOrder, LateOrder, ReadyOrder
from mesh.cli.printed import collect_command
from mesh.cli.solo import any_node, for_commands
from mesh.cli.terms import read_terms, terms_options
from mesh.config.load import load_config
from mesh.config.paths import Paths
from mesh.control.bodies import CheckRequest, SubmitReceipt
from mesh.control.client import Client
from mesh.control.errors import NoNode
from mesh.control.outputs import (
    Format,
    OutputPattern,
    check_room,
    frames_to_write,
    parse_output,
    work_folder,
)
from mesh.control.submission import JobWish, engine_of, find_build, job_name, prepare
from mesh.engines.contract import Wish
from mesh.engines.protocol import Existing
from mesh.engines.registry import engines
from mesh.errors import ExitCode, MeshError
from mesh.model.frames import parse_frames
from mesh.model.ids import short
from mesh.model.look import Look

_SENDING = "Storing the scene on this machine's node."


class NoNodeToDetach(MeshError):
    """--detach leaves the job to the mesh, but no node is running on this machine. Start one with `mesh join`."""

    exit_code = ExitCode.NO_MESH


class FramesUnknown(MeshError):
    """The frame range of {scene} is unknown until the file exists. With --wait-for-files, specify the frames with --frames."""

    exit_code = ExitCode.USAGE


class NothingSubmitted(MeshError):
    """Interrupted: nothing was submitted."""

    exit_code = ExitCode.INTERRUPTED


class PerhapsSubmitted(MeshError):
    """Interrupted while submitting. Run `mesh jobs` to see whether the job was created."""

    exit_code = ExitCode.INTERRUPTED


_SUBMITS = "mesh.submits"
"""A key that is set in the command's context once the job may exist."""


class Resolution(click.ParamType[tuple[int, int]]):
    """`960x540`."""

    name = "WxH"

    def convert(
        self, value: Any, param: click.Parameter | None, ctx: click.Context | None
    ) -> tuple[int, int]:
        if isinstance(value, tuple):
            return value
        match = re.fullmatch(r"(\d{1,5})[xX×](\d{1,5})", value.strip())
        if match is None or not all(1 <= int(side) <= 16384 for side in match.groups()):
            self.fail(
                f"{value!r} is not a resolution such as 960x540, with each side from 1 to 16384", param, ctx
            )
        return int(match[1]), int(match[2])


_OF_PIXELS = ("formats", "view", "exposure", "denoise", "ocio", "display", "exr_bits")
"""Options that cannot affect files the renderer writes itself. They are refused unless the engine has one of that name."""


def _hidden(param: click.Parameter, taken: set[str]) -> click.Parameter:
    hidden = copy(param)
    assert isinstance(hidden, click.Option)
    hidden.hidden = True
    hidden.opts = [flag for flag in param.opts if flag not in taken]
    return hidden


class _Submit(Sectioned):
    """The submit command, extended with the options of the engine that renders the scene."""

    sections: ClassVar[dict[str, str]] = {
        "frames": "What to render",
        "name": "Job",
        "priority": "Scheduling",
        "output": "Output",
        "overwrite": "Existing files and scripting",
    }

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        try:
            choose_engine(ctx, args)
            return super().parse_args(ctx, args)
        except KeyboardInterrupt:
            raise NothingSubmitted() from None

    def invoke(self, ctx: click.Context) -> Any:
        """After Ctrl-C, report whether a job was submitted. Once a job is being followed, `follow` handles Ctrl-C."""
        try:
            return super().invoke(ctx)
        except KeyboardInterrupt:
            if sys.stderr.isatty():
                click.echo(err=True)  # start a new line after the ^C
            raise (PerhapsSubmitted if _SUBMITS in ctx.meta else NothingSubmitted)() from None

    def get_params(self, ctx: click.Context) -> list[click.Parameter]:
        params = super().get_params(ctx)
        renderer = chosen_engine(ctx)
        own = list(options_of(renderer))
        if renderer.writes_files:
            taken = {flag for param in own for flag in param.opts}
            params = [_hidden(param, taken) if param.name in _OF_PIXELS else param for param in params]
        place = next(index for index, param in enumerate(params) if param.name == "name")
        return [*params[:place], *own, *params[place:]]

    def format_help_text(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        renderer = chosen_engine(ctx)
        kinds = [f"{kind} ({', '.join(one.endings)})" for one in engines() if (kind := one.scenes)]
        examples = "\n  ".join(f"mesh submit {example}" for example in renderer.examples)
        formatter.write_paragraph()
        with formatter.indentation():
            text = inspect.cleandoc(self.help or "").format(kinds=" or ".join(kinds), examples=examples)
            formatter.write_text(text)

    def section_of(self, parameter: click.Parameter) -> str:
        return getattr(parameter, "section", "") or super().section_of(parameter)


@click.command(cls=_Submit, checks=True)
@click.argument("scene", type=click.Path(path_type=Path))
@click.option(
    "--frames",
    metavar="SET",
    help="The frames to render, such as 1-240, 1-240x2 (every second frame) or 1,5,10-20. Default: the scene's range, or 1.",
)
@click.option(
    "--resolution",
    type=Resolution(),
    help="Width and height in pixels. Default: the scene's resolution, or 960x540.",
)
@click.option(
    "--engine",
    metavar="NAME",
    shell_complete=complete_engines,
    help="The renderer to use. `mesh submit --engine NAME --help` lists its options. Default: chosen by the file extension of SCENE.",
)
@click.option(
    "--name", default="", metavar="NAME", help="The name of the job. Default: the scene file's name."
)
@click.option(
    "--wait-for-files",
    is_flag=True,
    help="Start the job once SCENE and all files that it refers to exist and have stopped changing.",
)
@click.option(
    "--allow-missing",
    is_flag=True,
    help="Render even if textures or other files are missing or damaged.",
)
@click.option(
    "--allow-outside",
    is_flag=True,
    help="Also upload files outside the project folder that SCENE refers or links to.",
)
@click.option(
    "--detach",
    is_flag=True,
    help="Submit the job and exit. The frames stay in the mesh until you run `mesh collect`.",
)
@terms_options
@output_options
def submit(
    scene: Path,
    frames: str | None,
    resolution: tuple[int, int] | None,
    engine: str | None,
    name: str,
    wait_for_files: bool,
    allow_missing: bool,
    allow_outside: bool,
    detach: bool,
    output: str | None,
    formats: tuple[Format, ...],
    overwrite: bool,
    skip_existing: bool,
    as_json: bool,
    **options: Any,
) -> None:
    """Render a scene on the mesh and save the frames here.

    SCENE is a file of type {kinds}. The files that it refers to are uploaded with it. Frames are written as they finish.
    Ctrl-C asks whether to detach from the job or cancel it. If no node is running on this machine, the command starts a
    temporary one, so it works without any setup.

    Each renderer has its own options. To list them, name a scene: `mesh submit shot.blend --help`.

    With --wait-for-files, you can submit a job before its scene exists. The node on this machine watches for the missing
    files, even after this command exits, and starts the job when they are complete. On this machine, `mesh jobs` shows what
    the job is waiting for, and `mesh cancel` cancels it.

    \b
    Examples:
      {examples}
    """
    mistakes = slips()
    chosen: tuple[int, ...] | None = None
    with mistakes:
        chosen = None if frames is None else parse_frames(frames)
    terms = read_terms(options)
    order: JobOrder | None = None
    job: JobWish | None = None
    with mistakes:
        renderer = chosen_engine(click.get_current_context()) if engine else engine_of(scene)
        config = load_config(Paths.locate().config_file)
        wish = Wish(
            scene,
            read_options(renderer, options),
            chosen,
            resolution,
            Path.cwd(),
            allow_missing,
            config.engines.get(renderer.name, {}),
        )
        job = JobWish(renderer, wish, name, terms, allow_outside, config.libraries)
        if wait_for_files:
            if chosen is None and renderer.knows_frames:
                raise FramesUnknown(scene=scene.name)
            job_name(job)
            order = LateOrder(job)
        else:
            with telling(f"Scanning {scene.name}."):
                order = ReadyOrder(prepare(job))
    look = Look()
    with mistakes:
        look = read_look(options)
        check_look(look, () if order is None else order.files)
    wanted = chosen or (1,) if order is None else order.frames
    pattern = OutputPattern(Path(), "", ())
    policy = Existing.SKIP
    with mistakes:
        policy = existing_policy(overwrite, skip_existing)
        pattern = parse_output(
            output, name or scene.stem, formats, len(wanted), () if order is None else order.files
        )
        if not detach:
            wanted = frames_to_write(pattern, wanted, policy, () if order is None else order.beside)
            with work_folder(pattern) as work:
                check_room(work.parent, 0 if order is None else order.frame_bytes)
    with mistakes:
        # A job that waits for files may depend on jobs that are still waiting for their own.
        terms = replace(terms, after=()) if wait_for_files else terms
        _ask_node(CheckRequest(terms), job, order, detach)
    mistakes.tell()
    assert order is not None, "there would be a mistake"
    for warning in order.warnings:
        click.echo(f"Note: {warning}", err=True)
    if detach:
        sys.exit(_detached(order, lambda job: collect_command(job, output, formats, look, policy), as_json))
    if not wanted:
        nothing_to_write(None, pattern, as_json)
        return
    sys.exit(_watched(order, wanted, pattern, output, formats, look, policy, as_json))


def _ask_node(request: CheckRequest, job: JobWish | None, order: JobOrder | None, detach: bool) -> None:
    """Have the node check the request against the nodes and jobs that it knows. If no node is running, the check happens
    when one has started. Raises every validation error together, or NoNodeToDetach."""
    try:
        with connect() if detach else Client.connect(Paths.locate()) as client:
            client.check(request)
            with telling("Waiting for nodes to detect their renderers."):
                if isinstance(order, ReadyOrder):
                    plan = order.prepared.plan
                    find_build(order.prepared.engine, plan.options, plan.needs, client)
                elif order is None and job and (options := job.engine.glance(job.wish)) is not None:
                    find_build(job.engine, options, (), client)
    except NoNode as error:
        if detach:
            raise NoNodeToDetach() from error


def _send(order: JobOrder, client: Client) -> SubmitReceipt:
    meta = click.get_current_context().meta
    warnings: list[str] = []
    with telling(_SENDING):
        receipt = order.send(client, lambda: meta.update({_SUBMITS: True}), warnings.append)
    for warning in warnings:
        click.echo(f"Note: {warning}", err=True)
    return receipt


def _detached(order: JobOrder, command: Callable[[str], str], as_json: bool) -> ExitCode:
    """Submit the job, print the `command` that collects its frames, and return without waiting."""
    from mesh.cli.reports import JsonReport

    try:
        client = connect()
    except NoNode as error:
        raise NoNodeToDetach() from error
    with client:
        receipt = _send(order, client)
        waiting = client.job(receipt.job.hex()).status.waiting
    name = short(receipt.job)
    if as_json:
        JsonReport().submitted(receipt.job, receipt.durable_on, name=order.name, waiting=waiting)
        return ExitCode.DONE
    if waiting:
        click.echo(f"Note: {waiting}.", err=True)
    safe = f", also stored on {' and '.join(receipt.durable_on)}" if receipt.durable_on else ""
    ends = (
        "The temporary node stops with the last command that uses it; resume the job then with `mesh join`. "
        if for_commands()
        else ""
    )
    click.echo(f"{order.name} is submitted as {name}{safe}. {ends}Fetch its frames with: {command(name)}")
    return ExitCode.DONE


def _watched(
    order: JobOrder,
    wanted: tuple[int, ...],
    pattern: OutputPattern,
    output: str | None,
    formats: tuple[Format, ...],
    look: Look,
    existing: Existing,
    as_json: bool,
) -> ExitCode:
    """Submit the `wanted` frames and wait until they are written."""
    from mesh.cli.follow import Following, follow
    from mesh.cli.reports import choose_report

    with any_node(Paths.locate()) as (client, own):
        receipt = _send(order.only(wanted), client)
        report = choose_report(as_json, str(pattern), len(wanted))
        job = receipt.job.hex()
        return follow(
            Following(
                client, job, wanted, pattern, report, output, formats, look, receipt, own, existing=existing
            )
        )
