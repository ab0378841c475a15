"""The engines command, which lists and installs renderers."""

from __future__ import annotations

import click

from mesh.cli.common import connect, json_option, print_json, print_table, telling
from mesh.cli.completers import complete_engines
from mesh.cli.misuse import MeshCommand
from mesh.config.load import load_config
from mesh.config.paths import Paths
from mesh.control.errors import NoNode
from mesh.engines.registry import engine, engines


@click.group(name="engines", invoke_without_command=True)
@json_option
@click.pass_context
def engines_command(ctx: click.Context, as_json: bool) -> None:
    """List the renderers on every node, or install one.

    The OFFERS column shows what each renderer supports on its machine. For Blender, that is `gpu` and the type of GPU,
    `eevee` if there is a graphics driver, `denoiser` if the build includes one, and `fluids` if smoke and liquids work.

    \b
    Examples:
      mesh engines
      mesh engines install blender 4.5   # from PyPI, into its own environment
    """
    if ctx.invoked_subcommand is not None:
        return
    settings = load_config(Paths.locate().config_file).engines
    with telling("Testing the installed renderers."):
        for one in engines():
            one.explore(settings.get(one.name, {}))
    rows = [
        {
            "node": "this machine",
            "engine": one.name,
            "build": build.name,
            "offers": " ".join(sorted(build.offers)),
        }
        for one in engines()
        for build in one.builds(settings.get(one.name, {}))
    ]
    try:
        with connect() as client:
            others = [node for node in client.status().nodes if not node.is_me]
    except NoNode:
        others = []
    for node in others:
        rows += [
            {"node": node.name, "engine": name, "build": build, "offers": " ".join(sorted(has))}
            for name, build, has in node.builds
        ]
    if as_json:
        print_json(rows)
        return
    print_table(
        ("NODE", "ENGINE", "BUILD", "OFFERS"),
        [(row["node"], row["engine"], row["build"], row["offers"]) for row in rows],
    )


@engines_command.command(cls=MeshCommand)
@click.argument("name", metavar="ENGINE", shell_complete=complete_engines)
@click.argument("version")
def install(name: str, version: str) -> None:
    """Install a renderer on this machine.

    \b
    Example:
      mesh engines install blender 4.5
    """
    engine(name).install(version, lambda sentence: click.echo(sentence, err=True))
    click.echo(f"{name} {version} is installed. A node running on this machine will offer it within seconds.")
