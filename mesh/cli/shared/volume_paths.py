"""Lets options that name files take the paths that other systems have for a shared volume."""

from __future__ import annotations

import os
from typing import Any

import click

from mesh.jobs.spec import values


def on_this_machine(path: str) -> str:
    """Translate a path according to `[[paths]]` in mesh.toml. Raises click.BadParameter."""
    try:
        return values.on_this_machine(path)
    except ValueError as error:
        raise click.BadParameter(str(error)) from error


class VolumePath(click.Path):
    """A path that is translated before click checks it."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        return super().convert(on_this_machine(os.fspath(value)), param, ctx)


def translate_paths(_context: object, _parameter: object, value: Any) -> Any:
    """A click callback for a parameter that takes text which may be a path, or several such texts."""
    if isinstance(value, tuple):
        return tuple(translate_paths(None, None, one) for one in value)
    return on_this_machine(value) if isinstance(value, str) else value
