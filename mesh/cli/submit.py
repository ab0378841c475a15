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
from mesh.cli.engine_options import choose_engine, chosen_engine, options_of, read_options
from mesh.cli.look import check_look, read_look
from mesh.cli.misuse import slips
from mesh.cli.orders import LateOrder, Order, ReadyOrder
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
    """With --detach a job is left to the mesh, but no node runs on this machine; start one with `mesh join`."""

    exit_code = ExitCode.NO_MESH


class FramesUnknown(MeshError):
    """Nobody knows which frames {scene} has before it is there. Where --wait-for-files is given, name them with --frames."""

    exit_code = ExitCode.USAGE


class NothingSubmitted(MeshError):
    """Interrupted: nothing was submitted."""

    exit_code = ExitCode.INTERRUPTED


class PerhapsSubmitted(MeshError):
    """Interrupted in the moment of submitting: `mesh jobs` tells whether there is a job."""

    exit_code = ExitCode.INTERRUPTED


_SUBMITS = "mesh.submits"
"""In the command's context, once there may be a job."""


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
            self.fail(f"{value!r} is not like 960x540, with sides from 1 to 16384", param, ctx)
        return int(match[1]), int(match[2])


_OF_PIXELS = ("formats", "view", "exposure", "denoise", "ocio", "display", "exr_bits")
"""Options that do nothing to files which the renderer has finished: they are refused there, unless it has its own of that name."""


def _hidden(param: click.Parameter, taken: set[str]) -> click.Parameter:
    hidden = copy(param)
    assert isinstance(hidden, click.Option)
    hidden.hidden = True
    hidden.opts = [flag for flag in param.opts if flag not in taken]
    return hidden


class _Submit(Sectioned):
    """Has the options of the engine that renders the scene."""

    sections: ClassVar[dict[str, str]] = {
        "frames": "What is rendered",
        "name": "The job",
        "priority": "Who renders it, and when",
        "output": "How files are written",
        "overwrite": "Files that are there, and scripts",
    }

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        try:
            choose_engine(ctx, args)
            return super().parse_args(ctx, args)
        except KeyboardInterrupt:
            raise NothingSubmitted() from None

    def invoke(self, ctx: click.Context) -> Any:
        """Says after Ctrl-C how things stand. Where there is a job to follow, `follow` asks what is to become of it."""
        try:
            return super().invoke(ctx)
        except KeyboardInterrupt:
            if sys.stderr.isatty():
                click.echo(err=True)  # not beside the ^C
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
    "--frames", metavar="SET", help="Frames: 1-240, 1-240x2 or 1,5,10-20. Default: the scene's own, or 1."
)
@click.option(
    "--resolution",
    type=Resolution(),
    help="Width and height in pixels. Default: the scene's own, or 960x540.",
)
@click.option(
    "--engine",
    metavar="NAME",
    help="Renderer; its options are listed with `mesh submit --engine NAME --help`. Default: by the ending of SCENE.",
)
@click.option(
    "--name", default="", metavar="NAME", help="What to call the job. Default: the scene file's name."
)
@click.option(
    "--wait-for-files",
    is_flag=True,
    help="Start by itself once SCENE and all it refers to are there, and nothing of it changes any more.",
)
@click.option(
    "--allow-missing",
    is_flag=True,
    help="Go on without textures and other files that are missing or damaged.",
)
@click.option(
    "--allow-outside", is_flag=True, help="Send along what SCENE names or links to outside of its project."
)
@click.option("--detach", is_flag=True, help="Do not wait; frames stay in the mesh until collected.")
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
    """Render a scene on the mesh; frames land here.

    SCENE is a file of {kinds}; everything it refers to goes with it. Frames are written as they finish.
    Ctrl-C asks whether to detach or cancel. Where no node runs on this machine, one is started for the
    duration: nothing needs to be set up.

    With --wait-for-files the job may be submitted before its scene is there: the node of this machine looks for
    the files where they are missed, whether or not this command goes on, and starts the job when they are complete.
    `mesh jobs` on this machine says what it waits for, and `mesh cancel` ends that.

    \b
    Examples:
      {examples}
    """
    mistakes = slips()
    chosen: tuple[int, ...] | None = None
    with mistakes:
        chosen = None if frames is None else parse_frames(frames)
    terms = read_terms(options)
    order: Order | None = None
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
            with telling(f"Looking through {scene.name}."):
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
        # What a job that waits for its files comes after may wait for its own.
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


def _ask_node(request: CheckRequest, job: JobWish | None, order: Order | None, detach: bool) -> None:
    """What a node knows better: which nodes and jobs there are. Where none runs yet, one is asked once it has started.
    Raises all that is wrong, and NoNodeToDetach."""
    try:
        with connect() if detach else Client.connect(Paths.locate()) as client:
            client.check(request)
            with telling("Waiting for nodes that look for their renderers."):
                if isinstance(order, ReadyOrder):
                    plan = order.prepared.plan
                    find_build(order.prepared.engine, plan.options, plan.needs, client)
                elif order is None and job and (options := job.engine.glance(job.wish)) is not None:
                    find_build(job.engine, options, (), client)
    except NoNode as error:
        if detach:
            raise NoNodeToDetach() from error


def _send(order: Order, client: Client) -> SubmitReceipt:
    meta = click.get_current_context().meta
    warnings: list[str] = []
    with telling(_SENDING):
        receipt = order.send(client, lambda: meta.update({_SUBMITS: True}), warnings.append)
    for warning in warnings:
        click.echo(f"Note: {warning}", err=True)
    return receipt


def _detached(order: Order, command: Callable[[str], str], as_json: bool) -> ExitCode:
    """Submit, print the `command` that collects, and be done."""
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
    safe = f", safe on {' and '.join(receipt.durable_on)} too" if receipt.durable_on else ""
    ends = "It goes on with `mesh join` once no command renders here any more. " if for_commands() else ""
    click.echo(f"{order.name} is submitted as {name}{safe}. {ends}Fetch its frames with: {command(name)}")
    return ExitCode.DONE


def _watched(
    order: Order,
    wanted: tuple[int, ...],
    pattern: OutputPattern,
    output: str | None,
    formats: tuple[Format, ...],
    look: Look,
    existing: Existing,
    as_json: bool,
) -> ExitCode:
    """Submit the `wanted` frames and stay until they are written."""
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
