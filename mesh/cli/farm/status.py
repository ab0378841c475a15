"""The status command, which prints the live view, a snapshot of it or JSON."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator

import click

from mesh.api.convert import to_json
from mesh.cli.shared.common import connect, json_option, print_json
from mesh.cli.shared.misuse import MeshCommand
from mesh.cli.shared.pipes import ending_with_reader
from mesh.control.client import Client
from mesh.model.status import MeshStatus

_POLL_SECONDS = 20.0


@click.command(cls=MeshCommand)
@click.option(
    "--once",
    is_flag=True,
    help="Print the view once and exit. This is the default if the output is not a terminal.",
)
@json_option
@click.option(
    "--follow", is_flag=True, help="With --json, keep running and print one line whenever the status changes."
)
def status(once: bool, as_json: bool, follow: bool) -> None:
    """Show a live view of nodes, jobs and events.

    The view shows what each node is rendering, and each job's progress and remaining time. Problems come first. Select a
    machine or a job with the arrow keys, and open it with Enter. The last line lists the keys that manage it, F shows the
    shots, / filters the lists, and ? lists all keys. Press q or Ctrl-C to exit; rendering continues.

    \b
    Examples:
      mesh status
      mesh status --once
      mesh status --json | jq .jobs[0].fraction
      mesh status --json --follow
    """
    with connect() as client:
        if as_json and follow:
            click.get_current_context().with_resource(ending_with_reader())
            told = -1
            for current in _statuses(client):
                if current.revision != told:
                    click.echo(json.dumps(to_json(current)))
                    told = current.revision
            return
        if as_json:
            print_json(client.status())
            return
        from rich.console import Console

        from mesh.ui.status_view import WIDE, print_once

        console = Console()
        if not console.is_terminal and not os.environ.get("COLUMNS"):
            console = Console(width=WIDE)
        if once or not console.is_terminal or console.is_dumb_terminal:
            print_once(console, client.status())
            return
    from mesh.ui.status.terminal import watch

    watch(console, connect)


def _statuses(client: Client) -> Iterator[MeshStatus]:
    """Yield the status whenever it changes, and at least every `_POLL_SECONDS`."""
    current = client.status()
    while True:
        yield current
        current = client.wait_status(current.revision, _POLL_SECONDS)
