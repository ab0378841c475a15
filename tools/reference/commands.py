"""The command reference: what `--help` prints for each command, as Markdown."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Iterator
from dataclasses import astuple, dataclass

import click

from mesh.cli.app import program
from mesh.cli.options.engine import choose_engine
from mesh.cli.submitting.command import COMMON_HEADING
from tools.reference.markdown import code_block, link_to, prose, table

_ENGINES = ("blender", "builtin", "command")
"""The engines that ship with the mesh. Others may be installed, but are not documented here."""

Row = tuple[str, str]


@dataclass(frozen=True, slots=True)
class _Help:
    text: list[str]
    """The usage line, the description and the examples, as Markdown blocks."""
    lists: dict[str, list[Row]]
    """The options or subcommands under each heading."""

    @property
    def rows(self) -> list[Row]:
        return [row for rows in self.lists.values() for row in rows]


class _Recorder(click.HelpFormatter):
    """Collects the parts of a help page instead of laying them out for a terminal."""

    def __init__(self) -> None:
        super().__init__(width=1000)  # click shortens the summaries of subcommands to fit the width
        self.help = _Help([], {})
        self._heading = ""

    def write_usage(self, prog: str, args: str = "", prefix: str | None = None) -> None:  # noqa: ARG002
        self.help.text.append(code_block("text", f"{prog} {args}"))

    def write_heading(self, heading: str) -> None:
        self._heading = heading

    def write_text(self, text: str) -> None:
        self.help.text.extend(_paragraph(part) for part in text.strip("\n").split("\n\n") if part)

    def write_dl(self, rows: Iterable[Row], col_max: int = 30, col_spacing: int = 2) -> None:  # noqa: ARG002
        self.help.lists[self._heading] = [row for row in rows if not row[0].endswith("--help")]


def page() -> Iterator[str]:
    root = click.Context(program, info_name="mesh", **program.context_settings)
    overview = _help(root)
    yield "# Commands"
    yield from overview.text
    for heading, rows in overview.lists.items():
        cells = (
            (f"`{name}`" if name.startswith("-") else link_to(f"mesh {name}"), prose(about))
            for name, about in rows
        )
        yield table((heading, "Description"), cells)
    for context in _commands(root):
        yield f"## {context.command_path}"
        yield from _submit(context) if context.info_name == "submit" else _blocks(_help(context))


def _commands(parent: click.Context) -> Iterator[click.Context]:
    if isinstance(parent.command, click.Group):
        for name in sorted(parent.command.list_commands(parent)):
            command = parent.command.get_command(parent, name)
            if command is not None and not command.hidden:
                context = click.Context(command, parent, name)
                yield context
                yield from _commands(context)


def _submit(context: click.Context) -> Iterator[str]:
    """The options of `mesh submit` depend on the engine. List the shared ones once, then each engine's own."""
    helps = {}
    for engine in _ENGINES:
        choose_engine(context, ["--engine", engine])
        text, lists = astuple(_help(context))
        del text[2], lists[COMMON_HEADING]  # the first screen repeats some examples and options
        helps[engine] = _Help(text, lists)
    first = helps[_ENGINES[0]]
    shared = {row for row in first.rows if all(row in one.rows for one in helps.values())}
    lists = {heading: [row for row in rows if row in shared] for heading, rows in first.lists.items()}
    yield from _blocks(_Help(first.text, lists))
    for engine, one in helps.items():
        yield f"### Options of the {engine} engine"
        text = [block for block in one.text if block not in first.text]
        yield from _blocks(_Help(text, {"Options": [row for row in one.rows if row not in shared]}))


def _help(context: click.Context) -> _Help:
    recorder = _Recorder()
    context.command.format_help(context, recorder)
    return recorder.help


def _blocks(shown: _Help) -> Iterator[str]:
    yield from shown.text
    for heading, rows in shown.lists.items():
        if rows:
            yield table((heading, "Description"), ((f"`{name}`", prose(about)) for name, about in rows))


def _paragraph(text: str) -> str:
    """click marks a preformatted paragraph with a backspace character on its first line."""
    if not text.startswith("\b"):
        return prose(text)
    body = text.removeprefix("\b\n")
    title, _, rest = body.partition("\n")
    if title.startswith("Example"):
        return code_block("sh", textwrap.dedent(rest))
    return code_block("text", body) if rest else prose(body)
