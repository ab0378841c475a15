"""The click command class of submit, whose options depend on the renderer."""

from __future__ import annotations

import inspect
import re
import sys
from collections.abc import Sequence
from contextlib import suppress
from copy import copy
from pathlib import Path
from typing import Any, ClassVar

import click

from mesh.cli.jobs.progressive import PROGRESSIVE_OPTIONS
from mesh.cli.options.engine import choose_engine, chosen_engine, options_of
from mesh.cli.shared.common import Sectioned
from mesh.cli.shared.volume_paths import on_this_machine
from mesh.cli.submitting.flags import REPOSITORY_OPTIONS
from mesh.cli.submitting.words import (
    ARCHIVE,
    files_of_type,
    split_job_files,
    with_guessed_url,
    with_wildcards_expanded,
)
from mesh.engines.registry import engines
from mesh.errors import ExitCode, MeshError


class NothingSubmitted(MeshError):
    """Interrupted: nothing was submitted. If you run the command again, files that were already stored are not read again."""

    exit_code = ExitCode.INTERRUPTED


class PerhapsSubmitted(MeshError):
    """Interrupted while submitting. Run `mesh jobs` to see whether the job was created."""

    exit_code = ExitCode.INTERRUPTED


_SUBMITS = "mesh.submits"
"""A key that is set in the command's context once the job may exist."""
FROM_JOB_FILE = object()
"""The `obj` of a context whose arguments come from a job file."""


def note_submitting() -> None:
    """Record that a job may exist from now on, so that Ctrl-C does not report that nothing was submitted."""
    click.get_current_context().meta[_SUBMITS] = True


def choose_renderer(ctx: click.Context, words: Sequence[str]) -> None:
    """Like `choose_engine`, but an archive selects the engine of its job."""
    for file in files_of_type(ARCHIVE, words, ctx.command.params)[:1]:
        from mesh.cli.submitting.archived import engine_of_archive

        with suppress(MeshError, click.BadParameter):  # it is reported later, with any other errors
            words = ("--engine", engine_of_archive(Path(on_this_machine(file))).name)
    choose_engine(ctx, words)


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
_MOVIE = ("movie_file", "movie_preset", "movie_fps", "movie_sound", "movie_burn_in")
_YIELDING = (
    *_MOVIE,
    "extra",
    "deliver",
    "unlisted",
    "scene_output",
    "snapshot",
    *REPOSITORY_OPTIONS,
    *PROGRESSIVE_OPTIONS,
)
"""Options that are newer than some engines. An engine's own option of the same name takes their place."""


def _hidden(param: click.Parameter, taken: set[str]) -> click.Parameter:
    hidden = copy(param)
    assert isinstance(hidden, click.Option)
    hidden.hidden = True
    hidden.opts = [flag for flag in param.opts if flag not in taken]
    return hidden


class SubmitCommand(Sectioned):
    """The submit command, extended with the options of the engine that renders the scene."""

    sections: ClassVar[dict[str, str]] = {
        "frames": "What to render",
        "name": "Job",
        "movie_file": "Movie",
        "progressive": "Progressive still",
        "priority": "Scheduling",
        "output": "Output",
        "overwrite": "Existing files and scripting",
    }

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        try:
            if ctx.obj is FROM_JOB_FILE:  # its renderer is chosen already
                return super().parse_args(ctx, args)
            args = with_wildcards_expanded(args, self.params)
            choose_renderer(ctx, args)
            args = with_guessed_url(args, self.get_params(ctx))
            if not ctx.resilient_parsing:
                files, options = split_job_files(args, self.params)
                if files:  # the options are parsed for each job, because they depend on its renderer
                    ctx.params = {"scene": files, "job_options": options}
                    return []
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
        taken = {flag for param in own for flag in param.opts}
        params = [param for param in params if param.name not in _YIELDING or taken.isdisjoint(param.opts)]
        if renderer.writes_files:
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
