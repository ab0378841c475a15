"""Usage errors. All of them are found before the command acts, and are reported like any other MeshError."""

from __future__ import annotations

import difflib
import itertools
import os
import re
import traceback
from dataclasses import replace
from types import TracebackType
from typing import Any

import click

from mesh.cli.shared.marked_lines import print_line
from mesh.errors import ExitCode, MarkedText, MeshError, Mistakes, as_marked
from mesh.model.words import harmless

_KEY, _WARNED = "mesh.mistakes", "mesh.warned"


class Misuse(MeshError):
    """{said} See `{command} --help`."""

    exit_code = ExitCode.USAGE


def misuse(error: click.ClickException) -> Misuse:
    """Convert any of click's usage errors to one message format, which points to the command's help."""
    match error:
        case click.MissingParameter(param=click.Option(opts=flags)):
            said = f"{max(flags, key=len)} is missing"
        case click.MissingParameter(param=click.Parameter() as param):
            said = f"{param.make_metavar(_context(error)).strip('[].')} is missing"
        case click.BadParameter():
            said = f"{_parameter(error)}{error.message}"
        case click.NoSuchOption(option_name=name):
            meant = _possibilities(error)
            close = f". Did you mean {' or '.join(meant[:2])}?" if meant else ""
            command = _context(error).command
            advice = command.advice_on(name) if isinstance(command, MeshCommand) and not meant else ""
            said = f"there is no option {name}. {advice}" if advice else f"there is no option {name}{close}"
        case _:
            said = error.format_message()
    end = "" if said.endswith((".", "?")) else "."
    first, *rest = as_marked(said).parts
    capitalized = MarkedText([replace(first, text=first.text[0].upper() + first.text[1:]), *rest])
    return Misuse(said=capitalized + end, command=_context(error).command_path)


def _possibilities(error: click.NoSuchOption) -> list[str]:
    """Options with a similar name. click's own suggestions count the leading dashes as similarity."""
    name = error.option_name.lstrip("-")
    close = difflib.get_close_matches(name, [one.lstrip("-") for one in error.possibilities or ()])
    return [f"--{one}" for one in close]


def _context(error: click.ClickException) -> click.Context:
    found = error.ctx if isinstance(error, click.UsageError) else None
    return (
        found
        or click.get_current_context(silent=True)
        or click.Context(click.Command("mesh"), info_name="mesh")
    )


def _parameter(error: click.BadParameter) -> str:
    """The parameter's name as a message prefix, such as `--frames: `."""
    if error.param_hint is not None:
        return f"{error.param_hint}: "
    if isinstance(error.param, click.Option):
        return f"{max(error.param.opts, key=len)}: "
    return "" if error.param is None else f"{str(error.param.name).upper()}: "


def sentences(error: MeshError) -> list[str]:
    """One line for each error. The pointer to a command's help appears only once."""
    lines: list[str] = []
    helped: set[object] = set()
    for one in reversed(error.each):
        again = isinstance(one, Misuse) and one.details["command"] in helped
        lines.append(as_marked(one.details["said"]) if again else one.marked_text)
        if isinstance(one, Misuse):
            helped.add(one.details["command"])
    return lines[::-1]


def print_error(error: MeshError, cause: BaseException | None = None) -> None:
    """Print one line for each error, after the traceback if debugging is on."""
    if os.environ.get("MESH_DEBUG"):
        traceback.print_exception(cause or error)
    for sentence in sentences(error):
        print_line("mesh: " + as_marked(sentence).cleaned(harmless))


class Slips(Mistakes):
    """Collects click's usage errors as well as MeshErrors."""

    def add(self, error: MeshError) -> None:
        for one in error.each:
            super().add(misuse(click.UsageError(one.marked_text)) if one.kind == "BadSpec" else one)

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> bool:
        if isinstance(error, click.UsageError):
            self.add(misuse(error))
            return True
        return super().__exit__(kind, error, trace)


def slips() -> Slips:
    """The errors found so far in the current command's options, which are reported together with any others."""
    found = click.get_current_context().meta.setdefault(_KEY, Slips())
    assert isinstance(found, Slips)
    return found


