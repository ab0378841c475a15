"""What was typed wrongly: all of it is found before anything is done, and told in the form of all our errors."""

from __future__ import annotations

import difflib
import itertools
import re
from types import TracebackType
from typing import Any

import click

from mesh.errors import ExitCode, MeshError, Mistakes

_KEY = "mesh.mistakes"


class Misuse(MeshError):
    """{said} See `{command} --help`."""

    exit_code = ExitCode.USAGE


def misuse(error: click.ClickException) -> Misuse:
    """What was typed wrongly, and where to look; click has another form for each."""
    match error:
        case click.MissingParameter(param=click.Parameter() as param):
            said = f"{param.make_metavar(_context(error)).strip('[]')} is missing"
        case click.BadParameter():
            said = f"{_parameter(error)}{error.message}"
        case click.NoSuchOption(option_name=name):
            meant = _possibilities(error)
            close = f". Did you mean {' or '.join(meant[:2])}?" if meant else ""
            said = f"there is no option {name}{close}"
        case _:
            said = error.format_message()
    end = "" if said.endswith((".", "?")) else "."
    return Misuse(said=f"{said[0].upper()}{said[1:]}{end}", command=_context(error).command_path)


def _possibilities(error: click.NoSuchOption) -> list[str]:
    """What may have been meant: click counts the dashes as likeness, too."""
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
    """`--frames: `, which then begins the sentence."""
    if error.param_hint is not None:
        return f"{error.param_hint}: "
    if isinstance(error.param, click.Option):
        return f"{max(error.param.opts, key=len)}: "
    return "" if error.param is None else f"{str(error.param.name).upper()}: "


def sentences(error: MeshError) -> list[str]:
    """A line for each thing that is wrong; where to look for help is said once."""
    lines: list[str] = []
    helped: set[object] = set()
    for one in reversed(error.each):
        again = isinstance(one, Misuse) and one.details["command"] in helped
        lines.append(str(one.details["said"]) if again else str(one))
        if isinstance(one, Misuse):
            helped.add(one.details["command"])
    return lines[::-1]


class Slips(Mistakes):
    """Mistakes in what was typed: those that click finds too."""

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> bool:
        if isinstance(error, click.UsageError):
            self.add(misuse(error))
            return True
        return super().__exit__(kind, error, trace)


def slips() -> Slips:
    """What was found wrong with the options of the command at hand, to be told with all else that is."""
    found = click.get_current_context().meta.setdefault(_KEY, Slips())
    assert isinstance(found, Slips)
    return found


class MeshCommand(click.Command):
    """Finds everything that was typed wrongly, where click stops at the first.

    One that `checks` more is run all the same, with defaults in place of what is wrong, to find what else is: it does
    nothing before it has said `slips().tell()`.
    """

    def __init__(self, *args: Any, checks: bool = False, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._checks = checks

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        typed = list(args)
        try:
            return super().parse_args(ctx, args)
        except click.UsageError as error:
            with ctx:
                found = slips()
                goes_on = self._find_all(ctx, typed, found) and self._checks
                if not found:
                    found.add(misuse(error))
        if not goes_on:
            found.tell()
        return []

    def _find_all(self, ctx: click.Context, typed: list[str], found: Slips) -> bool:
        """Whether enough is known to look for more: nothing stands in for an argument that is missing or wrong."""
        typed, sure = self._as_meant(ctx, typed, found)
        given, rest, _ = self.make_parser(ctx).parse_args(list(typed))
        for param in self.get_params(ctx):
            if not param.is_eager and (sure or isinstance(param, click.Option)):
                with found:
                    param.handle_parse_result(click.Context(self, ctx.parent, ctx.info_name), given, rest)
        if rest and sure:
            found.add(Misuse(said=f"This command has no use for {' '.join(rest)}.", command=ctx.command_path))
        values, defaults = self._read(ctx, typed), self._read(ctx, [])
        ctx.params = {name: defaults[name] if value is None else value for name, value in values.items()}
        return sure and all(
            ctx.params[str(param.name)] is not None for param in self.get_params(ctx) if param.required
        )

    def _as_meant(self, ctx: click.Context, typed: list[str], found: Slips) -> tuple[list[str], bool]:
        """The words that were typed, with options that do not exist replaced by those that we propose, or left out. And whether
        it is clear then which words are arguments, for what follows an option that nobody knows may be its value."""
        values: list[str] = []
        """Words that may be values of options that nobody knows, or arguments."""
        while True:
            try:
                _, rest, _ = self.make_parser(ctx).parse_args(list(typed))
                if rest and values:
                    typed.remove(values.pop())  # without it there are arguments enough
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

    def _read(self, ctx: click.Context, typed: list[str]) -> dict[str, Any]:
        """What can be read, and None for the rest."""
        lenient = click.Context(self, ctx.parent, ctx.info_name, resilient_parsing=True)
        super().parse_args(lenient, list(typed))
        return lenient.params
