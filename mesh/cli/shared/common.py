"""Helpers that several commands share: the connection to the local node, JSON output and tables."""

from __future__ import annotations

import json
import os
import shutil
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, ClassVar, TypeVar

import click

from mesh.api.convert import to_json
from mesh.api.errors import NoNode
from mesh.cli.shared.misuse import MeshCommand
from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.errors import ExitCode, MeshError
from mesh.node.storage.folder_lock import HolderKind, occupant

_MOMENT = 2.0
"""How many seconds an operation may take before a progress message is printed."""
_AGAIN = 15.0

Command = TypeVar("Command", bound=Callable[..., Any])


class NoNodeThere(NoNode):
    """No mesh node is running on this machine with MESH_HOME={home}. Start one with `mesh join`."""


class NodeStarts(MeshError):
    """The mesh node on this machine (process {pid}) is starting and does not answer yet. Try again in a moment."""

    exit_code = ExitCode.NO_MESH


class NodeAsks(MeshError):
    """The mesh node on this machine (process {pid}) is waiting for an invite code. Enter the code in the terminal where `mesh join` is running, or stop it with Ctrl-C."""

    exit_code = ExitCode.NO_MESH


def connect() -> Client:
    """Connect to the node on this machine. Raises NoNode, NodeStarts or NodeAsks."""
    paths = Paths.locate()
    try:
        return Client.connect(paths)
    except NoNode as error:
        holder = occupant(paths.home)
        if holder is not None:
            raise (NodeAsks if holder.doing is HolderKind.ASKING else NodeStarts)(pid=holder.pid) from error
        if os.environ.get("MESH_HOME"):
            raise NoNodeThere(home=paths.home) from error
        raise


def job_to_change(client: Client, text: str) -> str:
    """Return the id of a job that is about to be changed. A node of 0.2.0 would take a name for the start of another id."""
    return client.job(text, changing=True).status.job


@contextmanager
def telling(sentence: str) -> Iterator[None]:
    """Print `sentence` if the block takes more than a moment, and then a reminder at intervals until it ends."""
    over = threading.Event()

    def tell() -> None:
        if over.wait(_MOMENT):
            return
        click.echo(sentence, err=True)
        began = time.monotonic()
        while not over.wait(_AGAIN):
            click.echo(f"Still working after {time.monotonic() - began + _MOMENT:.0f} s.", err=True)

    teller = threading.Thread(target=tell, daemon=True)
    teller.start()
    try:
        yield
    finally:
        over.set()
        teller.join()


def json_option(command: Command) -> Command:
    return click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")(command)


def print_json(value: object) -> None:
    click.echo(json.dumps(to_json(value), indent=2))


def print_facts(name: str, short: str, facts: Mapping[str, str], width: int, verdicts: Iterable[str]) -> None:
    """Print a job's or node's name, its facts under labels padded to `width`, and any verdicts against it."""
    click.echo(click.style(f"{name} ({short})", bold=True))
    for title, text in facts.items():
        click.echo(f"  {title:<{width}} {text}".replace("\n", "\n" + " " * (width + 3)))
    for verdict in verdicts:
        click.secho(f"  {verdict}.", fg="red")


def print_table(
    titles: Sequence[str], rows: Sequence[Sequence[str]], right: Sequence[str] = (), spare: Sequence[str] = ()
) -> None:
    """Print aligned columns. Those in `right` are right-aligned. If the terminal is too narrow, the columns in `spare` are
    dropped in that order. Cells are never truncated, and a pipe always gets every column, so that scripts can read it."""
    if not rows:
        return
    from rich.cells import cell_len  # names may be in any script

    columns = {
        title: (max(map(cell_len, column)), column)
        for title, column in zip(titles, zip(titles, *rows, strict=True), strict=True)
    }
    room = shutil.get_terminal_size().columns if sys.stdout.isatty() else None
    for title in spare:
        if room is not None and sum(width + 2 for width, _ in columns.values()) - 2 > room:
            del columns[title]
    for number in range(len(rows) + 1):
        cells = []
        for title, (width, column) in columns.items():
            blank = " " * (width - cell_len(column[number]))
            cells.append(blank + column[number] if title in right else column[number] + blank)
        line = "  ".join(cells).rstrip()
        click.echo(click.style(line, fg="bright_black") if number == 0 else line)


class Sectioned(MeshCommand):
    """A command that lists its options under headings. `sections` maps the first option of each group to its heading."""

    sections: ClassVar[dict[str, str]] = {}

    def section_of(self, parameter: click.Parameter) -> str:
        """The heading that starts at this option, or an empty string if the option continues the previous group."""
        return self.sections.get(parameter.name or "", "")

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        rows: dict[str, list[tuple[str, str]]] = {}
        heading = "Options"
        for parameter in self.get_params(ctx):
            record = parameter.get_help_record(ctx) if isinstance(parameter, click.Option) else None
            heading = self.section_of(parameter) or heading
            if record is not None:
                rows.setdefault(heading, []).append(record)
        for title, records in rows.items():
            with formatter.section(title):
                formatter.write_dl(records)