class MeshCommand(click.Command):
    """A command that reports every usage error, whereas click stops at the first.

    A command with `checks` runs even after usage errors, with defaults in place of the invalid values, so that it can find
    further errors. It must call `slips().tell()` before it changes anything.
    """

    def __init__(self, *args: Any, checks: bool = False, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._checks = checks

    def invoke(self, ctx: click.Context) -> Any:
        """An invalid `JobSpec` is reported like any other usage error."""
        try:
            return super().invoke(ctx)
        except MeshError as error:
            if error.kind != "BadSpec":
                raise
            raise click.UsageError(str(error), ctx) from error

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        typed = list(args)
        try:
            rest = super().parse_args(ctx, args)
        except click.UsageError as error:
            with ctx:
                found = slips()
                goes_on = self._find_all(ctx, typed, found) and self._checks
                if not found:
                    found.add(misuse(error))
        else:
            self._warn_of_repeats(ctx, typed)
            return rest
        if not goes_on:
            found.tell()
        return []

    def advice_on(self, unknown_option: str) -> str:  # noqa: ARG002 - only some commands have any
        """Return a sentence about an option that the command does not have, or an empty string."""
        return ""

    def _warn_of_repeats(self, ctx: click.Context, typed: list[str]) -> None:
        """The options beside a job file are parsed once for each renderer."""
        _, _, given = self.make_parser(ctx).parse_args(list(typed))
        if len(set(given)) < len(given) and not (ctx.resilient_parsing or ctx.meta.get(_WARNED)):
            from mesh.cli.shared.repeats import repeat_warnings

            ctx.meta[_WARNED] = True
            for warning in repeat_warnings(ctx, typed):
                click.echo(f"Warning: {warning}", err=True)

    def _find_all(self, ctx: click.Context, typed: list[str], found: Slips) -> bool:
        """Collect all usage errors. Returns whether the command can still run its checks, which needs every required argument."""
        typed, sure = self._as_meant(ctx, typed, found)
        given, rest, _ = self.make_parser(ctx).parse_args(list(typed))
        for param in self.get_params(ctx):
            if not param.is_eager and (sure or isinstance(param, click.Option)):
                with found:
                    param.handle_parse_result(click.Context(self, ctx.parent, ctx.info_name), given, rest)
        if rest and sure:
            found.add(
                Misuse(
                    said=f"Unexpected argument{'s' * (len(rest) > 1)}: {' '.join(rest)}.",
                    command=ctx.command_path,
                )
            )
        lenient, defaults = self._read(ctx, typed), self._read(ctx, []).params
        ctx.params = {
            name: defaults[name] if value is None else value for name, value in lenient.params.items()
        }
        for name in ctx.params:
            ctx.set_parameter_source(
                name, lenient.get_parameter_source(name) or click.ParameterSource.DEFAULT
            )
        return sure and all(
            ctx.params[str(param.name)] not in (None, ()) for param in self.get_params(ctx) if param.required
        )

    def _as_meant(self, ctx: click.Context, typed: list[str], found: Slips) -> tuple[list[str], bool]:
        """Replace each unknown option with the closest known one, or drop it. Also returns whether the arguments are then
        unambiguous, since the word after an unknown option may be its value."""
        values: list[str] = []
        """Words that are either arguments or values of unknown options."""
        while True:
            try:
                given, rest, _ = self.make_parser(ctx).parse_args(list(typed))
                lists = (given.get(str(param.name)) for param in self.params if param.nargs == -1)
                if values and (rest or any(isinstance(one, tuple) and len(one) > 1 for one in lists)):
                    typed.remove(values.pop())  # there are enough arguments without it
                    continue
                return typed, not values
            except (click.NoSuchOption, click.BadOptionUsage) as error:
                slip = re.compile(rf"{re.escape(error.option_name)}(=.*)?")
                meant = _possibilities(error) if isinstance(error, click.NoSuchOption) else None
                if meant:
                    now = [
                        f"{meant[0]}{match[1] or ''}" if (match := slip.fullmatch(word)) else word
                        for word in typed
                    ]
                else:
                    now = [word for word in typed if not slip.fullmatch(word)]
                    if isinstance(error, click.NoSuchOption):
                        values += [
                            after
                            for word, after in itertools.pairwise(typed)
                            if word == error.option_name and not after.startswith("-")
                        ]
                if now == typed:
                    raise
                found.add(misuse(error))
                typed = now

    def _read(self, ctx: click.Context, typed: list[str]) -> click.Context:
        """Parse leniently, with None for each value that is invalid."""
        lenient = click.Context(self, ctx.parent, ctx.info_name, resilient_parsing=True)
        super().parse_args(lenient, list(typed))
        return lenient
