"""Prints errors and notes on stderr, in parts if the Blender add-on has asked for that."""

from __future__ import annotations

import json
import os
from functools import cache

import click

from mesh.errors import as_marked


@cache
def _token() -> str:
    """The add-on chooses it at random, so that no file name can forge a line. Child processes must not inherit it."""
    return os.environ.pop("MESH_ADDON_PARTS", "")


def announce_parts() -> None:
    """An empty line of parts distinguishes this program from a release up to 0.5.0, whose plain lines the add-on must search."""
    if _token():
        print_line("")


def print_line(text: str) -> None:
    if _token():
        from mesh.api.convert import to_json

        text = _token() + json.dumps(to_json(as_marked(text).parts))
    click.echo(text, err=True)
