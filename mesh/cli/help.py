"""The help command, which prints the same as `--help`."""

from __future__ import annotations

import click

from mesh.cli.shared.misuse import MeshCommand


@click.command("help", cls=MeshCommand)
@click.argument("words", nargs=-1, metavar="[COMMAND]...")
@click.pass_context
def help_command(ctx: click.Context, words: tuple[str, ...]) -> None:
    """List the commands, or show the help of one.

    \b
    Examples:
      mesh help
      mesh help submit
      mesh help machine drain
    """
    parent = ctx.find_root()
    rest = list(words)
    # Only groups are entered, so no word can make a command run.
    while rest and isinstance(parent.command, click.Group):
        name, command, rest = parent.command.resolve_command(parent, rest)
        assert command is not None
        parent = command.context_class(command, info_name=name, parent=parent, **command.context_settings)
    click.echo(parent.get_help())
