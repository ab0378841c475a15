"""The completion command, which prints the script that a shell needs to complete `mesh` commands."""

from __future__ import annotations

import click
from click.shell_completion import BashComplete, FishComplete, PowerShellComplete, ShellComplete, ZshComplete

from mesh.cli.shared.misuse import MeshCommand


class _Fish(FishComplete):
    # click's script cuts a candidate at its first comma, which would break lists such as `--on ada,grace`.
    source_template = FishComplete.source_template.replace("string split", "string split --max 1")


_SHELLS: dict[str, type[ShellComplete]] = {
    "bash": BashComplete,
    "zsh": ZshComplete,
    "fish": _Fish,
    "powershell": PowerShellComplete,
}


@click.command(cls=MeshCommand)
@click.argument("shell", type=click.Choice(list(_SHELLS)))
@click.pass_context
def completion(ctx: click.Context, shell: str) -> None:
    """Print the tab completion script for bash, zsh, fish or PowerShell.

    The script completes commands, options, their values and file names. While a node is running on this machine, it also
    completes jobs, nodes, sites and tags. It needs bash 4.4 or later. In zsh, load it after compinit.

    \b
    Examples:
      eval "$(mesh completion bash)"    # add this line to ~/.bashrc
      eval "$(mesh completion zsh)"     # add this line to ~/.zshrc
      mesh completion fish > ~/.config/fish/completions/mesh.fish
      mesh completion powershell | Out-String | Invoke-Expression    # add this line to $PROFILE
    """
    click.echo(_SHELLS[shell](ctx.find_root().command, {}, "mesh", "_MESH_COMPLETE").source())
