"""The sites command: the tree of sites, and a check of whether this node and others reach each other."""

from __future__ import annotations

import sys

import click

from mesh.cli.shared.common import connect, json_option, print_json, telling
from mesh.cli.shared.misuse import MeshCommand
from mesh.errors import ExitCode

_ENOUGH = 8
"""The maximum number of nodes shown for each site on a terminal."""


@click.group(name="sites", invoke_without_command=True)
@json_option
@click.pass_context
def sites(ctx: click.Context, as_json: bool) -> None:
    """Show the sites, their nodes and relays, and the links between them.

    The nodes of a site connect to each other directly. Each site elects two relays, which carry gossip to other sites and
    forward connections for nodes that cannot be reached from outside. The election prefers nodes that accept connections
    from outside, have a long uptime and a fast network, and are not too busy. To override it, use `mesh join --relay always`
    or `--relay never`.

    \b
    Examples:
      mesh sites
      mesh sites check                             # diagnose connection problems
      mesh sites --json | jq -r '.sites[].path'
    """
    if ctx.invoked_subcommand is not None:
        return
    with connect() as client:
        status = client.sites()
    if as_json:
        print_json(status)
        return
    from rich.console import Console

    from mesh.ui.sites_view import print_sites, render_sites

    print_sites(Console(), render_sites(status, _ENOUGH if sys.stdout.isatty() else None))


@sites.command(cls=MeshCommand)
@json_option
def check(as_json: bool) -> None:
    """Test the connections between this node and other sites.

    The command reports each step, and what to open in the firewall if a step fails. It exits with code 1 if any step fails.
    """
    with connect() as client, telling("Testing connections to nodes at other sites."):
        found = client.check_sites()
    if as_json:
        print_json(found)
    else:
        from rich.console import Console

        from mesh.ui.sites_view import print_sites, render_check

        print_sites(Console(), render_check(found))
    if not all(step.done for step in found.steps):
        sys.exit(ExitCode.FRAMES_FAILED)
