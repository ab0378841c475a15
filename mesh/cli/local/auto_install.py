"""Asks the owner whether this machine may download the Blender that a job needs."""

from __future__ import annotations

import sys
import textwrap
import threading

import click

from mesh.api.errors import NoNode
from mesh.config.installs import auto_install, save_auto_install
from mesh.config.paths import Paths
from mesh.config.settings import NodeConfig
from mesh.control.client import Client
from mesh.errors import MeshError
from mesh.system import keyboard

_HINT = "To let this machine download the Blender that a job needs, run `mesh join --auto-install`."


def send_auto_install(paths: Paths, *, allow: bool) -> str | None:
    """Give the answer to this machine's node, and describe the result. Returns None if no node is running."""
    try:
        with Client.connect(paths) as client:
            counts = client.set_auto_install(allow=allow).answer
    except NoNode:
        return None
    if counts != allow:
        return overridden_by_file(paths)
    return f"This machine {'now downloads' if allow else 'does not download'} the Blender that a job needs."


def overridden_by_file(paths: Paths) -> str:
    return f"`automatic` under [installs] in {paths.config_file} overrides your answer. Remove it, and restart the node."


def _is_undecided(paths: Paths, config: NodeConfig) -> bool:
    return bool(config.slots) and auto_install(paths.home, config.installs) is None


def can_ask(paths: Paths, config: NodeConfig) -> bool:
    is_watched = sys.stdin.isatty() and sys.stdout.isatty() and keyboard.is_foreground()
    return is_watched and _is_undecided(paths, config)


def hint_auto_install(paths: Paths, config: NodeConfig) -> None:
    if _is_undecided(paths, config):
        click.echo(_HINT)


def ask_auto_install(paths: Paths, config: NodeConfig) -> None:
    """Ask while the node runs, because scripts that start it in a terminal give no answer."""
    click.echo(textwrap.fill(f"{config.installs.question} [y/N]", 79))
    threading.Thread(target=_read_answer, args=(paths,), daemon=True).start()


def _read_answer(paths: Paths) -> None:
    try:
        allow = keyboard.read_line().strip().lower() in ("y", "yes")
        result = send_auto_install(paths, allow=allow)
        if result is None:
            save_auto_install(paths.home, allow=allow)
        else:
            click.echo(result if allow else _HINT)
            click.echo("Watch the mesh with `mesh status`.")
    except EOFError:
        return
    except MeshError as error:
        click.echo(f"mesh: {error}", err=True)
