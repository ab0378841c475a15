"""Lets options that name files take the paths that other systems have for a shared volume."""

from __future__ import annotations

import os
import re
from typing import Any

import click

from mesh.config.paths import Paths
from mesh.errors import MeshError

_DRIVE_OR_SHARE = re.compile(r"[A-Za-z]:(?=[\\/])|\\\\[^\\]+\\[^\\]+")


def on_this_machine(path: str) -> str:
    """Translate a path according to `[[paths]]` in mesh.toml.

    Raises click.BadParameter for a Windows drive or share that is not listed there, which would otherwise name a new folder.
    """
    if not re.match(r"[/\\]|[A-Za-z]:", path):
        return path
    from mesh.config.load import load_config
    from mesh.config.volumes import local_path

    try:
        local = local_path(path, load_config(Paths.locate().config_file).paths)
    except MeshError:
        return path  # commands that need the settings report what is wrong with them
    unknown = _DRIVE_OR_SHARE.match(local)
    if unknown and not os.path.isabs(local) and not os.path.lexists(local):
        raise click.BadParameter(
            f"{path} is a Windows path. Add {unknown[0]} to [[paths]] in mesh.toml, or use a path of this machine"
        )
    return local


class VolumePath(click.Path):
    """A path that is translated before click checks it."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        return super().convert(on_this_machine(os.fspath(value)), param, ctx)


def translate_paths(_context: object, _parameter: object, value: Any) -> Any:
    """A click callback for a parameter that takes text which may be a path, or several such texts."""
    if isinstance(value, tuple):
        return tuple(translate_paths(None, None, one) for one in value)
    return on_this_machine(value) if isinstance(value, str) else value
